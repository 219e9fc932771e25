//! An owner's habits, on a lone server and on a protected one.

use std::thread;
use std::time::{Duration, UNIX_EPOCH};

use super::*;

/// Each habit, and the containers that it may leave stopped if it is interrupted.
const HABITS: [(&str, &str); 10] = [
    ("run", "byhand"),
    ("update", "updated"),
    ("manage", "managed"),
    ("back-up", "shop-db"),
    ("create", "child"),
    ("add", "late"),
    ("profile", "late"),
    ("prune", "none"),
    ("delete", "trial"),
    ("restart", "byhand child late-extra"),
];

fn play(node: &Node, habit: &str) -> String {
    run(node, &format!("sh /root/month.sh {habit}"))
}

fn set_up(node: &Node) -> String {
    node.write_file("/root/tools.sh", include_str!("../../../../applications/habits/tools.sh")).unwrap();
    node.write_file("/root/month.sh", include_str!("../../../../applications/life/month.sh")).unwrap();
    play(node, "setup")
}

impl Life {
    /// Protects the owner's server. Both servers have the media disk, and what `add` gives them.
    pub(in super::super) fn of_an_owner(cluster: Cluster, add: impl FnOnce(&Self)) -> Self {
        let life = Self::with_projects(cluster);
        at_once(life.servers(), |node| drop(run(node, MOUNT_FILMS)));
        set_up(life.cluster.node(0));
        add(&life);
        assert!(run(life.cluster.node(0), PROTECT).contains("the whole of Docker is protected"));
        life
    }
}

/// `SFHA_HABIT_SEED` repeats the moment of the power cut.
#[test]
#[ignore = "needs the lab"]
fn an_owner_sees_the_same_as_on_a_lone_server_and_a_power_cut_returns_all_to_one_moment() {
    let lone = with_docker("lone");
    run(lone.node(0), &format!("rm -r /srv; mkdir /srv; {MOUNT_FILMS}"));
    run(lone.node(0), include_str!("../../../../applications/life/install.sh"));
    let first_sight = set_up(lone.node(0));
    let expected = HABITS.map(|(habit, _)| play(lone.node(0), habit));
    drop(lone);

    let life = Life::of_an_owner(with_docker("month"), |_| {});
    let (first, second) = (life.cluster.node(0), life.cluster.node(1));
    assert_eq!(play(first, "nothing"), first_sight);
    for ((habit, _), expected) in HABITS.into_iter().zip(&expected) {
        life.step(habit, |_| assert_eq!(&play(first, habit), expected));
    }
    assert_eq!((life.holder().index(), life.cluster.status(2).unwrap().services[0].failures), (0, 0));

    let seed = std::env::var("SFHA_HABIT_SEED")
        .map_or(UNIX_EPOCH.elapsed().unwrap().as_secs(), |it| it.parse().unwrap());
    let ((habit, touched), before) = (HABITS[seed as usize % HABITS.len()], running(first));
    life.step(&format!("a power cut in the habit {habit}, with the seed {seed}"), |life| {
        // A power cut loses the last seconds, and with them the end of the last habit.
        thread::sleep(Duration::from_secs(5));
        run(first, &format!("systemd-run --quiet sh /root/month.sh {habit}"));
        thread::sleep(Duration::from_millis(seed % 41 * 100));
        life.failure.set(Some(Instant::now()));
        first.cut().unwrap();
        life.is_taken_over_from(first);
        first.boot().unwrap();
    });
    let after = running(second);
    for name in before.split(' ').filter(|name| !touched.split(' ').any(|it| name.starts_with(it))) {
        assert!(after.split(' ').any(|it| it == name), "{name} is not among {after}");
    }
    // A stop may come between the two writes, and there have been three.
    let count = "docker pause counter >/dev/null; wc -c </mnt/plain/docker/volumes/counted/_data/n; wc -c </srv/clock/data/n";
    let counts = Vec::from_iter(run(second, count).lines().map(|it| it.parse::<u64>().unwrap()));
    assert!(counts[1] > 100 && counts[0].abs_diff(counts[1]) <= 4, "{counts:?}");
}
