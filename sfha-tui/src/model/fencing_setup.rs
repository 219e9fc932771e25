//! Turns the operator's answers, from the command line or the dashboard, into fencing settings. Secrets are kept
//! apart, by the path of the file that will hold them.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::Args;
use sfha_config::stonith::settings::{
    Agent, FencingSettings, GuestType, Level, Proxmox, StatusAnswer, Target, Trust, Webhook,
};
use sfha_config::stonith::{PROXMOX_SECRET, WEBHOOK_SECRET, agent_secret, is_agent};

use sfha_core::fencing::outlook::Outlook;
use sfha_proto::ErrorCode;
use sfha_proto::fencing::{FencingFailure, FencingTested};
use sfha_proto::status::ClusterStatus;

use crate::model::host::CONFIG;
use crate::text::problem::Problem;
use crate::text::t;

/// The options of `sfha stonith setup`, which asks for the missing ones on a terminal. The dashboard fills them from its form.
#[derive(Debug, Clone, Default, PartialEq, Eq, Args)]
pub struct SetupOptions {
    #[arg(long, value_name = t!("value-name"), help = t!("arg-setup-provider"))]
    pub provider: Option<String>,
    #[arg(long = "url", value_name = "URL", help = t!("arg-setup-url"))]
    pub urls: Vec<String>,
    #[arg(long, value_name = "URL", help = t!("arg-setup-unfence-url"))]
    pub unfence_url: Option<String>,
    #[arg(long, value_name = "URL", help = t!("arg-setup-status-url"))]
    pub status_url: Option<String>,
    #[arg(long, value_name = "ID", help = t!("arg-setup-token-id", example = "sfha@pve!fence"))]
    pub token_id: Option<String>,
    #[arg(long, value_name = t!("value-path"), help = t!("arg-setup-secret-file"))]
    pub secret_file: Option<PathBuf>,
    #[arg(long, value_name = "SHA256", help = t!("arg-setup-fingerprint"))]
    pub fingerprint: Option<String>,
    #[arg(long, value_name = t!("value-path"), help = t!("arg-setup-ca-file"))]
    pub ca_file: Option<String>,
    #[arg(long = "option", value_name = format!("{}=…", t!("value-name")), help = t!("arg-setup-option"))]
    pub options: Vec<String>,
    #[arg(long = "node", value_name = format!("{}=…", t!("value-node")), help = t!("arg-setup-node"))]
    pub nodes: Vec<String>,
    #[arg(long, help = t!("arg-setup-add"))]
    pub add: bool,
    #[arg(long, help = t!("arg-setup-watchdog"))]
    pub watchdog: bool,
    #[arg(long, help = t!("arg-setup-answer-is-proof"))]
    pub answer_is_proof: bool,
    #[arg(long, help = t!("arg-setup-force"))]
    pub force: bool,
    #[arg(long, help = t!("arg-setup-dry-run"))]
    pub dry_run: bool,
}

/// The fencing settings in this node's `config.yml`; off if the file cannot be read. The daemon checks the result
/// anyway.
pub fn current() -> FencingSettings {
    let text = std::fs::read_to_string(CONFIG).unwrap_or_default();
    let checked = sfha_config::check(&text, &sfha_config::Context::default());
    checked.valid().map_or_else(FencingSettings::off, |config| config.shared.stonith.clone())
}

/// The name of a fence agent in the settings: its program without `fence_`.
fn agent_name(program: &str) -> &str {
    program.trim_prefix("fence_")
}

/// Whether that is a provider: a driver or a fence agent.
pub fn is_provider(text: &str) -> bool {
    matches!(text, "proxmox" | "webhook" | "watchdog") || is_agent(text)
}

/// Whether that can be the URL of the Proxmox API. It has to be https, since every request has the token.
pub fn is_https(text: &str) -> bool {
    text.strip_prefix("https://").is_some_and(|rest| !rest.is_empty())
}

/// Whether that can be the id of a Proxmox token, `USER@REALM!NAME`.
pub fn is_token_id(text: &str) -> bool {
    text.split_once('!').is_some_and(|(user, name)| user.contains('@') && !name.is_empty())
}

/// Whether that can be a fingerprint: 64 hexadecimal digits, with or without colons.
pub fn is_fingerprint(text: &str) -> bool {
    let digits = text.chars().filter(|c| *c != ':');
    digits.clone().count() == 64 && digits.clone().all(|c| c.is_ascii_hexdigit())
}

/// Whether that is a guest of Proxmox, such as `qemu/101`.
pub fn is_guest(text: &str) -> bool {
    guest(text).is_some()
}

fn guest(text: &str) -> Option<(GuestType, u32)> {
    let (kind, vmid) = text.split_once('/')?;
    let kind = match kind {
        "qemu" => GuestType::Qemu,
        "lxc" => GuestType::Lxc,
        _ => return None,
    };
    vmid.parse().ok().filter(|vmid| *vmid > 0).map(|vmid| (kind, vmid))
}

/// Endpoint and fingerprint of a certificate with an unknown issuer, if no fingerprint was configured.
pub fn unknown_certificate(tested: &FencingTested) -> Option<(String, String)> {
    let failures = tested.results.iter().filter_map(|result| result.error.as_ref());
    let failure = failures.into_iter().find(|failure| {
        failure.code == ErrorCode::FenceCertificate && failure.details.get("expected").is_none()
    })?;
    let text = |name: &str| failure.details.get(name)?.as_str().map(str::to_owned);
    Some((text("endpoint")?, text("fingerprint")?))
}

/// The settings as sentences, with the paths of the secrets.
pub fn plan(settings: &FencingSettings, secrets: &[&str]) -> Vec<String> {
    let levels: Vec<String> = settings.levels.iter().map(Level::name).collect();
    let mut lines = vec![t!("setup-plan-level", levels = levels.join(", "))];
    let trusts = [settings.proxmox.as_ref().map(|p| &p.trust), settings.webhook.as_ref().map(|w| &w.trust)];
    for trust in trusts.into_iter().flatten() {
        let word = match trust {
            Trust::Fingerprint(_) | Trust::Fingerprints(_) => "fingerprint",
            Trust::CaFile(_) => "authority",
            Trust::System | Trust::Any => "system",
        };
        lines.push(t!("setup-plan-trust", trust = word));
    }
    for (name, target) in &settings.nodes {
        let guest = target.guest.zip(target.vmid).map(|(kind, vmid)| format!("{}/{vmid}", kind.as_str()));
        let parameters = target.parameters.iter().map(|(name, value)| format!("{name}={value}"));
        let how: Vec<String> = guest.into_iter().chain(parameters).collect();
        if !how.is_empty() {
            lines.push(t!("setup-plan-node", node = name.as_str(), how = how.join(", ")));
        }
    }
    lines.extend(secrets.iter().copied().map(|path| t!("setup-plan-secret", path = path)));
    lines
}

/// Whether a webhook is the only device and cannot prove that a node is off.
fn is_unproven(settings: &FencingSettings) -> bool {
    let proves = |webhook: &Webhook| webhook.status_url.is_some() || webhook.answer_is_proof;
    settings.levels == [Level::Webhook] && !settings.webhook.as_ref().is_some_and(proves)
}

/// Why one failure is enough to leave resources stopped; `None` if another level helps. `alone`: there are two nodes
/// without a third vote, so that a watchdog proves nothing.
pub fn gap(settings: &FencingSettings, alone: bool) -> Option<String> {
    let watchdog_ms = (!alone).then_some(settings.watchdog.timeout_ms);
    let stopped = |failure: FencingFailure| {
        let found = Outlook { settings, node: "", watchdog_ms }.all();
        found.iter().any(|one| one.failure == failure && one.freed_by.is_none())
    };
    let level = settings.levels.first().map(Level::name).unwrap_or_default();
    match () {
        () if stopped(FencingFailure::Lock) => Some(t!("setup-gap-proxmox")),
        () if stopped(FencingFailure::Host) => Some(t!("setup-gap-host", level = level.as_str())),
        () if stopped(FencingFailure::Device) => Some(t!("setup-gap-device", level = level.as_str())),
        () => None,
    }
}

/// What these settings do not cover, and what to add.
pub fn advice(settings: &FencingSettings, alone: bool) -> Option<String> {
    if is_unproven(settings) {
        return Some(format!("{}\n{}", t!("setup-unproven"), t!("setup-unproven-next")));
    }
    let next = if alone { t!("setup-gap-next-device") } else { t!("setup-gap-next-watchdog") };
    gap(settings, alone).map(|why| format!("{why}\n{next}"))
}

/// Whether the nodes are two without a third vote: if the link between them fails, each has to power off the other.
pub fn is_alone(status: &ClusterStatus) -> bool {
    status.nodes.len() == 2 && status.quorum.device.is_none()
}

/// The file for the provider's secret; `None` if it needs none.
pub fn secret_path(provider: &str) -> Option<String> {
    match provider {
        "proxmox" => Some(PROXMOX_SECRET.to_owned()),
        "webhook" => Some(WEBHOOK_SECRET.to_owned()),
        "watchdog" => None,
        program => Some(agent_secret(agent_name(program))),
    }
}

/// Applies the answers to the current settings. `secret`: whether a secret was given.
///
/// # Errors
/// An answer is missing or invalid.
pub fn build(
    task: &SetupOptions,
    mut settings: FencingSettings,
    secret: bool,
) -> Result<FencingSettings, Problem> {
    let provider = task.provider.as_deref().unwrap_or_default();
    if !is_provider(provider) {
        return Err(wrong("--provider", provider));
    }
    let trust = match (&task.fingerprint, &task.ca_file) {
        (Some(all), _) => Trust::pinned(all.split(',').map(|one| one.trim().to_owned()).collect()),
        (None, Some(file)) => Trust::CaFile(file.into()),
        (None, None) => Trust::System,
    };
    let file = |wanted: bool| secret_path(provider).filter(|_| wanted).map(Into::into);
    let level = match provider {
        "proxmox" => {
            let known = settings.proxmox.take();
            settings.proxmox = Some(Proxmox {
                api_urls: at_least_one(&task.urls, "--url")?,
                token_id: required(task.token_id.as_ref(), "--token-id")?,
                token_secret_file: known
                    .filter(|_| !secret)
                    .map_or_else(|| PROXMOX_SECRET.into(), |known| known.token_secret_file),
                trust,
                host: None,
            });
            Level::Proxmox
        }
        "webhook" => {
            settings.webhook = Some(Webhook {
                fence_url: at_least_one(&task.urls, "--url")?.swap_remove(0).into(),
                unfence_url: task.unfence_url.clone().map(Into::into),
                status_url: task.status_url.clone().map(Into::into),
                method: "POST".to_owned(),
                headers: BTreeMap::new(),
                headers_file: file(secret),
                body_template: None,
                timeout_ms: 30_000,
                trust,
                answer_is_proof: task.answer_is_proof && task.status_url.is_none(),
                status_answer: StatusAnswer::default(),
            });
            Level::Webhook
        }
        "watchdog" => Level::Watchdog,
        program => {
            let name = agent_name(program).to_owned();
            let parameters = pairs(&task.options, "--option")?;
            let agent = Agent { program: program.to_owned(), parameters, secrets_file: file(secret) };
            settings.agents.insert(name.clone(), agent);
            Level::Agent(name)
        }
    };
    for (node, value) in pairs(&task.nodes, "--node")? {
        let target = settings.nodes.entry(node.clone()).or_default();
        map(target, &level, &value).ok_or_else(|| wrong("--node", &format!("{node}={value}")))?;
    }
    if !task.add {
        settings.levels.clear();
    }
    if !settings.levels.contains(&level) {
        settings.levels.push(level);
    }
    if task.watchdog && !settings.levels.contains(&Level::Watchdog) {
        settings.levels.push(Level::Watchdog);
    }
    settings.enabled = true;
    Ok(settings)
}

/// Stores the name that the fencing device has for a node: `qemu/101`, a plug, or parameters.
fn map(target: &mut Target, level: &Level, value: &str) -> Option<()> {
    if *level == Level::Proxmox {
        let (kind, vmid) = guest(value)?;
        (target.guest, target.vmid) = (Some(kind), Some(vmid));
    } else if value.contains('=') {
        for pair in value.split(',') {
            let (name, text) = pair.split_once('=')?;
            target.parameters.insert(name.to_owned(), text.to_owned());
        }
    } else {
        target.parameters.insert("plug".to_owned(), value.to_owned());
    }
    Some(())
}

fn pairs(texts: &[String], option: &str) -> Result<BTreeMap<String, String>, Problem> {
    let pair = |text: &String| {
        let (name, value) = text.split_once('=').filter(|(name, _)| !name.is_empty())?;
        Some((name.to_owned(), value.to_owned()))
    };
    texts.iter().map(|text| pair(text).ok_or_else(|| wrong(option, text))).collect()
}

fn at_least_one(values: &[String], option: &str) -> Result<Vec<String>, Problem> {
    if values.is_empty() { Err(missing(option)) } else { Ok(values.to_vec()) }
}

fn required(value: Option<&String>, option: &str) -> Result<String, Problem> {
    value.cloned().ok_or_else(|| missing(option))
}

/// The error for a missing option.
pub fn missing(option: &str) -> Problem {
    Problem::local("usage", 2, t!("setup-missing", option = option), Some(t!("setup-next")))
}

fn wrong(option: &str, value: &str) -> Problem {
    let text = t!("usage-bad-value", value = value, name = option);
    Problem::local("usage", 2, text, Some(t!("setup-next")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn proxmox() -> SetupOptions {
        SetupOptions {
            provider: Some("proxmox".into()),
            urls: vec!["https://pve:8006".into()],
            token_id: Some("a@pve!b".into()),
            nodes: vec!["node1=qemu/101".into(), "node2=lxc/102".into()],
            ..SetupOptions::default()
        }
    }

    #[test]
    fn whatever_comes_out_can_be_written_into_a_file() {
        let settings = build(&proxmox(), FencingSettings::off(), true).unwrap();
        assert_eq!(
            (settings.nodes["node2"].guest, settings.nodes["node2"].vmid),
            (Some(GuestType::Lxc), Some(102))
        );
        sfha_config::stonith::judge(&settings).unwrap();
        let agent = SetupOptions {
            provider: Some("fence_ipmilan".into()),
            options: vec!["lanplus=1".into()],
            nodes: vec!["node1=ip=10.0.0.1,cipher=3".into(), "node2=7".into()],
            add: true,
            ..SetupOptions::default()
        };
        let both = build(&agent, settings, true).unwrap();
        assert_eq!(both.levels, [Level::Proxmox, Level::Agent("ipmilan".into())]);
        assert_eq!(both.nodes["node1"].parameters["cipher"], "3");
        assert_eq!(both.nodes["node2"].parameters["plug"], "7");
        assert_eq!(both.nodes["node2"].vmid, Some(102));
        sfha_config::stonith::judge(&both).unwrap();
    }

    #[test]
    fn a_single_level_is_shown_with_its_limits_and_a_remedy() {
        let one = build(&proxmox(), FencingSettings::off(), true).unwrap();
        let advice_to = |settings, alone| advice(settings, alone).unwrap_or_default();
        assert!(advice_to(&one, false).ends_with("sfha stonith setup --provider watchdog --add"));
        assert!(!advice_to(&one, true).contains("watchdog"), "it proves nothing for two nodes");
        let later = SetupOptions { provider: Some("watchdog".into()), add: true, ..SetupOptions::default() };
        let at_once = SetupOptions { watchdog: true, ..proxmox() };
        let both = build(&later, one, false).unwrap();
        assert_eq!(both, build(&at_once, FencingSettings::off(), true).unwrap());
        assert_eq!((&both.levels[..], advice(&both, false)), (&[Level::Proxmox, Level::Watchdog][..], None));
        assert!(advice(&both, true).is_some());
        sfha_config::stonith::judge(&both).unwrap();
    }

    #[test]
    fn a_webhook_without_a_status_frees_nothing_unless_its_answer_is_proof() {
        let webhook = |answer_is_proof, status_url: Option<&str>| {
            let task = SetupOptions {
                provider: Some("webhook".into()),
                urls: vec!["https://power/{{node}}/off".into()],
                status_url: status_url.map(str::to_owned),
                answer_is_proof,
                ..SetupOptions::default()
            };
            build(&task, FencingSettings::off(), false).unwrap()
        };
        assert!(is_unproven(&webhook(false, None)));
        assert!(advice(&webhook(false, None), false).unwrap().contains("--answer-is-proof"));
        for proven in [webhook(true, None), webhook(true, Some("https://power/{{node}}"))] {
            assert!(!is_unproven(&proven));
            sfha_config::stonith::judge(&proven).unwrap();
        }
    }

    #[test]
    fn an_invalid_value_is_reported_with_its_option() {
        for (change, option) in [
            (SetupOptions { provider: Some("reboot".into()), ..proxmox() }, "--provider"),
            (SetupOptions { urls: Vec::new(), ..proxmox() }, "--url"),
            (SetupOptions { token_id: None, ..proxmox() }, "--token-id"),
            (SetupOptions { nodes: vec!["node1".into()], ..proxmox() }, "--node"),
            (SetupOptions { nodes: vec!["node1=kvm/101".into()], ..proxmox() }, "--node"),
        ] {
            let problem = build(&change, FencingSettings::off(), true).unwrap_err();
            assert!(problem.exit == 2 && problem.message.contains(option), "{option}: {problem:?}");
        }
    }
}
