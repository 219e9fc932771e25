//! How far a client has read the log of a service, on each node: when the service returns to one, no line is repeated.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Positions, Range};

#[derive(Serialize, Deserialize)]
pub struct Cursor {
    service: String,
    nodes: BTreeMap<String, Positions>,
}

impl Cursor {
    pub(super) fn at(service: &str, node: &str, positions: Positions) -> Self {
        Self { service: service.to_owned(), nodes: [(node.to_owned(), positions)].into() }
    }

    /// Empty unless the text is a cursor of that service.
    pub fn parse(text: &str, service: &str) -> Self {
        let parsed = serde_json::from_str(text).ok().filter(|it: &Self| it.service == service);
        parsed.unwrap_or_else(|| Self { service: service.to_owned(), nodes: BTreeMap::new() })
    }

    /// `None` if nothing was read on that node.
    pub fn rest_on(&self, node: &str) -> Option<Range> {
        self.nodes.get(node).cloned().map(Range::After)
    }

    /// Takes over the cursor of a node's answer.
    pub fn advance(&mut self, answered: &str) {
        self.nodes.extend(Self::parse(answered, &self.service).nodes);
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&serde_json::to_string(self).map_err(|_| fmt::Error)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_node_goes_on_where_it_was_left() {
        let mut cursor = Cursor::parse("", "web");
        for (node, position) in [("a", "1"), ("b", "7"), ("a", "2")] {
            cursor
                .advance(&Cursor::at("web", node, [("journal".into(), position.into())].into()).to_string());
        }
        let position = |service, node| match Cursor::parse(&cursor.to_string(), service).rest_on(node)? {
            Range::After(mut positions) => positions.remove("journal"),
            Range::Last { .. } => None,
        };
        assert_eq!(
            ["a", "b", "c"].map(|node| position("web", node)),
            [Some("2".into()), Some("7".into()), None]
        );
        assert_eq!(position("db", "a"), None);
    }
}
