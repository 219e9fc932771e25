//! Converts a `keepalived.conf` (keepalived.conf(5)) to sections of a `config.yml`.
//!
//! ```text
//!   text ──lines──▶ lines of this server ──blocks──▶ statements ──addresses, checks──▶ Shared ──▶ YAML
//! ```
//!
//! Every statement is either converted or listed with its reason. Addresses that keepalived moves together form a
//! group; a script that an instance tracks becomes a check of its first address.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ipnet::IpNet;
use serde::Serialize;
use sfha_core::config::resources::{Constraint, MAX_TRACKED};
use sfha_core::state::command::check_name;

use crate::edit::edit;
use crate::shared::Shared;
use crate::{new_file, values};

mod addresses;
mod blocks;
mod checks;
mod lines;
mod losses;
mod patterns;

use blocks::Statement;
pub use losses::{Cost, LeftOut, Reason};

/// The server that a file is from.
#[derive(Clone, Copy)]
pub struct Server<'a> {
    /// Its name as a node.
    pub node: &'a str,
    /// Its name in `@host` lines.
    pub config_id: &'a str,
    /// Absolute path of the file.
    pub path: &'a str,
    /// The user that runs scripts unless the file names one.
    pub script_user: &'a str,
    /// The addresses of its interfaces.
    pub addresses: &'a [(String, IpNet)],
    /// The absolute path of a program, if it is installed.
    pub find: &'a dyn Fn(&str) -> Option<String>,
    /// The names in a folder.
    pub list: &'a dyn Fn(&str) -> Vec<String>,
    /// The text of a file.
    pub read: &'a dyn Fn(&str) -> Option<String>,
}

impl<'a> Server<'a> {
    /// A server without other files, on which programs are found by their absolute path only.
    #[must_use]
    pub fn named(name: &'a str) -> Self {
        Self {
            node: name,
            config_id: name,
            path: "/etc/keepalived/keepalived.conf",
            script_user: "root",
            addresses: &[],
            find: &|program| program.starts_with('/').then(|| program.to_owned()),
            list: &|_| Vec::new(),
            read: &|_| None,
        }
    }
}

/// Result of the conversion.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Imported {
    /// Sections for `config.yml`; empty if nothing was converted.
    pub yaml: String,
    pub vips: usize,
    pub checks: usize,
    /// By file, in the order of the text.
    pub left_out: Vec<LeftOut>,
}

/// The file, what it includes and expands to, or the result is too large.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TooLarge;

/// Converts a `keepalived.conf`.
///
/// # Errors
/// [`TooLarge`].
pub fn import(text: &str, server: &Server<'_>) -> Result<Imported, TooLarge> {
    let mut left_out = Vec::new();
    let lines = lines::expand(text, server, &mut left_out)?;
    let all = blocks::statements(&lines, &mut left_out);
    let mut reader = Reader {
        server: *server,
        left_out,
        shared: Shared::default(),
        scripts: BTreeMap::new(),
        instances: BTreeMap::new(),
        servers: BTreeSet::new(),
    };
    // A block can refer to one that is defined below it.
    let mut sorted: Vec<&Statement> = all.iter().collect();
    sorted.sort_by_key(|statement| match statement.keyword() {
        "global_defs" => 0,
        "vrrp_instance" => 2,
        "vrrp_sync_group" => 3,
        _ => 1,
    });
    sorted.into_iter().for_each(|statement| reader.top(statement));
    reader.finish()
}

struct Instance<'a> {
    statement: &'a Statement,
    vips: Vec<String>,
    is_in_group: bool,
}

struct Reader<'a> {
    server: Server<'a>,
    shared: Shared,
    left_out: Vec<LeftOut>,
    /// By name and keyword: a script and a process can have the same name.
    scripts: BTreeMap<(&'a str, &'a str), checks::Script<'a>>,
    instances: BTreeMap<&'a str, Instance<'a>>,
    /// The addresses of this server and its peers that the file names.
    servers: BTreeSet<IpAddr>,
}

impl<'a> Reader<'a> {
    fn leave_out(&mut self, statement: &Statement, reason: Reason) {
        self.left_out.push(statement.loss(reason));
    }

    /// Reports each line of a block.
    fn leave_out_all(&mut self, block: &Statement, reason: Reason) {
        for line in self.entries(block) {
            self.left_out
                .push(line.place.loss(&format!("{} {}", block.keyword(), line.words.join(" ")), reason));
        }
    }

    /// The lines of a block that has no name. Words outside its braces would otherwise be lost silently.
    fn entries<'s>(&mut self, block: &'s Statement) -> &'s [Statement] {
        if block.words.len() > 1 {
            self.leave_out(block, Reason::Invalid);
        }
        &block.body
    }

    fn top(&mut self, statement: &'a Statement) {
        match statement.keyword() {
            "global_defs" => {
                for part in &statement.body {
                    match part.keyword() {
                        "script_user" => self.server.script_user = self.user(part),
                        keyword => self.leave_out(part, losses::reason(losses::GLOBAL, keyword)),
                    }
                }
            }
            "vrrp_script" | "vrrp_track_process" => self.define(statement),
            "vrrp_instance" => self.instance(statement),
            "vrrp_sync_group" => self.group(statement),
            "static_ipaddress" | "static_routes" | "static_rules" => {
                self.leave_out_all(statement, Reason::Static)
            }
            keyword => self.leave_out(statement, losses::reason(losses::TOP, keyword)),
        }
    }

    fn instance(&mut self, statement: &'a Statement) {
        let vips = self.vips(statement);
        let has = |keyword, value| statement.part(keyword).is_some_and(|part| part.argument() == value);
        // Such a server takes its addresses back when it returns, even with `nopreempt`.
        let is_main = has("state", "MASTER") || has("priority", "255");
        let prefers = is_main && check_name("node", self.server.node).is_ok();
        let returns = is_main || statement.part("nopreempt").is_none();
        for part in &statement.body {
            if ["unicast_src_ip", "mcast_src_ip", "unicast_peer"].contains(&part.keyword()) {
                let words = part.body.iter().map(Statement::keyword).chain([part.argument()]);
                self.servers.extend(words.filter_map(values::ip));
            }
            match part.keyword() {
                "interface" | "virtual_ipaddress" | "virtual_ipaddress_excluded" => {}
                "state" | "priority" if prefers => {}
                "priority" if returns => self.leave_out(part, Reason::Priority),
                "nopreempt" => {
                    self.leave_out(part, if prefers { Reason::Preferred } else { Reason::Failback })
                }
                "virtual_routes" => self.entries(part).iter().for_each(|route| self.route(route, &vips)),
                "virtual_rules" => self.leave_out_all(part, Reason::Routes),
                _ => self.common_part(part),
            }
        }
        // The others are in a group with it.
        if prefers && let Some(vip) = vips.first().and_then(|first| self.shared.vips.get_mut(first)) {
            vip.prefer.push(self.server.node.to_owned());
        }
        self.track(statement, &vips);
        if self.instances.contains_key(statement.argument()) {
            self.keep_together(vips);
        } else {
            self.instances.insert(statement.argument(), Instance { statement, vips, is_in_group: false });
        }
    }

    /// A directive that instances and groups can have.
    fn common_part(&mut self, part: &Statement) {
        match part.keyword() {
            "track_interface" | "track_script" | "track_process" => {}
            "track_file" | "track_bfd" => self.leave_out_all(part, Reason::Tracking),
            keyword => self.leave_out(part, losses::reason(losses::INSTANCE, keyword)),
        }
    }

    fn group(&mut self, statement: &'a Statement) {
        let mut lines = Vec::new();
        for part in &statement.body {
            if part.keyword() == "group" {
                lines.extend(self.entries(part));
            } else if self.instances.contains_key(part.keyword()) {
                self.leave_out(part, Reason::Grouped);
                lines.push(part);
            } else {
                self.common_part(part);
            }
        }
        let (mut vips, mut trackers) = (Vec::new(), vec![statement]);
        for (line, name) in lines.into_iter().flat_map(|line| line.words.iter().map(move |name| (line, name)))
        {
            match self.instances.get_mut(name.as_str()) {
                None => self.left_out.push(line.place.loss(name, Reason::UnknownInstance)),
                Some(instance) if instance.is_in_group => {
                    self.left_out.push(line.place.loss(name, Reason::Duplicate))
                }
                Some(instance) => {
                    instance.is_in_group = true;
                    // An instance without addresses still takes its group down.
                    trackers.extend(instance.vips.is_empty().then_some(instance.statement));
                    vips.append(&mut instance.vips);
                }
            }
        }
        trackers.into_iter().for_each(|tracker| self.track(tracker, &vips));
        self.keep_together(vips);
    }

    fn keep_together(&mut self, resources: Vec<String>) {
        if resources.len() > 1 {
            self.shared.constraints.insert(Constraint::Group { resources, ordered: false });
        }
    }

    /// Makes VIPs depend on all that an instance or a group tracks.
    fn track(&mut self, statement: &'a Statement, vips: &[String]) {
        if let Some(own) =
            statement.part("interface").filter(|_| statement.part("dont_track_primary").is_none())
        {
            self.track_interface(own, own.argument(), vips);
        }
        for part in &statement.body {
            let definition = match part.keyword() {
                "track_interface" => None,
                "track_script" => Some("vrrp_script"),
                "track_process" => Some("vrrp_track_process"),
                _ => continue,
            };
            for line in self.entries(part) {
                if !["", "weight"].contains(&line.argument()) {
                    self.left_out.push(line.place.loss(line.argument(), Reason::Unknown));
                }
                if let Some(definition) = definition {
                    self.track_script(line, definition, vips.first());
                } else if self.weight(line, None).is_some() {
                    self.track_interface(line, line.keyword(), vips);
                }
            }
        }
    }

    /// A VIP's own interface always counts.
    fn track_interface(&mut self, statement: &Statement, name: &str, vips: &[String]) {
        let Some(interface) = self.interface(statement, name) else { return };
        for name in vips {
            let Some(vip) = self.shared.vips.get_mut(name) else { continue };
            if vip.interface.as_ref() == Some(&interface) || vip.track.contains(&interface) {
                continue;
            }
            if vip.track.len() == MAX_TRACKED {
                return self.leave_out(statement, Reason::TooMany);
            }
            vip.track.push(interface.clone());
        }
    }

    fn interface(&mut self, statement: &Statement, name: &str) -> Option<String> {
        let interface = values::interface(name).filter(|name| !values::has_leftovers(name));
        if interface.is_none() {
            self.leave_out(statement, Reason::Invalid);
        }
        interface
    }

    /// A name like this one that sfha accepts and that is not taken. The own check of a VIP has the VIP's name.
    fn free_name(&self, name: &str) -> String {
        let plain = |c: char| if c.is_ascii_alphanumeric() || "-_.".contains(c) { c } else { '-' };
        let mut stem: String = name.chars().map(plain).take(50).collect();
        if stem.is_empty() {
            stem.push_str("vip");
        } else if check_name("name", &stem).is_err() {
            stem.insert(0, 'k');
        }
        let mut names = [stem.clone()].into_iter().chain((2..).map(|number| format!("{stem}-{number}")));
        let is_free =
            |name: &String| !self.shared.vips.contains_key(name) && !self.shared.checks.contains_key(name);
        names.find(is_free).unwrap_or_default()
    }

    fn finish(mut self) -> Result<Imported, TooLarge> {
        for instance in std::mem::take(&mut self.instances).into_values() {
            self.keep_together(instance.vips);
        }
        let is_own = |(_, own): &&(String, IpNet)| {
            !own.addr().is_loopback() && self.shared.vips.values().all(|vip| vip.address.addr() != own.addr())
        };
        let own: Vec<_> = self.server.addresses.iter().filter(is_own).collect();
        self.servers.extend(own.iter().map(|(_, address)| address.addr()));
        self.drop_needless_interfaces(&own);
        self.add_checks();
        self.left_out.sort();
        self.left_out.dedup();
        let head = new_file("cluster", "node", false);
        // All values were checked, so only the size can be refused.
        let whole = edit(&head, &Shared::default().changes_to(&self.shared)).map_err(|_| TooLarge)?;
        let yaml = whole[head.len()..].trim_start().to_owned();
        Ok(Imported {
            yaml,
            vips: self.shared.vips.len(),
            checks: self.count_checks(),
            left_out: self.left_out,
        })
    }
}

#[cfg(test)]
mod tests;
