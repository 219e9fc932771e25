//! Many services that go with one VIP, as after `sfha protect`. They are shown as one group, to fit on a screen.

use std::collections::{BTreeMap, BTreeSet};

use sfha_proto::status::{ClusterStatus, ConstraintStatus};

use crate::text::t;
use crate::text::words::{self, Tone};

/// Fewer services are shown one by one.
pub const MIN_SERVICES: usize = 4;

pub struct Group<'a> {
    pub vip: &'a str,
    pub services: Vec<&'a str>,
    /// The numbers of the constraints that tie them to the VIP.
    pub constraints: BTreeSet<usize>,
}

pub fn of(status: &ClusterStatus) -> Vec<Group<'_>> {
    let mut all = Vec::from_iter(status.vips.iter().map(|it| Group {
        vip: &it.name,
        services: Vec::new(),
        constraints: BTreeSet::new(),
    }));
    // `with` gives a colocation, followed by an order.
    for (number, pair) in status.constraints.windows(2).enumerate() {
        if let [ConstraintStatus::Colocation { resource, with }, ConstraintStatus::Order { first, then }] =
            pair
            && (resource, with) == (then, first)
            && let Some(group) = all.iter_mut().find(|it| it.vip == with)
        {
            group.services.push(resource);
            group.constraints.extend([number, number + 1]);
        }
    }
    all.retain(|it| it.services.len() >= MIN_SERVICES);
    all
}

/// A constraint or a group in the console's list.
pub struct Row<'a> {
    pub name: &'a str,
    pub rule: String,
    pub tone: Tone,
    pub state: String,
}

/// By the number of the constraint. A group has the number of its first one.
pub fn rows(status: &ClusterStatus) -> BTreeMap<usize, Row<'_>> {
    let rows = status.constraints.iter().enumerate().filter_map(|(number, constraint)| {
        let ((name, rule), (tone, state)) = (words::constraint(constraint)?, words::kept(status, constraint));
        Some((number, Row { name, rule, tone, state }))
    });
    let mut rows = BTreeMap::from_iter(rows);
    for group in of(status) {
        let worst = group.constraints.iter().filter_map(|it| rows.remove(it)).max_by_key(|it| it.tone);
        let row = worst.map(|it| Row {
            name: group.vip,
            rule: t!("constraint-group", names = group.services.join(", ")),
            ..it
        });
        rows.extend(group.constraints.first().copied().zip(row));
    }
    rows
}
