//! Decides whether a Redis replica may follow. A replica that follows replaces its data with whatever its primary has.

use std::fmt::{Display, Formatter};

/// The stream of writes that the data comes from, and how much of it has arrived.
#[derive(Debug, PartialEq, Eq)]
pub struct History {
    pub id: String,
    pub offset: i64,
}

impl History {
    /// Parses `ID:OFFSET`.
    pub fn parse(text: &str) -> Option<Self> {
        let (id, offset) = text.split_once(':')?;
        Some(Self { id: id.to_owned(), offset: offset.parse().ok()? })
    }

    pub fn contains(&self, other: &Self) -> bool {
        self.id == other.id && other.offset <= self.offset
    }
}

impl Display for History {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}", self.id, self.offset)
    }
}
/// A replica's connection to the primary of the cluster's record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Link {
    /// The replica has another primary, or none.
    Elsewhere,
    Down,
    Up,
}

#[derive(Debug, Clone, Copy)]
pub struct Facts<'a> {
    pub link: Link,
    pub has_keys: bool,
    pub history: &'a History,
    /// All writes that the primary is known to have had.
    pub primary: &'a [History],
    /// The record cannot prove that the primary has this copy's writes, or an operator has asked for a rebuild.
    pub must_keep: bool,
    /// A rebuild has moved this copy's data aside, and the primary's data has not arrived yet.
    pub is_rebuilt: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub enum Plan {
    Follow,
    /// The replica saves its keys, and a rebuild moves them aside before it follows.
    KeepFirst,
}

impl Facts<'_> {
    pub fn plan(self) -> Plan {
        let would_lose = self.has_keys && !self.primary.iter().any(|it| it.contains(self.history));
        match self.link {
            _ if self.is_rebuilt => Plan::Follow,
            Link::Elsewhere | Link::Down if would_lose => Plan::KeepFirst,
            Link::Elsewhere if self.must_keep => Plan::KeepFirst,
            _ => Plan::Follow,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_keeps_its_keys_first_unless_the_primary_has_had_them() {
        let [same, ahead, other] = ["old:500", "old:501", "other:1"].map(|it| History::parse(it).unwrap());
        let primary = &["new:900", "old:500"].map(|it| History::parse(it).unwrap());
        let behind = Facts {
            link: Link::Elsewhere,
            has_keys: true,
            history: &same,
            primary,
            must_keep: false,
            is_rebuilt: false,
        };
        let diverged = Facts { history: &ahead, ..behind };
        for (facts, plan) in [
            (behind, Plan::Follow),
            (Facts { must_keep: true, ..behind }, Plan::KeepFirst),
            (Facts { must_keep: true, link: Link::Down, ..behind }, Plan::Follow),
            (Facts { history: &other, ..behind }, Plan::KeepFirst),
            (diverged, Plan::KeepFirst),
            (Facts { link: Link::Down, ..diverged }, Plan::KeepFirst),
            (Facts { link: Link::Up, ..diverged }, Plan::Follow),
            (Facts { has_keys: false, ..diverged }, Plan::Follow),
            (Facts { is_rebuilt: true, must_keep: true, ..diverged }, Plan::Follow),
        ] {
            assert_eq!(facts.plan(), plan, "{facts:?}");
        }
    }
}
