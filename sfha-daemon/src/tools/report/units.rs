//! Removes what may be secret from the output of `systemctl`.

use crate::masking::HIDDEN;
use crate::tools::install::TEXTS;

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
}
