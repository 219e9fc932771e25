//! Recordings of real daemons replay to the same actions, byte for byte.
//!
//! A recording is a file of `/var/lib/sfha/record` (`logging.record`), copied into `recordings/`. After an intended
//! change of decisions, `SFHA_RENEW=1` writes the new actions; check the difference.

use std::fs;
use std::path::Path;

use sfha_core::Event;
use sfha_core::record::{Log, renew, replay};

#[test]
fn recordings_of_real_daemons_replay_byte_for_byte() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("recordings");
    let mut all: Vec<_> = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    all.sort();
    assert!(!all.is_empty());
    for path in all {
        let text = fs::read_to_string(&path).unwrap();
        let log = Log::from_lines(&text).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        assert!(!log.cut && log.turns.len() > 20, "{}", path.display());
        let lost = |event: &Event| matches!(event, Event::Membership { left, .. } if !left.is_empty());
        assert!(log.turns.iter().any(|turn| lost(&turn.event)), "{}: somebody is lost in it", path.display());
        if std::env::var_os("SFHA_RENEW").is_some() {
            fs::write(&path, renew(&log).to_lines().unwrap()).unwrap();
            continue;
        }
        if let Err(difference) = replay(&log) {
            panic!("{}: {difference}", path.display());
        }
        // The comparison covers the whole file.
        assert_eq!(log.to_lines().unwrap(), text, "{}", path.display());
    }
}
