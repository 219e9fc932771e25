//! Why a project has failed, in the words of Docker and Compose.

use super::model::Model;

const MAX_CHARACTERS: usize = 300;

/// Shorter values are no secrets, and would match parts of words.
const SHORTEST_HIDDEN: usize = 4;

/// Of the lines of a Compose that has failed, the last one of the greatest weight has the cause.
pub fn weight(line: &str) -> u8 {
    if line.trim().is_empty() || line.contains("Encountered errors") {
        0
    } else if line.starts_with("ERROR") || line.starts_with("Error") {
        2
    } else {
        1
    }
}

/// Users who may only read get the status, so the value of each variable is replaced by its name.
pub fn without_secrets(text: &str, model: &Model) -> String {
    let mut hidden = model.variables();
    // Hiding a name that all know would show which variable has it.
    hidden.retain(|(_, value)| {
        value.len() >= SHORTEST_HIDDEN && value != model.name() && !model.has_service(value)
    });
    hidden.sort_by_key(|(_, value)| std::cmp::Reverse(value.len()));
    let text =
        hidden.iter().fold(text.to_owned(), |text, (name, value)| text.replace(value, &format!("${name}")));
    // Docker quotes the options of a share that it cannot mount.
    text.split(", data: ").next().unwrap_or_default().to_owned()
}

/// One line, without Docker's IDs: they differ at each attempt.
pub fn shortened(text: &str) -> String {
    let is_id = |word: &&str| word.split(|c: char| !c.is_ascii_hexdigit()).any(|it| it.len() == 64);
    let words: Vec<&str> = text.split_whitespace().filter(|word| !is_id(word)).collect();
    words.join(" ").chars().filter(|c| !c.is_control()).take(MAX_CHARACTERS).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reason_has_no_value_of_a_variable() {
        let model = Model::of(
            serde_json::json!({"services": {"wiki": {"environment": {"A": "se$$cret", "B": 123456, "C": "wiki"}}}}),
        );
        assert_eq!(without_secrets("wiki: se$cret 123456, data: password=x", &model), "wiki: $A $B");
    }
}
