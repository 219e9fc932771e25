//! `constraints:`.

use std::collections::BTreeMap;

use sfha_core::config::resources::Constraint;
use sfha_proto::config::FindingCode;

use crate::reader::{Fields, Reader};
use crate::schema::{Decoded, Placed, not_for};
use crate::yaml::Mark;

/// Reads an item of `constraints:`.
pub fn decode(fields: &Fields<'_>, reader: &mut Reader<'_>, decoded: &mut Decoded) {
    if let Some((constraint, names)) = constraint(fields, reader) {
        let (key, at) = ("constraints".to_owned(), fields.at);
        decoded.config.shared.constraints.insert(constraint.clone());
        decoded.places.constraints.push(Placed { constraint, key, at, names });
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
            resources(fields, kind, reader).into_iter().unzip();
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

/// Reads names of VIPs and services: one, or a list without duplicates.
pub fn resources(fields: &Fields<'_>, key: &str, reader: &mut Reader<'_>) -> Vec<(String, Mark)> {
    let mut names: Vec<(String, Mark)> = Vec::new();
    let mut seen = BTreeMap::new();
    for (name, at) in reader.one_or_more(fields, key) {
        match seen.insert(name, at) {
            None => names.push((name.to_owned(), at)),
            Some(first) => {
                let first = first.line;
                reader
                    .findings
                    .error(FindingCode::DuplicateName, &fields.path_of(key), at)
                    .with("name", name)
                    .with("first", first);
            }
        }
    }
    names
}
