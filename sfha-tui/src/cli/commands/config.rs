//! The commands about `config.yml`: `config-check`, `config-example`, `config-export`, `reload`, `apply`, `propagate`.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use serde_json::{Value, json};
use sfha_config::{Checked, Context, EXAMPLE, MAX_TEXT, check, check_if_shared};
use sfha_proto::config::{
    Applied, ApplyParams, Change, EntryKind, Exported, FileState, Finding, Propagated, ReloadParams, Reloaded,
};
use sfha_proto::documents::{ConfigChecked, ConfigExample, ExplainedFinding, ReloadWarning, versioned};
use sfha_proto::message::method;
use sfha_proto::{ErrorCode, Failure};

use super::{READ_TIMEOUT, ask, call, session, show};
use crate::cli::Global;
use crate::cli::table::Table;
use crate::jobs::{SURVEY_TIMEOUT, removal};
use crate::model::host::{self, CONFIG};
use crate::text::escape::visible;
use crate::text::finding;
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{self, Tone};

/// `sfha config-example`
pub fn example(global: &Global) -> Result<(), Problem> {
    show(global, &versioned(ConfigExample { yaml: EXAMPLE }), |_, _| EXAMPLE.to_owned())
}

/// `sfha config-export`
pub async fn export(global: &Global) -> Result<(), Problem> {
    let exported: Exported = call(global, method::CONFIG_EXPORT, &json!({}), READ_TIMEOUT).await?;
    show(global, &versioned(&exported), |_, _| exported.text.clone())?;
    if !global.json && !exported.masked.is_empty() {
        paint::err(&t!("export-masked", names = visible(&exported.masked.join(", ")), path = CONFIG));
    }
    Ok(())
}

/// `sfha reload`
pub async fn reload(global: &Global, dry_run: bool) -> Result<(), Problem> {
    let params = ReloadParams { dry_run };
    let request = call::<_, Reloaded>(global, method::RELOAD, &params, SURVEY_TIMEOUT);
    let (done, released) = removal::by_file(&session(global), request, |it| it).await?;
    show(global, &explained(&done), |_, paint| reloaded(&done, paint) + &paint.lines(&released))
}

/// `sfha apply`
pub async fn apply(global: &Global, file: &Path, dry_run: bool) -> Result<(), Problem> {
    let path = file.display().to_string();
    let invalid = |error: std::io::Error| {
        Failure::new(ErrorCode::FileInvalid).with("path", path.as_str()).with("reason", error.to_string())
    };
    let text = super::input::text(file).map_err(invalid)?.into();
    let params = ApplyParams { path: path.clone(), text, dry_run };
    if !dry_run && ask::asks(global) {
        confirm_removals(global, params.clone()).await?;
    }
    let request = call::<_, Applied>(global, method::APPLY, &params, SURVEY_TIMEOUT);
    let (applied, released) = removal::by_file(&session(global), request, |it| &it.done).await?;
    let document = Applied { changed: applied.changed, done: explained(&applied.done) };
    show(global, &document, |_, paint| changes(&applied.done, &path, paint) + &paint.lines(&released))
}

/// Asks again if another operator has added a resource while the question was open.
async fn confirm_removals(global: &Global, file: ApplyParams) -> Result<(), Problem> {
    let (trial, mut confirmed) = (ApplyParams { dry_run: true, ..file }, Vec::new());
    let is_removal = |it: &&Change| it.to.is_none() && matches!(it.kind, EntryKind::Service | EntryKind::Vip);
    loop {
        let plan: Applied = call(global, method::APPLY, &trial, SURVEY_TIMEOUT).await?;
        let removed =
            Vec::from_iter(plan.done.changes.iter().filter(is_removal).map(|it| line(it, Paint::stderr())));
        if removed.iter().all(|it| confirmed.contains(it)) {
            return Ok(());
        }
        ask::confirm(global, &format!("{}\n{}{}", t!("apply-removes"), removed.concat(), t!("ask-apply")))?;
        confirmed = removed;
    }
}

fn explained(done: &Reloaded) -> Reloaded<ReloadWarning> {
    let warning = |ExplainedFinding { finding, message, next }| ReloadWarning {
        finding: finding.clone(),
        message,
        next,
    };
    let warnings = done.warnings.iter().map(finding::explained).map(warning).collect();
    Reloaded {
        schema: done.schema,
        dry_run: done.dry_run,
        changes: done.changes.clone(),
        warnings,
        folder_users: done.folder_users.clone(),
    }
}

/// `sfha propagate`
pub async fn propagate(global: &Global) -> Result<(), Problem> {
    let versions: Propagated = call(global, method::PROPAGATE, &json!({}), READ_TIMEOUT).await?;
    show(global, &versions, propagated)
}

/// `sfha config-check`
pub async fn check_file(global: &Global, path: Option<&Path>) -> Result<(), Problem> {
    let path = path.unwrap_or(Path::new(CONFIG));
    let shown = path.display().to_string();
    let invalid = |reason: &str| {
        Failure::new(ErrorCode::FileInvalid).with("path", shown.as_str()).with("reason", reason)
    };
    let bytes = if path == Path::new("-") {
        super::input::text(path).map(String::into_bytes)
    } else {
        super::input::bytes(path)
    };
    let bytes = bytes.map_err(|error| invalid(&error.to_string()))?;
    let mode = path.metadata().map_or(0, |meta| meta.permissions().mode());
    let addresses: Vec<_> = host::addresses().iter().map(|(_, address)| address.addr()).collect();
    // This node's own file gets the verdict of `reload`. Any other may be for another node.
    if path == Path::new(CONFIG)
        && super::status(global).await.is_ok()
        && let Err(problem) =
            call::<_, Value>(global, method::RELOAD, &ReloadParams { dry_run: true }, READ_TIMEOUT).await
        && problem.is(ErrorCode::FileInvalid)
    {
        return Err(problem);
    }
    let context = Context { addresses: &addresses, ..Context::default() };
    // `apply` takes more encodings than the daemon does.
    let text = sfha_config::text::decode(&bytes)
        .ok()
        .filter(|_| path != Path::new(CONFIG) && bytes.len() <= MAX_TEXT);
    let shared = text.and_then(|text| check_if_shared(&text, &context));
    let is_shared = shared.is_some();
    let checked = match shared {
        Some(checked) => checked,
        // The check reports the length. The cut may have left an incomplete character.
        None if bytes.len() > MAX_TEXT => check(&String::from_utf8_lossy(&bytes), &context),
        None => check(
            sfha_config::text::exact(&bytes).map_err(|error| invalid("UTF-8").with("line", error.line))?,
            &context,
        ),
    };
    let checked: Checked = checked.in_file(mode).strict();
    if let Some(failure) = checked.failure(&shown) {
        return Err(failure.into());
    }
    let warnings = checked.findings.iter().map(finding::explained).collect();
    let document = versioned(ConfigChecked { file: &shown, valid: true, warnings });
    show(global, &document, |_, paint| {
        let well = t!("config-valid", path = shown.as_str(), warnings = checked.findings.len());
        let tone = if checked.findings.is_empty() { Tone::Good } else { Tone::Warn };
        let kind = if is_shared { format!("  {}\n", t!("config-is-shared")) } else { String::new() };
        format!("{} {well}\n{kind}{}", paint.mark(tone), findings(&checked.findings, &shown))
    })
}

fn findings(findings: &[Finding], path: &str) -> String {
    findings.iter().map(|finding| format!("\n{}", finding::block(finding, path))).collect()
}

fn reloaded(done: &Reloaded, paint: Paint) -> String {
    let mut text = changes(done, CONFIG, paint);
    if done.changes.is_empty() && !done.dry_run {
        text.push_str(&format!("  {}\n", t!("reload-local")));
    }
    text
}

fn changes(done: &Reloaded, path: &str, paint: Paint) -> String {
    let count = done.changes.len();
    let (tone, head) = match (count, done.dry_run) {
        (0, _) => (Tone::Good, t!("reload-nothing")),
        (_, true) => (Tone::Plain, t!("reload-would", count = count)),
        (_, false) => (Tone::Good, t!("reload-done", count = count)),
    };
    let mut text = format!("{} {head}\n", paint.mark(tone));
    for change in &done.changes {
        text.push_str(&line(change, paint));
    }
    for (tone, line) in words::copies::folder_users(&done.folder_users) {
        text.push_str(&format!("{} {line}\n", paint.mark(tone)));
    }
    text + &findings(&done.warnings, path)
}

/// One change: an entry that is added, removed or different.
fn line(change: &Change, paint: Paint) -> String {
    let (tone, sign, rest) = match (&change.from, &change.to) {
        (None, Some(to)) => (Tone::Good, "+", facts(to)),
        (Some(_), None) => (Tone::Bad, "-", String::new()),
        (from, to) => (Tone::Warn, "~", differences(from.as_ref(), to.as_ref(), paint)),
    };
    let rest = if rest.is_empty() { String::new() } else { format!(" ({})", visible(&rest)) };
    format!("  {} {}{rest}\n", paint.tone(tone, sign), words::changes::entry(change))
}

fn facts(value: &Value) -> String {
    match value {
        Value::Object(map) => {
            // A service with copies moves after a failure, whatever `critical` says.
            let shown = map.iter().filter(|(name, value)| {
                *name != "critical" || **value == true || !map.contains_key("replicas")
            });
            let facts: Vec<String> =
                shown.map(|(name, value)| format!("{name} {}", plain(Some(value)))).collect();
            facts.join(", ")
        }
        other => plain(Some(other)),
    }
}

fn differences(from: Option<&Value>, to: Option<&Value>, paint: Paint) -> String {
    let arrow = if paint.utf8 { "→" } else { "->" };
    let (Some(Value::Object(from)), Some(Value::Object(to))) = (from, to) else {
        return format!("{} {arrow} {}", plain(from), plain(to));
    };
    let names: std::collections::BTreeSet<&String> = from.keys().chain(to.keys()).collect();
    let differ = names.into_iter().filter(|name| from.get(*name) != to.get(*name));
    let one = |name: &String| {
        let (from, to) = (from.get(name), to.get(name));
        let inner = differences(from, to, paint);
        let is_section = from.is_some_and(Value::is_object) && to.is_some_and(Value::is_object);
        if is_section { format!("{name} ({inner})") } else { format!("{name} {inner}") }
    };
    differ.map(one).collect::<Vec<_>>().join(", ")
}

fn plain(value: Option<&Value>) -> String {
    match value {
        None => "-".to_owned(),
        Some(Value::String(text)) => text.clone(),
        Some(section @ Value::Object(_)) => format!("({})", facts(section)),
        Some(other) => other.to_string(),
    }
}

fn propagated(done: &Propagated, paint: Paint) -> String {
    let (tone, head) = match done.in_step {
        true => (Tone::Good, t!("propagate-in-step")),
        false => (Tone::Warn, t!("propagate-behind")),
    };
    let titles = [String::new(), t!("col-node"), t!("col-version"), t!("col-hash"), t!("col-program")];
    let mut table = Table::titled(&titles);
    for node in &done.nodes {
        let tone = match node.in_step {
            Some(true) => Tone::Good,
            Some(false) => Tone::Warn,
            None => Tone::Bad,
        };
        let none = || words::none(paint.utf8);
        let state = node.state.as_ref();
        table.row(vec![
            (tone, words::mark(tone, paint.utf8).to_owned()),
            (Tone::Plain, node.name.clone()),
            (Tone::Plain, state.map_or_else(none, |state| format!("{}.{}", state.epoch, state.version))),
            (Tone::Dim, state.map_or_else(none, |state| state.hash.clone())),
            (Tone::Plain, node.program.clone().unwrap_or_else(none)),
        ]);
    }
    let mut text = format!("{} {head}\n\n{}", paint.mark(tone), table.render(paint));
    let file = match done.file {
        Some(FileState::InStep) => Some((Tone::Good, t!("config-file-in-step"))),
        Some(FileState::Edited) => Some((Tone::Warn, t!("config-file-edited"))),
        Some(FileState::Invalid) => Some((Tone::Bad, t!("config-file-invalid"))),
        Some(FileState::Unknown) | None => None,
    };
    if let Some((tone, file)) = file {
        text.push_str(&format!("\n{} {file}\n", paint.mark(tone)));
    }
    text
}

pub async fn profile(global: &Global, name: String) -> Result<(), Problem> {
    let done = t!("done-profile", name = name.as_str());
    super::change(global, method::PROFILE, &sfha_proto::message::NameParams { name }, done).await
}

#[cfg(test)]
mod tests;
