//! `sfha stonith setup`: asks for what is missing, tests the settings without switching any node, and writes them.

use std::collections::BTreeMap;
use std::io::IsTerminal;
use std::path::Path;

use serde_json::Value;
use sfha_config::stonith::settings::FencingSettings;
use sfha_proto::Secret;
use sfha_proto::documents::{FencingSetup, versioned};
use sfha_proto::fencing::{FencingSettingsParams, FencingTest, FencingTested};
use sfha_proto::message::method;

use super::{TEST_TIMEOUT, judge, text};
use crate::cli::Global;
use crate::cli::commands::{CHANGE_TIMEOUT, ask, call, show, status};
use crate::model::fencing_setup as setup;
use crate::model::fencing_setup::SetupOptions;
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::t;

/// A level to set up, and its secret by the path of its file.
struct Part {
    task: SetupOptions,
    secret: Option<(String, Secret<String>)>,
}

impl Part {
    /// Asks for what is missing, if there is a terminal.
    fn new(mut task: SetupOptions, nodes: &[String], terminal: bool) -> Result<Self, Problem> {
        if terminal {
            questions(&mut task, nodes);
        }
        let provider = task.provider.clone().ok_or_else(|| setup::missing("--provider"))?;
        let path = setup::secret_path(&provider);
        let secret = match (&task.secret_file, &path) {
            (Some(file), Some(_)) => Some(read(file)?),
            (None, Some(_)) if terminal => {
                Some(ask::secret(&t!("setup-secret"))?).filter(|text| !text.is_empty())
            }
            _ => None,
        };
        Ok(Self { task, secret: path.zip(secret.map(Secret::new)) })
    }
}

/// Settings that the daemon has tested.
struct Tested {
    wanted: FencingSettings,
    secrets: BTreeMap<String, Secret<String>>,
    results: Vec<FencingTest>,
}

impl Tested {
    fn params(&self) -> FencingSettingsParams {
        let settings = serde_json::to_value(&self.wanted).unwrap_or_default();
        FencingSettingsParams { settings, secrets: self.secrets.clone() }
    }

    /// Adds a level to these settings, and has the daemon test all of them.
    async fn with(self, global: &Global, mut part: Part, terminal: bool) -> Result<Self, Problem> {
        let known = self.wanted;
        let mut next = Self { wanted: known.clone(), secrets: self.secrets, results: Vec::new() };
        let has_secret = part.secret.is_some();
        next.secrets.extend(part.secret);
        let task = &mut part.task;
        let tested = loop {
            next.wanted = setup::build(task, known.clone(), has_secret)?;
            let tested: FencingTested =
                call(global, method::STONITH_CHECK, &next.params(), TEST_TIMEOUT).await?;
            let unknown = task.fingerprint.is_none() && task.ca_file.is_none() && terminal;
            match setup::unknown_certificate(&tested).filter(|_| unknown) {
                Some((endpoint, fingerprint)) => {
                    let shown = fingerprint.as_str();
                    let question = t!("setup-certificate", endpoint = endpoint, fingerprint = shown);
                    ask::confirm(global, &question)?;
                    task.fingerprint = Some(fingerprint);
                }
                None => break tested,
            }
        };
        if !global.json {
            paint::out(&text::tested(&tested, Paint::stdout()));
        }
        if !task.force {
            judge(&tested, t!("setup-failed-next"))?;
        }
        next.results = tested.results;
        Ok(next)
    }
}

pub async fn run(global: &Global, task: SetupOptions) -> Result<(), Problem> {
    let status = status(global).await?;
    let alone = setup::is_alone(&status);
    let names: Vec<String> = status.nodes.into_iter().map(|node| node.name).collect();
    let terminal = std::io::stdin().is_terminal() && std::io::stderr().is_terminal() && !global.yes;
    let (dry_run, force) = (task.dry_run, task.force);
    let first = Part::new(task, &names, terminal)?;
    let none = Tested { wanted: setup::current(), secrets: BTreeMap::new(), results: Vec::new() };
    let mut tested = none.with(global, first, terminal).await?;
    if terminal && let Some(provider) = second_level(&tested.wanted, alone) {
        let task = SetupOptions { provider: Some(provider), add: true, force, ..SetupOptions::default() };
        let second = Part::new(task, &names, terminal)?;
        tested = tested.with(global, second, terminal).await?;
    }
    let paths: Vec<&str> = tested.secrets.keys().map(String::as_str).collect();
    if terminal {
        paint::err(&t!("setup-plan"));
        for line in setup::plan(&tested.wanted, &paths) {
            paint::err(&format!("  {line}"));
        }
    }
    if !dry_run {
        if terminal {
            ask::confirm(global, &t!("setup-write"))?;
        }
        let _: Value = call(global, method::STONITH_CONFIGURE, &tested.params(), CHANGE_TIMEOUT).await?;
    }
    let done = versioned(FencingSetup { done: !dry_run, tested: &tested.results });
    show(global, &done, |_, _| {
        if dry_run {
            return format!("{}\n", t!("setup-tested"));
        }
        let mut text = format!("{}\n", t!("setup-done"));
        for path in paths.iter().copied() {
            text.push_str(&format!("{}\n", t!("setup-other-nodes", path = path)));
        }
        text.extend(setup::advice(&tested.wanted, alone).map(|advice| format!("{advice}\n")));
        text
    })
}

/// Offers a level that does not depend on the first one, if one failure would leave resources stopped.
fn second_level(first: &FencingSettings, alone: bool) -> Option<String> {
    paint::err(&setup::gap(first, alone)?);
    let has_watchdog = !alone && first.watchdog.device.exists();
    let question = if has_watchdog { t!("setup-second-watchdog") } else { t!("setup-second") };
    let fits = |text: &str| match text {
        "" => true,
        "watchdog" => !alone,
        program => sfha_config::stonith::is_agent(program),
    };
    ask::answer(&question, fits).filter(|text| !text.is_empty())
}

pub fn read(path: &Path) -> Result<String, Problem> {
    let text = crate::cli::commands::input::text(path);
    let name = path.display().to_string();
    text.map(|text| sfha_config::text::trim(&text).to_owned())
        .map_err(|error| Problem::program(&name, &error))
}

/// Asks for what the options leave open.
fn questions(task: &mut SetupOptions, nodes: &[String]) {
    if task.provider.is_none() {
        paint::err(&t!("setup-providers"));
        task.provider = ask::answer(&t!("setup-provider"), setup::is_provider);
    }
    let provider = task.provider.clone().unwrap_or_default();
    let any = |text: &str| !text.is_empty();
    match provider.as_str() {
        "proxmox" => {
            if task.urls.is_empty() {
                task.urls.extend(ask::answer(&t!("setup-proxmox-url"), setup::is_https));
            }
            if task.token_id.is_none() {
                task.token_id =
                    ask::answer(&t!("setup-token-id", example = "sfha@pve!fence"), setup::is_token_id);
            }
            if task.fingerprint.is_none() && task.ca_file.is_none() {
                let fits = |text: &str| text.is_empty() || setup::is_fingerprint(text);
                task.fingerprint = ask::answer(&t!("setup-fingerprint"), fits).filter(|text| any(text));
            }
        }
        "webhook" => {
            if task.urls.is_empty() {
                task.urls.extend(ask::answer(&t!("setup-fence-url", node = "{{node}}"), any));
            }
            if task.status_url.is_none() {
                task.status_url = ask::answer(&t!("setup-status-url"), |_| true).filter(|text| any(text));
            }
            if task.status_url.is_none() && !task.answer_is_proof {
                paint::err(&t!("setup-unproven"));
                task.answer_is_proof = ask::yes(&t!("setup-answer-is-proof"));
            }
            return;
        }
        "watchdog" => return,
        _ => {
            if task.options.is_empty() {
                let options = ask::answer(&t!("setup-options"), |_| true).unwrap_or_default();
                task.options.extend(options.split_whitespace().map(str::to_owned));
            }
        }
    }
    for node in nodes.iter().filter(|_| task.nodes.is_empty()).cloned().collect::<Vec<_>>() {
        let proxmox = provider == "proxmox";
        let question = match proxmox {
            true => t!("setup-guest", node = node.as_str()),
            false => t!("setup-plug", node = node.as_str()),
        };
        let fits = |text: &str| !proxmox || text.is_empty() || setup::is_guest(text);
        let answer = ask::answer(&question, fits).filter(|text| !text.is_empty());
        task.nodes.extend(answer.map(|value| format!("{node}={value}")));
    }
}
