//! What Redis reports of itself.

use anyhow::{Result, ensure};
use sfha_proto::replication::DriverProblem;

use crate::plan::redis::{History, Link};

/// The answer to `INFO`.
pub struct Info(pub String);

impl Info {
    pub fn get(&self, key: &str) -> &str {
        self.0.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(':')).unwrap_or_default()
    }

    pub fn is_primary(&self) -> bool {
        self.get("role") == "master"
    }

    pub fn has_never_followed(&self) -> bool {
        self.get("master_link_down_since_seconds") == "-1"
    }

    pub fn has_keys(&self) -> bool {
        self.0.lines().any(|line| line.starts_with("db") && line.contains(":keys="))
    }

    pub fn history(&self) -> Result<History> {
        ensure!(self.get("loading") == "0", DriverProblem::Incomplete);
        Ok(History {
            id: self.get("master_replid").to_owned(),
            offset: self.get("master_repl_offset").parse()?,
        })
    }

    /// The histories of this server: the current one, and the one from before its promotion.
    pub fn past(&self) -> Result<Vec<History>> {
        let offset = self.get("second_repl_offset").parse::<i64>()? - 1;
        Ok(vec![self.history()?, History { id: self.get("master_replid2").to_owned(), offset }])
    }

    pub fn link_to(&self, primary: &str) -> Link {
        match self.get("master_link_status") {
            _ if self.get("master_host") != primary => Link::Elsewhere,
            "up" => Link::Up,
            _ => Link::Down,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_primary_only_contains_its_own_past() {
        let lines =
            "loading:0 master_replid:new master_replid2:old master_repl_offset:900 second_repl_offset:501";
        let primary = Info(lines.replace(' ', "\r\n"));
        for (id, offset, is_contained) in [
            ("old", 500, true),
            ("old", 501, false),
            ("new", 900, true),
            ("new", 901, false),
            ("other", 0, false),
        ] {
            assert_eq!(
                primary.past().unwrap().iter().any(|it| it.contains(&History { id: id.into(), offset })),
                is_contained,
                "{id} {offset}"
            );
        }
    }
}
