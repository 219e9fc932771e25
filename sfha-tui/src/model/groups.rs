//! Groups the services that are tied to one VIP, as after `sfha protect`, so that many of them fit on a screen.

use std::collections::{BTreeMap, BTreeSet};

use sfha_proto::status::{ClusterStatus, ConstraintStatus};

use crate::text::t;
use crate::text::words::{self, Tone};

/// The smallest number of services that is shown as a group. Fewer are shown one by one.
pub const MIN_SERVICES: usize = 4;

pub struct Group<'a> {
    pub vip: &'a str,
    pub services: Vec<&'a str>,
    /// The indexes of the constraints that tie the services to the VIP.
    pub constraints: BTreeSet<usize>,
}

pub fn of(status: &ClusterStatus) -> Vec<Group<'_>> {
    let mut all = Vec::from_iter(status.vips.iter().map(|it| Group {
        vip: &it.name,
        services: Vec::new(),
        constraints: BTreeSet::new(),
    }));
    // The setting `with` appears in the status as a colocation, followed by an order.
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

/// Returns the rows of the list, by the index of their constraint. A group takes the index of its first constraint.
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
