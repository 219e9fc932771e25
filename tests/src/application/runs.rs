//! Where the application runs, by the processes of the nodes and not by sfha's status.

use std::collections::BTreeSet;
use std::fs;

use anyhow::{Result, ensure};

use super::inside;
use crate::lab::Node;

const WRITERS: [&str; 3] = ["(apache2", "(mariadbd", "(httpd"];

#[derive(Debug, Default)]
pub(super) struct Runs {
    running: BTreeSet<usize>,
    /// How often the application has appeared on a node.
    pub(super) starts: usize,
    overlap: Option<String>,
}

impl Runs {
    pub(super) fn look(&mut self, nodes: &[Node]) {
        let look = || nodes.iter().filter(|node| has_writer(node)).map(Node::index).collect::<BTreeSet<_>>();
        let running = look();
        // One look is no instant: it may see the end of a run and the start of the next.
        if running.len() > 1 && look() == running {
            self.overlap.get_or_insert(format!("{running:?} at {}", jiff::Timestamp::now()));
        }
        self.starts += running.difference(&self.running).count();
        self.running = running;
    }

    pub(super) fn check(&self) -> Result<()> {
        ensure!(self.starts > 0, "the application's processes were never seen");
        ensure!(self.overlap.is_none(), "two writers, on the nodes {:?}", self.overlap);
        Ok(())
    }
}

fn has_writer(node: &Node) -> bool {
    let entries = inside(node, "/proc").into_iter().flat_map(fs::read_dir).flatten().flatten();
    entries
        .filter(|entry| entry.file_name().to_string_lossy().parse::<u32>().is_ok())
        .filter_map(|process| fs::read_to_string(process.path().join("stat")).ok())
        .any(|stat| {
            let (name, state) = stat.rsplit_once(") ").unwrap_or_default();
            WRITERS.iter().any(|writer| name.ends_with(writer)) && !state.starts_with(['Z', 'X'])
        })
}
