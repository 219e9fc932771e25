//! Removes what may be secret from the output of programs.

use sfha_config::secret_names::is_secret;

use crate::tools::install::TEXTS;

/// Replaces a secret.
pub const HIDDEN: &str = "(hidden)";

/// Masks the output of `systemctl cat`. Of a line that sfha does not ship, only the key is shown: a drop-in can have
/// passwords in its environment and its commands.
#[must_use]
pub fn mask_unit_files(text: &str) -> String {
    let is_shipped = |line: &str| TEXTS.iter().any(|(_, text)| text.lines().any(|shipped| shipped == line));
    let is_file_name = |line: &str| line.strip_prefix("# /").is_some_and(|path| !path.contains(' '));
    let mask = |line: &str| match line.split_once('=') {
        _ if is_shipped(line) || is_file_name(line) => format!("{line}\n"),
        Some((key, _)) if key.starts_with(char::is_uppercase) && key.chars().all(char::is_alphabetic) => {
            format!("{key}={HIDDEN}\n")
        }
        _ => format!("{HIDDEN}\n"),
    };
    text.lines().map(mask).collect()
}

/// Removes the descriptions from the output of `systemctl list-units`: that of a transient unit is its command line.
#[must_use]
pub fn mask_unit_list(text: &str) -> String {
    text.lines().map(|line| line.split_whitespace().take(4).collect::<Vec<_>>().join(" ") + "\n").collect()
}

/// Masks the values of `NAME=VALUE` with a secret name, as in environments, command lines and URLs.
#[must_use]
pub fn mask_assignments(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.find('=') {
        let (before, after) = rest.split_at(at + 1);
        out.push_str(before);
        let name = before[..at].rsplit(|c: char| !(c.is_ascii_alphanumeric() || "-_".contains(c))).next();
        let value = after.trim_start_matches(['"', '\'']);
        let length = value.find(|c: char| c.is_whitespace() || "\"'&,;".contains(c)).unwrap_or(value.len());
        rest = after;
        if length > 0 && name.is_some_and(is_secret) {
            out.push_str(HIDDEN);
            rest = &value[length..];
        }
    }
    out + rest
}

/// The words of a YAML or JSON text.
pub fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| c.is_whitespace() || "\"'[]{},".contains(c)).filter(|word| !word.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_shipped_lines_of_a_unit_are_shown() {
        let text = "# /etc/systemd/system/sfha.service.d/own.conf\n[Service]\n# old: hush\n\
                    Environment=MYSQL_PWD=hush \\\n  hush=hush\nExecStartPre=/bin/x -phush\n";
        assert_eq!(
            mask_unit_files(text),
            "# /etc/systemd/system/sfha.service.d/own.conf\n[Service]\n(hidden)\n\
             Environment=(hidden)\n(hidden)\nExecStartPre=(hidden)\n"
        );
        assert_eq!(mask_unit_files(TEXTS[0].1), TEXTS[0].1);
    }

    #[test]
    fn text_without_secrets_is_unchanged() {
        let text = "MemoryMax=20M\nip=10.0.0.1 a==b = c\n";
        assert_eq!(mask_assignments(text), text);
    }

    #[test]
    fn values_with_secret_names_are_masked_in_environments_arguments_and_urls() {
        for (text, expected) in [
            ("Environment=API_TOKEN=abc LANG=C", "Environment=API_TOKEN=(hidden) LANG=C"),
            ("Environment=\"PASSWORD=a\" \"B=c\"", "Environment=\"PASSWORD=(hidden)\" \"B=c\""),
            ("mysqladmin --password=abc ping", "mysqladmin --password=(hidden) ping"),
            ("GET https://x/y?key=abc&node=n1 failed", "GET https://x/y?key=(hidden)&node=n1 failed"),
            ("x-auth-key=\"abc\"", "x-auth-key=(hidden)\""),
        ] {
            assert_eq!(mask_assignments(text), expected);
        }
    }
}
