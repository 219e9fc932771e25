//! `vrrp_script` and `vrrp_track_process`.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use sfha_core::config::resources::{HealthCheck, MAX_CHECKS, Probe};

use super::blocks::arguments;
use super::{Reader, Reason, Statement};
use crate::references::named_addresses;
use crate::values;

/// keepalived's default interval, in milliseconds.
const INTERVAL_MS: u64 = 1000;

/// The kernel cuts the name of a process after this many bytes.
const MAX_PROCESS_NAME: usize = 15;

/// A script or process, which an instance may or may not track.
pub struct Script<'a> {
    statement: &'a Statement,
    weight: Option<&'a Statement>,
    /// `None` if it cannot be converted.
    check: Option<HealthCheck>,
    /// The first VIP of each instance and group that tracks it.
    vips: BTreeSet<String>,
}

impl<'a> Reader<'a> {
    pub(super) fn define(&mut self, statement: &'a Statement) {
        let key = (statement.argument(), statement.keyword());
        if statement.argument().is_empty() {
            return self.leave_out(statement, Reason::Invalid);
        }
        if self.scripts.contains_key(&key) {
            return self.leave_out(statement, Reason::Duplicate);
        }
        let check = if statement.keyword() == "vrrp_script" {
            self.script(statement)
        } else {
            self.process(statement)
        };
        let check = check.map_err(|reason| self.leave_out(statement, reason)).ok();
        self.scripts.insert(
            key,
            Script { statement, weight: statement.part("weight"), check, vips: BTreeSet::new() },
        );
    }

    fn script(&mut self, statement: &'a Statement) -> Result<HealthCheck, Reason> {
        let mut check = every_second(self.probe(statement)?);
        let mut timeout = None;
        for part in &statement.body {
            let count = part.argument().parse().ok().filter(|count| (1..=1000).contains(count));
            match (part.keyword(), millis(part.argument()), count) {
                ("script" | "weight" | "user", ..) => {}
                ("interval", Some(ms), _) => check.interval_ms = ms,
                ("timeout", Some(ms), _) => timeout = Some(ms),
                ("fall", _, Some(count)) => check.fall = count,
                ("rise", _, Some(count)) => check.rise = count,
                ("interval" | "timeout" | "fall" | "rise", ..) => self.leave_out(part, Reason::Invalid),
                ("init_fail", ..) => self.leave_out(part, Reason::Unsupported),
                _ => self.leave_out(part, Reason::Unknown),
            }
        }
        // keepalived's default timeout is the interval.
        check.timeout_ms = timeout.unwrap_or(check.interval_ms);
        Ok(check)
    }

    /// Losses are reported with the name of the script: its arguments can be secret.
    fn probe(&mut self, statement: &'a Statement) -> Result<Probe, Reason> {
        let text = statement.part("script").ok_or(Reason::Invalid)?.argument();
        if let Some(target) = tcp_target(text) {
            return Ok(Probe::Tcp { target: target.to_string() });
        }
        let mut command = arguments(text);
        let user = statement.part("user").map_or(self.server.script_user, |part| self.user(part));
        if command.is_empty() || command.iter().any(|word| word.contains('\0')) || !values::is_account(user) {
            return Err(Reason::Invalid);
        }
        // After `-c`, variables are those of a shell.
        if command.iter().take_while(|word| *word != "-c").any(|word| word.contains("${")) {
            return Err(Reason::Variable);
        }
        if command[0].rsplit('/').next() == Some("sudo") {
            return Err(Reason::Sudo);
        }
        match (self.server.find)(&command[0]) {
            Some(path) => command[0] = path,
            None if command[0].starts_with('/') => self.leave_out(statement, Reason::ScriptMissing),
            None => return Err(Reason::ScriptPath),
        }
        if command.iter().any(|word| word.starts_with(['|', '&', '>', '<', '`']) || word.starts_with("2>")) {
            self.leave_out(statement, Reason::Shell);
        }
        Ok(Probe::Program { command, user: (user != "root").then(|| user.to_owned()) })
    }

    /// Reads `USER [GROUP]`. A check always has its user's own group.
    pub(super) fn user(&mut self, part: &'a Statement) -> &'a str {
        if part.words.get(2).is_some_and(|group| group != part.argument()) {
            self.leave_out(part, Reason::Unsupported);
        }
        part.argument()
    }

    fn process(&mut self, statement: &Statement) -> Result<HealthCheck, Reason> {
        let words = &statement.part("process").ok_or(Reason::Invalid)?.words[1..];
        let name = words.first().filter(|_| !words.concat().contains('\0')).ok_or(Reason::Invalid)?;
        let matching = statement.part("param_match").map(Statement::argument);
        let is_full = words.len() > 1 || matching.is_some() || statement.part("full_command").is_some();
        let end = match matching {
            Some("initial") => "",
            Some("partial") => "( |$)",
            None if words.len() == 1 => "( |$)",
            _ => "$",
        };
        let (option, pattern) = match is_full {
            true => ("-f", format!("^{}{end}", literal(&words.join(" ")))),
            false => ("-x", literal(name.get(..MAX_PROCESS_NAME).unwrap_or(name))),
        };
        let pgrep = (self.server.find)("pgrep").unwrap_or_else(|| {
            self.left_out.push(statement.place.loss("pgrep", Reason::ScriptMissing));
            "/usr/bin/pgrep".to_owned()
        });
        let mut check =
            every_second(Probe::Program { command: vec![pgrep, option.to_owned(), pattern], user: None });
        for part in &statement.body {
            let runs = 1 + millis(part.argument()).unwrap_or_default().div_ceil(INTERVAL_MS).min(999) as u32;
            match part.keyword() {
                "process" | "weight" | "param_match" | "full_command" => {}
                "delay" => (check.fall, check.rise) = (runs, runs),
                "terminate_delay" => check.fall = runs,
                "fork_delay" => check.rise = runs,
                "quorum" if part.argument() == "1" => {}
                // The process must not run: the check would mean the opposite.
                "quorum_max" if part.argument() == "0" => return Err(Reason::Tracking),
                "quorum" | "quorum_max" => self.leave_out(part, Reason::Tracking),
                _ => self.leave_out(part, Reason::Unknown),
            }
        }
        Ok(check)
    }

    /// Whether something is tracked with a weight, from its own line or from its definition. `None` if it is
    /// reversed: converted, it would move the VIP to the wrong node.
    pub(super) fn weight(&mut self, line: &Statement, default: Option<&Statement>) -> Option<bool> {
        let has =
            |statement: &Statement, word| statement.words.iter().take(4).skip(1).any(|other| other == word);
        if has(line, "reverse")
            || default.is_some_and(|default| has(default, "reverse")) && !has(line, "noreverse")
        {
            self.leave_out(line, Reason::Tracking);
            return None;
        }
        let from = default.filter(|_| !has(line, "weight")).unwrap_or(line);
        let is_weighted = from.option("weight").is_some_and(|weight| weight != "0");
        if is_weighted {
            self.leave_out(from, Reason::Weight);
        }
        Some(is_weighted)
    }

    pub(super) fn track_script(&mut self, line: &'a Statement, definition: &'a str, vip: Option<&String>) {
        let key = (line.keyword(), definition);
        let Some(mut script) = self.scripts.remove(&key) else {
            return self.leave_out(line, Reason::UnknownScript);
        };
        if script.check.is_some()
            && let Some(vip) = vip
            && let Some(is_weighted) = self.weight(line, script.weight)
        {
            script.vips.insert(vip.clone());
            if !is_weighted {
                self.leave_out(script.statement, Reason::StaysUp);
            }
        }
        self.scripts.insert(key, script);
    }

    pub(super) fn count_checks(&self) -> usize {
        self.shared.checks.len() + self.shared.vip_checks.len()
    }

    pub(super) fn add_checks(&mut self) {
        let mut scripts: Vec<Script<'_>> = std::mem::take(&mut self.scripts).into_values().collect();
        // At the limit, those that move a VIP matter more.
        scripts.sort_by_key(|script| script.vips.is_empty());
        for Script { statement, check, vips, .. } in scripts {
            let Some(check) = check else { continue };
            if vips.is_empty() {
                self.add_check(statement, &check, None);
            } else if let Some(server) = named_addresses(&check.probe).find(|it| self.servers.contains(it)) {
                let what = format!("{} {} {server}", statement.keyword(), statement.argument());
                self.left_out.push(statement.place.loss(&what, Reason::ServerAddress));
            }
            vips.into_iter().for_each(|vip| self.add_check(statement, &check, Some(vip)));
        }
    }

    /// Adds the check to its VIP, or to `health_checks` if the VIP has one already.
    fn add_check(&mut self, script: &Statement, check: &HealthCheck, vip: Option<String>) {
        if self.count_checks() >= MAX_CHECKS {
            return self.leave_out(script, Reason::TooMany);
        }
        if vip.is_none() {
            self.leave_out(script, Reason::Untracked);
        }
        let check = HealthCheck { vip: vip.clone(), ..check.clone() };
        match vip.filter(|vip| !self.shared.vip_checks.contains_key(vip)) {
            Some(vip) => self.shared.vip_checks.insert(vip, check),
            None => self.shared.checks.insert(self.free_name(script.argument()), check),
        };
    }
}

/// A check with keepalived's defaults.
fn every_second(probe: Probe) -> HealthCheck {
    HealthCheck {
        probe,
        interval_ms: INTERVAL_MS,
        timeout_ms: INTERVAL_MS,
        fall: 1,
        rise: 1,
        start_grace_ms: 0,
        service: None,
        vip: None,
        critical: false,
        restart_unit: None,
    }
}

/// Seconds with decimals as milliseconds, if a check can have them.
fn millis(text: &str) -> Option<u64> {
    u64::try_from(values::duration(text)?.as_millis()).ok().filter(|ms| (100..=86_400_000).contains(ms))
}

/// `</dev/tcp/ADDRESS/PORT`, which old files leave to a shell.
fn tcp_target(script: &str) -> Option<SocketAddr> {
    let (ip, port) = script.strip_prefix('<')?.trim().strip_prefix("/dev/tcp/")?.split_once('/')?;
    Some(SocketAddr::new(values::ip(ip)?, port.parse().ok().filter(|port| *port > 0)?))
}

/// A regular expression for exactly this text.
fn literal(text: &str) -> String {
    text.chars().flat_map(|c| r"\.^$*+?()[{|".contains(c).then_some('\\').into_iter().chain([c])).collect()
}
