//! Remedies are shared with the command line, so they end in a command. The console adds the wizard that does the same.

use super::{App, Kind};
use crate::text::t;

/// The words of a command, in their order. The first match counts.
const COMMANDS: [(&str, Kind); 25] = [
    ("alert test", Kind::AlertTest),
    ("drill", Kind::Drill),
    ("failover --accept-loss", Kind::AcceptLoss),
    ("failover", Kind::Failover),
    ("firewall", Kind::Firewall),
    ("mesh revoke", Kind::Revoke),
    ("mesh set-mtu", Kind::Mtu),
    ("mesh token", Kind::Token),
    ("node remove", Kind::Remove),
    ("node set --witness", Kind::Witness),
    ("node set", Kind::Site),
    ("profile", Kind::Profile),
    ("qdevice setup", Kind::DeviceSet),
    ("rotate-secrets", Kind::Secrets),
    ("service cleanup", Kind::ServiceCleanup),
    ("service rebuild", Kind::Rebuild),
    ("service remove", Kind::ServiceRemove),
    ("service restart --all-copies", Kind::RestartCopies),
    ("service set", Kind::ServiceSet),
    ("service start", Kind::ServiceStart),
    ("stonith confirm", Kind::Confirm),
    ("stonith setup", Kind::Setup),
    ("vip remove", Kind::VipRemove),
    ("volume forget", Kind::VolumeForget),
    ("volume grow", Kind::VolumeGrow),
];

impl App {
    /// Only names a wizard that this operator is offered now.
    pub fn with_wizards(&self, text: &str) -> String {
        let is_offered =
            |kind: &Kind| self.offers(*kind) && self.wizards.open.as_ref().is_none_or(|it| it.kind != *kind);
        let line = |line: &str| match wizard_of(line).filter(is_offered) {
            Some(kind) => t!("remedy-wizard", remedy = line, title = kind.title(self)),
            None => line.to_owned(),
        };
        Vec::from_iter(text.lines().map(line)).join("\n")
    }
}

/// A command that ends its line has no full stop.
fn wizard_of(line: &str) -> Option<Kind> {
    let (_, command) = line.rsplit_once(": sfha ").filter(|_| !line.ends_with('.'))?;
    let is_it = |wanted: &str| {
        let mut words = command.split(' ');
        command.starts_with(wanted.split(' ').next().unwrap_or_default())
            && wanted.split(' ').all(|wanted| words.any(|it| it == wanted))
    };
    COMMANDS.into_iter().find(|(wanted, _)| is_it(wanted)).map(|(_, kind)| kind)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_command_at_the_end_of_a_remedy_has_a_wizard() {
        for (line, kind) in [
            (t!("copy-accept-loss", name = "db"), Some(Kind::AcceptLoss)),
            (t!("copy-replace", name = "db", node = "b"), Some(Kind::Rebuild)),
            (t!("service-cleanup", name = "failover"), Some(Kind::ServiceCleanup)),
            (t!("no-peers"), Some(Kind::Token)),
            ("To list them: sfha mesh tokens".to_owned(), None),
            ("Run: sfha node remove a, then join again.".to_owned(), None),
        ] {
            assert_eq!(wizard_of(&line), kind, "{line}");
        }
    }
}
