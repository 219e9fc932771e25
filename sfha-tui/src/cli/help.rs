//! What the help has beyond clap's: the commands by task, and examples.

use clap::Command;

use crate::text::t;

/// One command line each. A command shows the first ones that begin with its words.
const EXAMPLES: &str = include_str!("examples.txt");

const MAX_EXAMPLES: usize = 4;

fn groups() -> [(String, &'static str); 8] {
    [
        (t!("heading-watch"), "dashboard status nodes resources health history events"),
        (t!("heading-form"), "init join bootstrap secret firewall node mesh leave"),
        (t!("heading-protect"), "protect service vip volume"),
        (t!("heading-operate"), "failover standby unstandby maintenance rotate-secrets backup restore"),
        (t!("heading-prepare"), "alert drill stonith qdevice profile simulate"),
        (t!("heading-configure"), "config-export config-check apply reload config-example import"),
        (t!("heading-diagnose"), "doctor logs propagate report"),
        (t!("heading-other"), "completions describe run version help"),
    ]
}

/// Lists the commands by task; clap has only one list.
pub fn grouped(root: Command) -> Command {
    let literal = *root.get_styles().get_literal();
    let width = root.get_subcommands().map(|it| it.get_name().len()).max().unwrap_or_default();
    let mut text = format!("{{about-with-newline}}\n{} {{usage}}\n", t!("heading-usage"));
    for (title, names) in groups() {
        text += &format!("\n{}\n", heading(&title));
        for command in names.split(' ').filter_map(|name| root.find_subcommand(name)) {
            let (name, about) = (command.get_name(), command.get_about().cloned().unwrap_or_default());
            text += &format!("  {literal}{name:width$}{literal:#}  {about}\n");
        }
    }
    root.help_template(format!("{text}\n{}\n{{options}}{{after-help}}", heading(&t!("heading-global"))))
}

/// `words`: those of the command, such as `sfha vip add`.
pub fn with_examples(command: Command, words: &str) -> Command {
    let lines = Vec::from_iter(examples(words).take(MAX_EXAMPLES));
    let title = if lines.len() == 1 { t!("heading-example") } else { t!("heading-examples") };
    let before = command.get_after_help().map(|text| format!("{text}\n\n")).unwrap_or_default();
    command.after_help(format!("{before}{}\n  {}", heading(&title), lines.join("\n  ")))
}

fn examples(words: &str) -> impl Iterator<Item = &'static str> {
    EXAMPLES.lines().filter(move |line| {
        line.strip_prefix(words).is_some_and(|rest| rest.is_empty() || rest.starts_with(' '))
    })
}

fn heading(title: &str) -> String {
    let style = *super::styles().get_header();
    format!("{style}{title}:{style:#}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::command;

    #[test]
    fn every_command_is_in_exactly_one_group() {
        let root = command();
        let mut all = Vec::from_iter(root.get_subcommands().map(Command::get_name));
        let mut listed = Vec::from_iter(groups().into_iter().flat_map(|(_, names)| names.split(' ')));
        all.sort_unstable();
        listed.sort_unstable();
        assert_eq!(listed, all);
    }

    #[test]
    fn every_command_shows_an_example() {
        let mut open = vec![("sfha".to_owned(), command())];
        while let Some((words, mut command)) = open.pop() {
            open.extend(
                command.get_subcommands().map(|it| (format!("{words} {}", it.get_name()), it.clone())),
            );
            assert!(command.render_help().to_string().contains(&format!("\n  {words}")), "{words}");
        }
    }

    #[test]
    fn every_example_is_valid_and_fits_a_line_of_the_man_page() {
        let mut root = command();
        for line in EXAMPLES.lines() {
            let words = line.split(' ').take_while(|word| !word.starts_with(['>', '<']));
            root.try_get_matches_from_mut(words).unwrap_or_else(|error| panic!("{line}: {error}"));
            assert!(line.len() <= 74, "{line}");
        }
    }
}
