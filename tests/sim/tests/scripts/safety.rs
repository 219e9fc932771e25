//! `docs/safety.md` agrees with the mutations and with the timers.

use std::collections::{BTreeMap, BTreeSet};

const PAGE: &str = include_str!("../../../../docs/safety.md");
const PATCH: &str = include_str!("../../mutations.patch");
const TIMING: &str = include_str!("../../../../sfha-daemon/core/src/timing.rs");

/// The files, timers and mutations of each rule.
fn rules() -> impl Iterator<Item = [BTreeSet<&'static str>; 3]> {
    let rows = PAGE.lines().map(|line| line.split('|').collect::<Vec<_>>());
    let numbered = rows.filter(|cells| cells.get(1).is_some_and(|cell| cell.trim().parse::<u32>().is_ok()));
    numbered.map(|cells| [3, 4, 5].map(|column| cells[column].split('`').skip(1).step_by(2).collect()))
}

#[test]
fn each_mutation_belongs_to_one_rule_which_names_its_file() {
    let mut unlisted = BTreeMap::new();
    for part in PATCH.split("+++ b/sfha-daemon/").skip(1) {
        let file = part.lines().next().unwrap().split_once("/src/").unwrap().1.trim_start_matches("cluster/");
        unlisted.extend(part.split("mutated(\"").skip(1).map(|rest| (rest.split('"').next().unwrap(), file)));
    }
    for [files, _, mutations] in rules() {
        let mutated: BTreeSet<&str> =
            mutations.iter().map(|name| unlisted.remove(name).expect(name)).collect();
        assert!(!files.is_empty() && files == mutated, "{mutations:?} are in {mutated:?}");
    }
    assert!(unlisted.is_empty(), "{unlisted:?}");
}

#[test]
fn each_timer_of_a_rule_exists() {
    for timer in rules().flat_map(|[_, timers, _]| timers) {
        assert!(
            TIMING.contains(&format!("const {timer}:")) || TIMING.contains(&format!("fn {timer}(")),
            "{timer}"
        );
    }
}
