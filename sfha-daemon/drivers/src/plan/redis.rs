//! Whether a replica of Redis may follow. It takes whatever its primary has.

use std::fmt::{Display, Formatter};

/// The stream of writes that the data comes from, and how much of it has arrived.
#[derive(Debug, PartialEq, Eq)]
pub struct History {
    pub id: String,
    pub offset: i64,
}

impl History {
    /// Reads `ID:OFFSET`.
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
