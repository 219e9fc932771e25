//! The block of `/etc/hosts` in which nodes, VIPs and peers have the names `NAME.CLUSTER.internal`.

use std::collections::BTreeSet;

use crate::state::ClusterState;

/// Ends each of its lines, so that a damaged block never takes another line with it.
const MARK: &str = "# sfha mesh hosts";

impl ClusterState {
    /// Empty while `hosts` is off. Of equal names, a node's wins, then a VIP's.
    #[must_use]
    pub fn hosts_block(&self) -> String {
        let nodes = self.nodes.values().map(|node| (&node.name, node.address));
        // A VIP by DNS has its record, and no address of its own.
        let vips = self.vips.iter().filter(|(_, vip)| vip.record().is_none());
        let vips = vips.map(|(name, vip)| (name, vip.address.addr()));
        let peers = self.peers.iter().map(|(name, peer)| (name, peer.address));
        let mut named = BTreeSet::new();
        let all = nodes
            .chain(vips)
            .chain(peers)
            .filter(|(name, _)| self.hosts && named.insert(name.to_lowercase()));
        all.map(|(name, ip)| format!("{ip} {name}.{}.internal {MARK}\n", self.cluster)).collect()
    }
}

/// The file with this block in the place of the present one, or at its end. All other bytes stay.
#[must_use]
pub fn with_block(file: &[u8], block: &str) -> Vec<u8> {
    let is_ours = |line: &[u8]| line.trim_ascii_end().ends_with(MARK.as_bytes());
    let (mut new, mut block) = (Vec::<u8>::new(), Some(block));
    for line in file.split_inclusive(|byte| *byte == b'\n') {
        new.extend(if is_ours(line) { block.take().unwrap_or_default().as_bytes() } else { line });
    }
    if let Some(block) = block.filter(|block| !block.is_empty()) {
        new.extend(new.last().filter(|last| **last != b'\n').map(|_| b'\n'));
        new.extend(block.as_bytes());
    }
    new
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Command;
    use crate::config::provider::RECORD;
    use crate::config::resources::Vip;
    use crate::state::Node;

    #[test]
    fn nodes_and_vips_have_one_line_each_while_it_is_on() {
        let mut state = ClusterState::new("prod", "lan", None, Node::new("n1", [10, 0, 0, 1].into()));
        for (name, address) in [("db", "10.0.0.50/24"), ("N1", "10.0.0.51/24")] {
            let (name, address) = (name.to_owned(), address.parse().unwrap());
            state.apply(&Command::AddVip { name, address, interface: None }).unwrap();
        }
        let via_options = [(RECORD.to_owned(), "www.example.org".to_owned())].into();
        state.vips.insert("www".to_owned(), Vip { via_options, ..Vip::new("0.0.0.0/32".parse().unwrap()) });
        assert_eq!(state.hosts_block(), "");
        state.apply(&Command::SetHosts { on: true }).unwrap();
        let wanted = format!("10.0.0.1 n1.prod.internal {MARK}\n10.0.0.50 db.prod.internal {MARK}\n");
        assert_eq!(state.hosts_block(), wanted);
    }

    #[test]
    fn only_the_marked_lines_change() {
        for (file, block, wanted) in [
            ("a\n", "new @\n", "a\nnew @\n"),
            ("a", "new @\n", "a\nnew @\n"),
            ("", "new @\n", "new @\n"),
            ("a", "", "a"),
            ("a\r\nold @\r\nmine\nold @ \nz", "new @\n", "a\r\nnew @\nmine\nz"),
            ("a\nold @\nz\n", "", "a\nz\n"),
        ] {
            let [file, block, wanted] = [file, block, wanted].map(|text| text.replace('@', MARK));
            assert_eq!(String::from_utf8(with_block(file.as_bytes(), &block)).unwrap(), wanted);
        }
        assert_eq!(with_block(b"# caf\xe9\n", ""), b"# caf\xe9\n");
    }
}
