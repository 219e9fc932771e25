//! The limits in `docs/en/limits.md` and `docs/fr/limites.md` are those of the code.

use std::path::Path;

use sfha_core::config::{ocf, resources};
use sfha_core::probing::path::wire::MAX_DATAGRAM;
use sfha_core::state::{self, command, token};

use crate::actuators::fencing::{agent, https};
use crate::actuators::probes::{http, program};
use crate::control::connections::{
    MAX_NON_ROOT, MAX_PER_USER, MAX_REQUESTS, MAX_SUBSCRIPTIONS, MAX_UNREAD_KIB,
};
use crate::control::{control_socket, hooks, metrics, simulate};
use crate::engine::history;
use crate::lifecycle::tokens;
use crate::peers::server;
use crate::storage::files;

/// The numbers in a row, sizes in bytes.
fn numbers(row: &str) -> Vec<u64> {
    let words: Vec<&str> = row.split(|c: char| c.is_whitespace() || c == ';' || c == ',').collect();
    let number = |(index, word): (usize, &&str)| {
        let unit = match words.get(index + 1) {
            Some(&("KiB" | "Kio")) => 1 << 10,
            Some(&("MiB" | "Mio")) => 1 << 20,
            _ => 1,
        };
        Some(word.parse::<u64>().ok()? * unit)
    };
    words.iter().enumerate().filter_map(number).collect()
}

fn read(page: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs").join(page)).unwrap()
}

/// The rows of the table under a heading, without its head.
fn rows(page: &str, heading: &str) -> Vec<Vec<u64>> {
    let text = read(page);
    let (_, section) = text.split_once(&format!("## {heading}\n")).unwrap();
    let table = section.lines().skip_while(|line| !line.starts_with('|')).skip(2);
    table.take_while(|line| line.starts_with('|')).map(numbers).collect()
}

/// The largest count that is accepted.
fn largest(accepts: impl Fn(usize) -> bool) -> usize {
    (1..1000).take_while(|count| accepts(*count)).count()
}

fn accepts_hooks(count: usize) -> bool {
    let hook = |number| format!("  - {{name: h{number}, on: [all], program: [/bin/true]}}\n");
    let hooks: String = (0..count).map(hook).collect();
    let text = format!("cluster: {{name: prod}}\nnode: {{name: node1}}\nhooks:\n{hooks}");
    sfha_config::check(&text, &sfha_config::Context::default()).valid().is_some()
}

#[test]
fn the_pages_have_the_limits_of_a_cluster() {
    let limits = [
        state::MAX_NODES,
        state::MAX_PEERS,
        state::MAX_VIPS,
        resources::MAX_SERVICES,
        resources::MAX_CHECKS,
        resources::MAX_CONSTRAINTS,
        resources::MAX_ROUTES,
        resources::MAX_TRACKED,
        ocf::MAX_PARAMETERS,
        usize::try_from(resources::MAX_SERVICE_TIMEOUT_MS / 60_000).unwrap(),
        largest(accepts_hooks),
        state::MAX_INVITES,
        usize::try_from(tokens::MAX_LIFETIME_S / 86_400).unwrap(),
        largest(|length| command::check_name("name", &"a".repeat(length)).is_ok()),
    ];
    for page in ["en/limits.md", "fr/limites.md"] {
        assert_eq!(rows(page, "Cluster"), limits.map(|limit| vec![limit as u64]), "{page}");
    }
}

#[test]
fn the_pages_have_the_sizes_and_times_of_the_code() {
    let wide = |values: &[usize]| values.iter().map(|value| *value as u64).collect::<Vec<_>>();
    let kib = 1024;
    let limits = [
        wide(&[
            sfha_proto::MAX_LINE,
            control_socket::MAX_READER_LINE_BYTES,
            MAX_PER_USER,
            MAX_REQUESTS,
            MAX_SUBSCRIPTIONS,
            MAX_NON_ROOT,
        ]),
        vec![
            (MAX_UNREAD_KIB * kib) as u64,
            control_socket::WRITE_TIMEOUT.as_secs(),
            history::MAX_ANSWER_EVENTS as u64,
        ],
        vec![simulate::TIME_LIMIT.as_secs(), simulate::MAX_EVENTS as u64],
        vec![
            server::MAX_REQUEST_BYTES as u64,
            server::REQUEST_TIMEOUT.as_secs(),
            server::MAX_REQUESTS as u64,
        ],
        vec![files::MAX_FILE_BYTES],
        wide(&[MAX_DATAGRAM]),
        wide(&[sfha_config::MAX_TEXT]),
        wide(&[token::MAX_LENGTH]),
        // A folder only imports from those above it, so the tests of `bootstrap` check this one.
        vec![2048],
        wide(&[https::MAX_RESPONSE_BYTES]),
        vec![agent::MAX_OUTPUT_BYTES],
        wide(&[http::MAX_BODY_BYTES]),
        wide(&[program::MAX_OUTPUT_BYTES, hooks::MAX_QUEUED_EVENTS]),
        vec![history::MAX_BYTES, history::KEPT_EVENTS as u64],
        vec![
            metrics::MAX_REQUEST_BYTES as u64,
            metrics::CONNECTION_TIMEOUT.as_secs(),
            metrics::MAX_CONNECTIONS as u64,
        ],
    ];
    assert_eq!(rows("en/limits.md", "Maximum sizes and times"), limits);
    assert_eq!(rows("fr/limites.md", "Tailles et délais maximaux"), limits);
}
