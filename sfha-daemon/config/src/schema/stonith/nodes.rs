//! `stonith.nodes:`

use std::collections::BTreeMap;
use std::sync::LazyLock;

use sfha_core::config::fencing_settings::{GuestType, Level, Target};
use sfha_proto::config::FindingCode;

use super::levels;
use crate::reader::{Fields, Reader};
use crate::reference::{Kind, Need};
use crate::render::Written;
use crate::schema::common::read_texts;
use crate::secret_names::is_kept_apart;
use crate::stonith::RESERVED;
use crate::table::value::{choice, number, texts_by_name};
use crate::table::{Key, Table};

/// Maximum id of a guest in Proxmox VE.
const MAX_VMID: u64 = 999_999_999;

const GUESTS: &[(&str, GuestType)] = &[("lxc", GuestType::Lxc), ("qemu", GuestType::Qemu)];

type Row = Key<Target>;

/// [`read`] reads `levels` and `agents`, which depend on the rest of `stonith`.
pub static KEYS: LazyLock<Table<Target>> = LazyLock::new(|| {
    let keys = [
        Row::field("type", choice(GUESTS).optional(), |it| &mut it.guest).default("lxc"),
        Row::field("vmid", number(1..=MAX_VMID).optional(), |it| &mut it.vmid)
            .needed(Need::With(&["provider: proxmox"]))
            .reads(|it, fields, _| {
                if fields.get("type").is_none() && it.vmid.is_some() {
                    it.guest = Some(GuestType::Lxc);
                }
            }),
        Row::custom("levels", Kind::List).default("[]").writes(|it| levels::write(&it.levels).non_empty()),
        Row::custom("plug", Kind::Text).reads(plug).writes(|it| it.parameters.get("plug").map(Written::text)),
        Row::field("options", texts_by_name(options), |it| &mut it.parameters).read_first().writes(|it| {
            Written::by_name(it.parameters.iter().filter(|(name, _)| *name != "plug")).non_empty()
        }),
        Row::custom("agents", Kind::SectionsByName(Vec::new())).writes(|it| {
            let agents = it.agents.iter().map(|(agent, options)| (agent.clone(), Written::by_name(options)));
            Written::Named(agents.collect()).non_empty()
        }),
    ];
    Table::new(Target::default(), keys)
});

/// `names`: those that levels can have. `common`: the levels of nodes without their own.
pub fn read(fields: &Fields<'_>, names: &[String], common: &[Level], reader: &mut Reader<'_>) -> Target {
    let mut target = Target { levels: levels::listed(fields, names, reader), ..KEYS.blank() };
    KEYS.read_into(&mut target, fields, reader);
    let tried = if target.levels.is_empty() { common } else { &target.levels };
    if levels::contain(tried, &Level::Proxmox) && fields.get("vmid").is_none() {
        reader.missing(fields, "vmid");
    }
    Target { agents: agents(fields, names, reader), ..target }
}

fn plug(target: &mut Target, fields: &Fields<'_>, reader: &mut Reader<'_>) {
    if let Some(plug) = reader.text(fields, "plug")
        && target.parameters.insert("plug".to_owned(), plug.to_owned()).is_some()
    {
        reader
            .findings
            .error(FindingCode::ConflictingKeys, &fields.path_of("plug"), fields.place("plug"))
            .with("name", "options.plug")
            .with("other", "plug");
    }
}

/// Reads a node's parameters for single agents.
fn agents(
    fields: &Fields<'_>,
    levels: &[String],
    reader: &mut Reader<'_>,
) -> BTreeMap<String, BTreeMap<String, String>> {
    let Some(node) = fields.get("agents") else { return BTreeMap::new() };
    let names: Vec<&str> =
        levels.iter().map(String::as_str).filter(|name| !RESERVED.contains(name)).collect();
    let Some(inner) = reader.fields(node, &fields.path_of("agents"), &names) else { return BTreeMap::new() };
    let named = names.into_iter().filter(|name| inner.get(name).is_some());
    named.map(|name| (name.to_owned(), options(&inner, name, reader))).collect()
}

/// Reads parameters of a node.
fn options(fields: &Fields<'_>, name: &str, reader: &mut Reader<'_>) -> BTreeMap<String, String> {
    let mut parameters = read_texts(fields, name, reader);
    if parameters.keys().any(|name| is_kept_apart(name)) {
        // The section is shared with all nodes, and this secret would be too.
        let (key, at) = (fields.path_of(name), fields.place(name));
        reader.findings.error(FindingCode::SharedSecret, &key, at).with("name", name);
        parameters.retain(|name, _| !is_kept_apart(name));
    }
    parameters
}
