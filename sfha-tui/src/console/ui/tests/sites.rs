//! Nodes by site, and the lines between the sites.

use sfha_proto::status::ClusterStatus;

use super::incident::assert_shows;
use super::*;

fn nodes(change: impl FnOnce(&mut ClusterStatus)) -> Stage {
    i18n::set(Lang::English);
    let mut status = stage::small().status();
    change(&mut status);
    let mut stage = Stage::of(&status, Look { palette: Palette::Mono, utf8: true });
    stage.press("4");
    stage
}

#[test]
fn the_nodes_of_a_site_are_listed_together() {
    let mut stage =
        nodes(|status| (status.nodes[1].site, status.nodes[2].site) = (None, Some("paris".into())));
    assert_shows(&stage, &["Site paris 2/2", "No site 1/1"]);
    stage.press("j");
    assert_eq!(stage.app.nav.selected(), Some(&Item::Node("node3".into())));
}

#[test]
fn a_line_shows_its_round_trip_its_loss_and_its_break() {
    let stage = nodes(|status| {
        let mesh = status.mesh_detail.as_mut().unwrap();
        (mesh.peers[1].rtt_ms, mesh.peers[1].loss) = (Some(80.0), Some(0.2));
        mesh.pairs.iter_mut().filter(|pair| pair.to != "node1").for_each(|pair| pair.rtt_ms = None);
    });
    assert_shows(
        &stage,
        &[
            "○ ivry ── milan broken",
            "○ paris ── milan losing packets round trip 80 ms loss 20",
            "● paris ── ivry up",
        ],
    );
    insta::assert_snapshot!("english_mono", stage.screen(80, 24) + &stage.screen(120, 40));
    let stage = nodes(|status| (status.mesh_detail, status.nodes[2].online) = (None, false));
    assert_shows(&stage, &["paris ── milan no answer", "paris ── ivry up"]);
}
