//! Sets up fencing. The settings are tested, without switching any node, before they are written.
//!
//! ```text
//! Form ──▶ Running (stonith.check) ──▶ Review ──▶ Running (stonith.configure) ──▶ Done
//!   ▲             │
//!   │             ├─ a test fails: Failed
//!   └─────────────┘  a certificate is unknown: its fingerprint is put into the form, to be compared
//! ```

use sfha_config::stonith::settings::FencingSettings;
use sfha_proto::fencing::{FencingSettingsParams, FencingTest, FencingTested};
use tui_input::Input;

use super::*;
use crate::client::ClientError;
use crate::console::app::wizard::Stage;
use crate::console::app::wizard::run::Purpose;
use crate::console::app::{Effect, Link};
use crate::model::fencing_setup;
use crate::model::fencing_setup::SetupOptions;
use crate::text::fencing::power;
use crate::text::problem::Problem;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-setup"),
    about: |_| t!("about-setup"),
    fields: |app, _| fields(app, PROXMOX),
    plan: |_, wizard| wizard.tested.as_deref().map(plan).unwrap_or_default(),
    request: |_, wizard| call(method::STONITH_CONFIGURE, wizard.tested.as_ref().map(|tested| &tested.params)),
    outcome: |wizard, _| {
        let mut lines = vec![t!("setup-done")];
        if let Some(tested) = &wizard.tested {
            lines.extend(
                tested.secret_path.as_ref().map(|path| t!("setup-other-nodes", path = path.as_str())),
            );
            lines.extend(tested.advice.iter().flat_map(|text| text.lines()).map(str::to_owned));
        }
        lines
    },
    opened: |app| app.out.push(Effect::ReadFencing),
    edited: App::show_provider_fields,
    submitted: App::test_fencing,
    ..Operation::DEFAULT
};

const PROXMOX: &str = "proxmox";
const WEBHOOK: &str = "webhook";
/// Any fence agent; its program is a field of its own.
const AGENT: &str = "agent";
const WATCHDOG: &str = "watchdog";

/// Settings that were tested.
#[derive(Debug, Clone)]
pub struct TestedSettings {
    /// Parameters of the request that writes them.
    params: FencingSettingsParams,
    /// The settings in sentences.
    summary: Vec<String>,
    results: Vec<FencingTest>,
    /// The file that the secret is written to.
    secret_path: Option<String>,
    /// What the operator should still do.
    advice: Option<String>,
}

/// The form for that provider.
fn fields(app: &App, provider: &str) -> Vec<Field> {
    let text = Field::text;
    let providers = vec![
        Choice::new(PROXMOX, t!("provider-proxmox")),
        Choice::new(WEBHOOK, t!("provider-webhook")),
        Choice::new(AGENT, t!("provider-agent")),
        Choice::new(WATCHDOG, t!("provider-watchdog")),
    ];
    let (label, hint) = (t!("field-provider"), t!("hint-choice"));
    let mut fields = vec![Field::choice(Name::Provider, label, hint, providers, Some(provider))];
    match provider {
        PROXMOX => fields.extend([
            text(Name::Url, t!("field-api-url"), t!("hint-api-url")),
            text(Name::TokenId, t!("field-token-id"), t!("hint-token-id", example = "sfha@pve!fence")),
            text(Name::Secret, t!("field-secret"), t!("hint-secret")).optional(),
            text(Name::Fingerprint, t!("field-fingerprint"), t!("hint-fingerprint")).optional(),
        ]),
        WEBHOOK => fields.extend([
            text(Name::Url, t!("field-fence-url"), t!("hint-fence-url", node = "{{node}}")),
            text(Name::StatusUrl, t!("field-status-url"), t!("hint-status-url")).optional(),
            yes_or_no(Name::Proof, t!("field-answer-is-proof"), t!("hint-answer-is-proof")),
            text(Name::UnfenceUrl, t!("field-unfence-url"), t!("hint-unfence-url")).optional(),
            text(Name::Secret, t!("field-secret"), t!("hint-secret-headers")).optional(),
            text(Name::Fingerprint, t!("field-fingerprint"), t!("hint-fingerprint")).optional(),
        ]),
        AGENT => fields.extend([
            text(Name::Program, t!("field-program"), t!("hint-program")),
            text(Name::Options, t!("field-options"), t!("hint-options")).optional(),
            text(Name::Secret, t!("field-secret"), t!("hint-secret-options")).optional(),
        ]),
        _ => {}
    }
    if [PROXMOX, AGENT].contains(&provider) {
        let hint = || if provider == AGENT { t!("hint-plug") } else { t!("hint-guest") };
        let nodes = app.feed.status.iter().flat_map(|status| &status.nodes);
        fields.extend(nodes.map(|node| text(Name::Guest, node.name.clone(), hint()).optional()));
    }
    let alone = app.feed.status.as_ref().is_some_and(fencing_setup::is_alone);
    if provider != WATCHDOG && !alone {
        fields.push(yes_or_no(Name::Second, t!("field-second"), t!("hint-second")));
    }
    fields
}

fn yes_or_no(name: Name, label: String, hint: String) -> Field {
    let choices = vec![Choice { value: None, label: t!("no") }, Choice::new("yes", t!("yes"))];
    Field::choice(name, label, hint, choices, None)
}

fn plan(tested: &TestedSettings) -> Vec<Sentence> {
    let result = |test: &FencingTest| {
        let (node, level) = (test.node.as_str(), test.level.as_str());
        let power = test.power.map(power).unwrap_or_default();
        (Tone::Good, t!("plan-setup-test", node = node, level = level, power = power))
    };
    let summary = tested.summary.iter().map(|line| (Tone::Plain, line.clone()));
    let last = (Tone::Warn, t!("plan-setup"));
    tested.results.iter().map(result).chain(summary).chain([last]).collect()
}

/// Whether the open form sets up fencing with Proxmox.
pub fn is_proxmox(app: &App) -> bool {
    let provider = app.wizards.open.as_ref().and_then(|wizard| wizard.value(Name::Provider));
    provider.as_deref() == Some(PROXMOX)
}

/// The provider as the command line names it: for an agent, its program.
fn provider(wizard: &Wizard) -> String {
    let provider = wizard.text(Name::Provider);
    if provider == AGENT { wizard.text(Name::Program) } else { provider }
}

/// The answers as options of `sfha stonith setup`.
fn task(wizard: &Wizard) -> SetupOptions {
    let guests = wizard.fields.iter().filter(|field| field.name == Name::Guest);
    SetupOptions {
        provider: Some(provider(wizard)),
        urls: wizard.value(Name::Url).into_iter().collect(),
        unfence_url: wizard.value(Name::UnfenceUrl),
        status_url: wizard.value(Name::StatusUrl),
        token_id: wizard.value(Name::TokenId),
        fingerprint: wizard.value(Name::Fingerprint),
        options: wizard.text(Name::Options).split_whitespace().map(str::to_owned).collect(),
        watchdog: wizard.value(Name::Second).is_some(),
        answer_is_proof: wizard.value(Name::Proof).is_some(),
        nodes: guests.filter_map(|field| Some(format!("{}={}", field.label, field.value()?))).collect(),
        ..SetupOptions::default()
    }
}

impl App {
    /// Shows the fields of the provider that is chosen now. Fields that stay keep their answers.
    fn show_provider_fields(&mut self) {
        let Some(wizard) = &self.wizards.open else { return };
        self.replace_fields(fields(self, &wizard.text(Name::Provider)));
    }

    /// Gives the open form other fields. Those that it had already keep their answers.
    pub(super) fn replace_fields(&mut self, mut fields: Vec<Field>) {
        let Some(wizard) = &self.wizards.open else { return };
        let same = |a: &Field, b: &Field| (a.name, &a.label) == (b.name, &b.label);
        if fields.len() == wizard.fields.len() && fields.iter().zip(&wizard.fields).all(|(a, b)| same(a, b)) {
            return;
        }
        for field in &mut fields {
            if let Some(old) = wizard.fields.iter().find(|old| same(old, field)) {
                (field.input, field.chosen) = (old.input.clone(), old.chosen);
            }
        }
        let Some(wizard) = &mut self.wizards.open else { return };
        wizard.fields = fields;
        wizard.complaining = false;
    }

    /// Has the daemon test the settings.
    fn test_fencing(&mut self) {
        let Some(wizard) = &self.wizards.open else { return };
        let secret = wizard.value(Name::Secret);
        let secret_path = fencing_setup::secret_path(&provider(wizard)).filter(|_| secret.is_some());
        let current =
            self.feed.fencing_settings.clone().map_or_else(FencingSettings::off, |current| *current);
        let stage = match fencing_setup::build(&task(wizard), current, secret.is_some()) {
            Err(problem) => Stage::Failed(problem),
            Ok(_) if self.feed.link != Link::Up => Stage::Failed(Problem::connection_lost()),
            Ok(settings) => {
                let summary = fencing_setup::plan(&settings, secret_path.as_deref().as_slice());
                let alone = self.feed.status.as_ref().is_some_and(fencing_setup::is_alone);
                let advice = fencing_setup::advice(&settings, alone);
                let secrets = secret_path.clone().zip(secret.map(Into::into)).into_iter().collect();
                let settings = serde_json::to_value(&settings).unwrap_or_default();
                let params = FencingSettingsParams { settings, secrets };
                let tag = self.send(call(method::STONITH_CHECK, &params), Purpose::TestFencing);
                if let Some(wizard) = &mut self.wizards.open {
                    let results = Vec::new();
                    wizard.tested =
                        Some(Box::new(TestedSettings { params, summary, results, secret_path, advice }));
                }
                Stage::Running { tag: Some(tag), since: self.now, steps: Vec::new() }
            }
        };
        if let Some(wizard) = &mut self.wizards.open {
            wizard.stage = stage;
        }
    }

    /// Handles the results of the test.
    pub(in crate::console::app) fn fencing_tested(&mut self, tag: u64, answer: Result<Value, ClientError>) {
        let Some(wizard) = self.wizards.iter_mut().find(|wizard| wizard.runs(tag)) else { return };
        let tested =
            match answer {
                Ok(value) => serde_json::from_value::<FencingTested>(value)
                    .unwrap_or_else(|_| FencingTested { schema: 0, by: String::new(), results: Vec::new() }),
                Err(error) => {
                    wizard.stage = Stage::Failed(error.into());
                    return;
                }
            };
        let field = wizard.fields.iter().position(|field| field.name == Name::Fingerprint);
        if let Some(at) = field
            && let Some((endpoint, fingerprint)) = fencing_setup::unknown_certificate(&tested)
        {
            // With a space in it, the fingerprint is wrapped instead of cut.
            let (one, other) = fingerprint.split_at_checked(fingerprint.len() / 2 + 1).unwrap_or_default();
            let field = &mut wizard.fields[at];
            field.hint =
                t!("hint-fingerprint-found", endpoint = endpoint, fingerprint = format!("{one} {other}"));
            field.input = Input::new(fingerprint);
            wizard.focus = at;
            wizard.stage = Stage::Form;
            return;
        }
        let failures = tested.results.iter().filter_map(|test| {
            let why = Problem::from(test.error.clone()?).message;
            Some(t!("setup-failed", node = test.node.as_str(), level = test.level.as_str(), why = why))
        });
        let failures: Vec<String> = failures.collect();
        if failures.is_empty() {
            if let Some(settings) = &mut wizard.tested {
                settings.results = tested.results;
            }
            wizard.stage = Stage::Review { typed: Input::default() };
        } else {
            let next = Some(t!("setup-mend"));
            wizard.stage = Stage::Failed(Problem::local("test-failed", 1, failures.join("\n"), next));
        }
    }
}
