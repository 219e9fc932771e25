//! A VIP is handed over by a datagram, which races with the messages of the group.

use super::*;

#[test]
fn a_second_move_does_not_overtake_a_handover() {
    Script::nodes(3).vip_on(1).run(|s| {
        s.delay(Delay::Release(1));
        s.move_to(2, "vip");
        s.until(|s| s.core(1, |core| core.active().is_empty()));
        // The second move is ordered before the release, and node 2 reads both late.
        s.delay(Delay::Ordering);
        s.move_to(3, "vip");
        s.allow(Delay::Release(1));
        s.wait(ms(50));
        s.deafen(2, ms(500));
        s.allow(Delay::Ordering);
        s.until(|s| s.holds(3, "vip"));
    });
}

#[test]
fn a_move_arrives_whenever_a_new_ring_crosses_it() {
    for steps in 0..12 {
        Script::nodes(3).vip_on(1).leased().run(|s| {
            s.delay(Delay::Handovers);
            s.move_to(2, "vip");
            s.wait(ms(2 * steps));
            s.form_ring(&[1, 2, 3]);
            s.within(secs(3), |s| s.holds(2, "vip"));
            s.throughout(secs(3), |s| s.holds(2, "vip"));
        });
    }
}

fn move_there_and_back_without_datagrams(s: &mut Run) {
    s.delay(Delay::Handovers);
    for node in [2, 1] {
        s.move_to(node, "vip");
        s.until(|s| s.holds(node, "vip"));
        s.wait(secs(1));
    }
}

#[test]
fn a_late_datagram_hands_nothing_over() {
    Script::nodes(3).vip_on(1).run(|s| {
        move_there_and_back_without_datagrams(s);
        s.allow(Delay::Handovers);
        s.throughout(secs(3), |s| s.holds(1, "vip"));
    });
}

#[test]
fn a_datagram_of_an_earlier_round_hands_nothing_over() {
    Script::nodes(3).vip_on(1).run(|s| {
        move_there_and_back_without_datagrams(s);
        s.stop_daemon(3);
        s.wait(secs(3));
        s.allow(Delay::Handovers);
        s.throughout(secs(3), |s| s.holds(1, "vip"));
    });
}
