//! The statuses in `tests/fixtures`.

use sfha_proto::status::ClusterStatus;

pub fn fixture(name: &str) -> ClusterStatus {
    let path = format!("{}/tests/fixtures/{name}.json", env!("CARGO_MANIFEST_DIR"));
    serde_json::from_str(&std::fs::read_to_string(path).unwrap()).unwrap()
}
