//! `sfha import keepalived`: prints sections for `config.yml` on standard output, and what could not be converted on
//! standard error.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use serde_json::{Map, Value};
use sfha_config::keepalived::{Cost, Imported, LeftOut, Server, TooLarge, import};
use sfha_config::{Context, MAX_TEXT, check};
use sfha_proto::documents::{Import, NotImported, versioned};
use sfha_proto::{ErrorCode, Failure};

use super::{input, show};
use crate::cli::Global;
use crate::model::host::{self, CONFIG};
use crate::text::arguments::{arguments, text};
use crate::text::i18n::loader;
use crate::text::paint;
use crate::text::problem::Problem;
use crate::text::t;

/// The folders in which systemd, and hence keepalived, looks for programs.
const PATH: [&str; 6] = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];

/// The user that keepalived runs scripts as, if it exists.
const SCRIPT_USER: &str = "keepalived_script";

/// Maximum number of lines that are shown for one reason.
const MAX_PLACES: usize = 8;

/// Converts the file, and prints the result.
pub fn keepalived(global: &Global, file: &Path, config_id: Option<&str>) -> Result<(), Problem> {
    let path = file.display().to_string();
    let invalid = |reason: String| {
        Problem::from(Failure::new(ErrorCode::FileInvalid).with("path", path.as_str()).with("reason", reason))
    };
    let text = read(file).map_err(|error| invalid(error.to_string()))?;
    let host = nix::unistd::gethostname().unwrap_or_default().to_string_lossy().into_owned();
    let has_user = matches!(nix::unistd::User::from_name(SCRIPT_USER), Ok(Some(_)));
    let server = Server {
        node: &this_node().unwrap_or_else(|| host.clone()),
        config_id: config_id.or(host.split('.').next()).unwrap_or_default(),
        path: &std::path::absolute(file).unwrap_or_default().display().to_string(),
        script_user: if has_user { SCRIPT_USER } else { "root" },
        addresses: &host::addresses(),
        find: &find,
        list: &list,
        // A pipe or a device could block for ever.
        read: &|path| Some(Path::new(path)).filter(|path| path.is_file()).and_then(|path| read(path).ok()),
    };
    let imported = import(&text, &server).map_err(|TooLarge| {
        let next = (text.len() <= MAX_TEXT).then(|| t!("done-imported-endless"));
        Problem { next, ..invalid("too large".to_owned()) }
    })?;
    if global.json {
        return show(global, &document(&imported, &path), |_, _| String::new());
    }
    paint::out(&imported.yaml);
    paint::err(&summary(&imported, &path));
    Ok(())
}

fn read(file: &Path) -> std::io::Result<String> {
    let bytes = input::bytes(file)?;
    // A file that was cut off has to stay too large.
    let text = sfha_config::text::decode(&bytes).ok().filter(|_| bytes.len() <= MAX_TEXT);
    // Comments may be in another character set.
    Ok(text.unwrap_or_else(|| String::from_utf8_lossy(&bytes)).into_owned())
}

fn list(folder: &str) -> Vec<String> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect()
}

/// Name of this machine in its cluster.
fn this_node() -> Option<String> {
    let config = check(&fs::read_to_string(CONFIG).ok()?, &Context::default()).config?;
    Some(config.node).filter(|node| !node.is_empty())
}

/// The path of a program on this machine.
fn find(program: &str) -> Option<String> {
    let mut paths = PATH.iter().map(|folder| Path::new(folder).join(program).display().to_string());
    let runs = |path: &String| {
        fs::metadata(path).is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
    };
    paths.find(runs).filter(|_| program.starts_with('/') || !program.contains('/'))
}

/// The code of a reason or a cost, as in JSON.
fn code(value: impl serde::Serialize) -> String {
    match serde_json::to_value(value) {
        Ok(Value::String(code)) => code,
        _ => "unknown".to_owned(),
    }
}

fn sentence(left: &LeftOut) -> String {
    let code = code(left.reason);
    text(loader(), &format!("import-{code}"), None, &arguments(&Map::new(), &code))
}

fn document(imported: &Imported, path: &str) -> Value {
    let left_out = imported.left_out.iter().map(|left| NotImported {
        file: left.file.as_deref().unwrap_or(path),
        line: left.line,
        what: &left.what,
        reason: code(left.reason),
        cost: code(left.reason.cost()),
        message: sentence(left),
    });
    versioned(Import {
        yaml: &imported.yaml,
        vips: imported.vips,
        checks: imported.checks,
        left_out: left_out.collect(),
    })
}

/// The losses, the worst first; then what costs nothing, in one line; then the result.
fn summary(imported: &Imported, path: &str) -> String {
    let mut sorted: Vec<&LeftOut> = imported.left_out.iter().collect();
    sorted.sort_by_key(|left| (left.reason.cost(), left.reason));
    let mut lines = Vec::new();
    for alike in sorted.chunk_by(|a, b| a.reason.cost() == b.reason.cost()) {
        lines.push(match alike[0].reason.cost() {
            Cost::Unread => t!("done-imported-unread"),
            Cost::Traffic => t!("done-imported-traffic"),
            Cost::Failover => t!("done-imported-failover"),
            Cost::Behaviour => t!("done-imported-behaviour"),
            Cost::Nothing => {
                let names: BTreeSet<&str> =
                    alike.iter().filter_map(|left| left.what.split(' ').next()).collect();
                lines.push(t!("done-imported-rest", names = Vec::from_iter(names).join(", ")));
                continue;
            }
        });
        for same in alike.chunk_by(|a, b| a.reason == b.reason) {
            for LeftOut { file, line, what, .. } in same.iter().take(MAX_PLACES) {
                lines.push(format!("  {}:{line}  {what}", file.as_deref().unwrap_or(path)));
            }
            let more = same.len().saturating_sub(MAX_PLACES);
            lines.extend((more > 0).then(|| format!("  {}", t!("done-imported-more", count = more))));
            lines.push(format!("    {}", sentence(same[0])));
        }
        lines.push(String::new());
    }
    lines.push(match imported.yaml.is_empty() {
        true => t!("done-imported-nothing"),
        false => t!("done-imported", vips = imported.vips, checks = imported.checks),
    });
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::i18n::tests::{IMPORT, shapes};
    use crate::text::i18n::{ENGLISH, FRENCH};

    #[test]
    fn every_reason_has_its_sentence_and_there_is_no_other() {
        let source = include_str!("../../../../sfha-daemon/config/src/keepalived/losses.rs");
        let reasons: BTreeSet<String> =
            crate::text::finding::tests::codes_of(source.split("pub enum Reason {").nth(1).unwrap())
                .into_iter()
                .map(|(code, _)| code)
                .collect();
        assert!(reasons.len() > 10, "{reasons:?}");
        for catalogue in [FRENCH, ENGLISH] {
            let there = shapes(catalogue).into_keys();
            let there: BTreeSet<String> =
                there.filter_map(|id| id.strip_prefix(IMPORT).map(str::to_owned)).collect();
            assert_eq!(there, reasons);
        }
    }

    #[test]
    fn a_program_is_found_where_keepalived_finds_it() {
        assert!(find("sh").is_some_and(|path| path.ends_with("/bin/sh")));
        assert_eq!((find("no-such-program"), find("")), (None, None));
    }
}
