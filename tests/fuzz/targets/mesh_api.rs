//! Requests of joining nodes and answers of members, including the states they contain.
#![no_main]

use libfuzzer_sys::fuzz_target;
use sfha_core::state::mesh;
use sfha_core::{ClusterState, Command};
use sfha_daemon::mesh::own_endpoint;
use sfha_daemon::peers::api::{Admission, Request};
use sfha_daemon::storage::store;

fuzz_target!(|body: &[u8]| {
    if let Ok(Request::Join(request)) = serde_json::from_slice::<Request>(body) {
        let _ = sfha_core::state::token::verify(&request.claims, &request.signature, b"secret");
        let _ = request.endpoint.as_deref().map(|endpoint| own_endpoint::complete(endpoint, 51820));
    }
    if let Ok(admission) = serde_json::from_slice::<Admission>(body) {
        use_state(admission.state);
    }
    if let Ok(state) = serde_json::from_slice::<ClusterState>(body) {
        use_state(state);
    }
});

fn use_state(mut state: ClusterState) {
    let before = state.clone();
    for me in [1, 2] {
        let _ = mesh::wanted_peers(&state, me, &Default::default(), &Default::default(), 0);
    }
    let _ = store::corosync_conf(&state, 1, "host");
    let _ = state.free_address();
    let invite = Command::AddInvite {
        id: "fuzz".into(),
        public_key: "key".into(),
        ip: None,
        expires: i64::MAX,
        endpoint: None,
        initiator: 1,
    };
    if state.apply(&invite).is_err() {
        assert_eq!(state, before, "a rejected command changes nothing");
    }
}
