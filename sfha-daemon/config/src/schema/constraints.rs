//! `constraints:`

use std::sync::LazyLock;

use sfha_core::config::resources::Constraint;
use sfha_proto::config::FindingCode;

use super::common::{not_for, read_resources};
use crate::places::Placed;
use crate::reader::{Fields, Reader};
use crate::reference::{Kind, Need};
use crate::render::Written;
use crate::shared::Shared;
use crate::table::{Key, Table};
use crate::yaml::Mark;

type Row = Key<Option<Constraint>>;

/// Each key belongs to one kind of constraint, so [`constraint`] reads them all.
pub static KEYS: LazyLock<Table<Option<Constraint>>> = LazyLock::new(|| {
    let (colocation, order) = (Need::With(&["type: colocation"]), Need::With(&["type: order"]));
    let keys = [
        Row::custom("group", Kind::List).writes(|it| match it.as_ref()? {
            Constraint::Group { resources, .. } => Some(Written::texts(resources)),
            _ => None,
        }),
        Row::custom("ordered", Kind::Bool).default("true").writes(|it| {
            matches!(it, Some(Constraint::Group { ordered: false, .. })).then(|| Written::bare(&false))
        }),
        Row::custom("apart", Kind::List).writes(|it| match it.as_ref()? {
            Constraint::Apart { resources, .. } => Some(Written::texts(resources)),
            _ => None,
        }),
        Row::custom("strict", Kind::Bool).default("true").writes(|it| {
            matches!(it, Some(Constraint::Apart { strict: false, .. })).then(|| Written::bare(&false))
        }),
        Row::custom("type", Kind::Words(vec!["colocation", "order"]))
            .needed(Need::Without(&["group", "apart"]))
            .writes(|it| match it.as_ref()? {
                Constraint::Colocation { .. } => Some(Written::text("colocation")),
                Constraint::Order { .. } => Some(Written::text("order")),
                Constraint::Group { .. } | Constraint::Apart { .. } => None,
            }),
        Row::custom("resource", Kind::Text).needed(colocation).writes(|it| match it.as_ref()? {
            Constraint::Colocation { resource, .. } => Some(Written::text(resource)),
            _ => None,
        }),
        Row::custom("with", Kind::Text).needed(colocation).writes(|it| match it.as_ref()? {
            Constraint::Colocation { with, .. } => Some(Written::text(with)),
            _ => None,
        }),
        Row::custom("first", Kind::Text).needed(order).writes(|it| match it.as_ref()? {
            Constraint::Order { first, .. } => Some(Written::text(first)),
            _ => None,
        }),
        Row::custom("then", Kind::Text).needed(order).writes(|it| match it.as_ref()? {
            Constraint::Order { then, .. } => Some(Written::text(then)),
            _ => None,
        }),
    ];
    Table::new(None, keys)
});

pub fn read(fields: &Fields<'_>, shared: &mut Shared, reader: &mut Reader<'_>) {
    if let Some((constraint, names)) = constraint(fields, reader) {
        let (key, at) = ("constraints".to_owned(), fields.at);
        shared.constraints.insert(constraint.clone());
        reader.places.constraints.push(Placed { constraint, key, at, names });
    }
}

/// Reads a constraint and the positions of its names.
fn constraint(fields: &Fields<'_>, reader: &mut Reader<'_>) -> Option<(Constraint, Vec<Mark>)> {
    let Some(kind) = reader.one_of(fields, &["group", "apart", "type"]) else {
        reader.missing(fields, "type");
        return None;
    };
    let (kind, wanted): (&str, &[&str]) = match kind {
        "type" => {
            let colocation: (&str, &[&str]) = ("colocation", &["resource", "with"]);
            let order: (&str, &[&str]) = ("order", &["first", "then"]);
            reader.choice(fields, "type", &[("colocation", colocation), ("order", order)])?
        }
        "group" => (kind, &["ordered"]),
        _ => (kind, &["strict"]),
    };
    let mut foreign = vec!["resource", "with", "first", "then", "ordered", "strict"];
    foreign.retain(|key| !wanted.contains(key));
    not_for(kind, &foreign, fields, reader);
    if ["group", "apart"].contains(&kind) {
        let (resources, places): (Vec<String>, Vec<Mark>) =
            read_resources(fields, kind, reader).into_iter().unzip();
        if resources.len() < 2 {
            reader.findings.error(FindingCode::TooFew, &fields.path_of(kind), fields.place(kind));
            return None;
        }
        let mut flag = |key| reader.boolean(fields, key).unwrap_or(true);
        let constraint = match kind {
            "group" => Constraint::Group { resources, ordered: flag("ordered") },
            _ => Constraint::Apart { resources, strict: flag("strict") },
        };
        return Some((constraint, places));
    }
    let names: Vec<Option<String>> =
        wanted.iter().map(|key| reader.required(fields, key).map(str::to_owned)).collect();
    let mut names = names.into_iter();
    let (one, two) = (names.next()??, names.next()??);
    let constraint = match kind {
        "colocation" => Constraint::Colocation { resource: one, with: two },
        _ => Constraint::Order { first: one, then: two },
    };
    Some((constraint, wanted.iter().map(|key| fields.place(key)).collect()))
}
