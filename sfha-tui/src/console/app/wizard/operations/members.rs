//! Which nodes belong to the cluster, where they are, and how soon one counts as lost.

use sfha_proto::mesh::TokenListed;
use sfha_proto::message::{SiteParams, WitnessParams};

use super::*;
use crate::jobs::leave;
use crate::model::values;
use crate::text::words;

pub static REVOKE: Operation =
    Operation {
        title: |_| t!("wizard-revoke"),
        about: |_| t!("about-revoke"),
        closes_when_done: true,
        loads: Some(Load::Tokens),
        fields: |app, _| {
            let choice = |token: &TokenListed| {
                let (ip, expires) = (
                    token.ip.as_deref().unwrap_or("no-value"),
                    format::deadline(&token.expires, app.now, &app.zone),
                );
                Choice::new(&token.id, t!("token-line", id = token.id.as_str(), ip = ip, expires = expires))
            };
            let choices = Vec::from_iter(app.wizards.loaded.open_tokens.iter().map(choice));
            Vec::from_iter((!choices.is_empty()).then(|| {
                Field::choice(Name::Target, t!("field-token"), t!("hint-list"), choices, None).listed()
            }))
        },
        plan: |_, wizard| vec![(Tone::Plain, t!("plan-revoke", id = wizard.text(Name::Target)))],
        request: |_, wizard| call(method::MESH_REVOKE, NameParams { name: wizard.text(Name::Target) }),
        outcome: |wizard, _| vec![t!("done-revoked", id = wizard.text(Name::Target))],
        ..Operation::DEFAULT
    };

pub static SITE: Operation = Operation {
    title: |_| t!("wizard-site"),
    about: |_| t!("about-site"),
    closes_when_done: true,
    target: |_, selected| Ok(selected.and_then(Item::node).map(str::to_owned)),
    fields: |app, target| {
        let mut fields = node_field(app, target, |_, _| true);
        let mut nodes = app.feed.status.iter().flat_map(|status| &status.nodes);
        let site = nodes
            .find(|node| Some(&node.name) == fields[0].value().as_ref())
            .and_then(|node| node.site.as_deref());
        fields.push(
            Field::text(Name::Site, t!("field-site"), t!("hint-site"))
                .filled(site.unwrap_or_default())
                .optional(),
        );
        fields
    },
    edited: App::ask_again,
    plan: |_, wizard| vec![(Tone::Plain, site(wizard))],
    request: |_, wizard| {
        call(
            method::NODE_SET_SITE,
            SiteParams {
                node: wizard.text(Name::Target),
                site: wizard.value(Name::Site).and_then(|it| values::site(&it).ok()),
            },
        )
    },
    outcome: |wizard, _| vec![site(wizard)],
    ..Operation::DEFAULT
};

pub static WITNESS: Operation = Operation {
    title: |_| t!("wizard-witness"),
    about: |_| t!("about-witness"),
    closes_when_done: true,
    target: SITE.target,
    fields: |app, target| {
        let mut fields = node_field(app, target, |_, _| true);
        let mut nodes = app.feed.status.iter().flat_map(|status| &status.nodes);
        fields.push(role_field(!nodes.any(|it| it.witness && Some(&it.name) == fields[0].value().as_ref())));
        fields
    },
    edited: App::ask_again,
    plan: |_, wizard| vec![(Tone::Plain, role(wizard))],
    request: |_, wizard| {
        let (node, witness) = (wizard.text(Name::Target), wizard.value(Name::Switch).is_some());
        call(method::NODE_SET_WITNESS, WitnessParams { node, witness })
    },
    outcome: |wizard, _| vec![role(wizard)],
    ..Operation::DEFAULT
};

pub static PROFILE: Operation = Operation {
    title: |_| t!("wizard-profile"),
    about: |_| t!("about-profile"),
    closes_when_done: true,
    fields: |app, _| {
        let now =
            app.feed.status.as_ref().and_then(|status| Some(status.detection.as_ref()?.profile.as_str()));
        let choices = init::profiles().into_iter().filter(|choice| choice.value.is_some()).collect();
        vec![Field::choice(Name::Profile, t!("field-profile"), t!("hint-list"), choices, now).listed()]
    },
    plan: |app, wizard| {
        let distance = app
            .feed
            .status
            .iter()
            .flat_map(|status| &status.latency)
            .map(|it| words::latency::joined(&it.longest));
        distance.chain([(Tone::Plain, t!("done-profile", name = wizard.text(Name::Profile)))]).collect()
    },
    request: |_, wizard| call(method::PROFILE, NameParams { name: wizard.text(Name::Profile) }),
    outcome: |wizard, _| vec![t!("done-profile", name = wizard.text(Name::Profile))],
    ..Operation::DEFAULT
};

pub static SECRETS: Operation = Operation {
    title: |_| t!("wizard-secrets"),
    about: |_| t!("about-secrets"),
    plan: |_, _| vec![(Tone::Plain, t!("plan-secrets"))],
    job: Some(|_, _| Job::RenewSecrets),
    ..Operation::DEFAULT
};

pub static LEAVE: Operation = Operation {
    title: |_| t!("wizard-leave"),
    about: |_| t!("about-leave"),
    destroys: true,
    fields: |app, _| node_field(app, None, |status, node| node.name == status.node),
    plan: |app, _| {
        let mut plan = vec![(Tone::Bad, t!("ask-leave")), (Tone::Plain, t!("plan-leave-moves"))];
        plan.extend(app.feed.status.iter().flat_map(leave::warnings));
        plan
    },
    job: Some(|_, _| Job::Leave),
    ..Operation::DEFAULT
};

fn site(wizard: &Wizard) -> String {
    match wizard.value(Name::Site) {
        Some(site) => t!("done-site", node = wizard.text(Name::Target), site = site),
        None => t!("done-no-site", node = wizard.text(Name::Target)),
    }
}

pub fn role_field(is_witness: bool) -> Field {
    switch(
        Name::Switch,
        t!("field-role"),
        t!("about-witness"),
        [t!("role-witness"), t!("role-server")],
        is_witness,
    )
}

fn role(wizard: &Wizard) -> String {
    words::witness(&wizard.text(Name::Target), wizard.value(Name::Switch).is_some())
}
