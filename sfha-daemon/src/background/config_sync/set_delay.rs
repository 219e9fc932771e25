//! The first release did not store whether `fence_delay_on_node_left` was set to its default value. A node whose
//! `config.yml` sets it reports that to the cluster.

use sfha_config::{Context, Shared};
use sfha_core::Command;
use sfha_proto::Failure;
use tokio::time::Instant;

use super::{ConfigSync, SYNC_DEADLINE};
use crate::background::members::propose;
use crate::storage::config_file::read;
use crate::storage::files;
use crate::storage::paths::Paths;

impl ConfigSync {
    /// Reports the delay set in the file; false if it has to be tried again.
    pub(super) async fn report_set_delay(&self) -> bool {
        let state = self.core.state();
        let (paths, shared) = (self.paths.clone(), Shared::from(&state.configured()));
        let found = files::off_loop(move || Ok::<_, Failure>(with_set_delay(&paths, &shared))).await;
        let Ok(Some(wanted)) = found else { return true };
        let command = Command::Configure { revision: state.revision, configured: Box::new((&wanted).into()) };
        propose(&self.core, command, Instant::now() + SYNC_DEADLINE).await.is_ok()
    }
}

/// The shared settings with the delay as set in the file, if that is the only difference in its section.
fn with_set_delay(paths: &Paths, state: &Shared) -> Option<Shared> {
    let (_, checked) = read(paths, &Context::default()).ok()??;
    let mut wanted = state.clone();
    wanted.stonith.safety.always_delay = true;
    (wanted != *state && checked.valid()?.shared.stonith == wanted.stonith).then_some(wanted)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_delay_that_the_file_sets_is_reported() {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::under(root.path());
        std::fs::create_dir_all(paths.etc()).unwrap();
        let file = |delay: &str| {
            format!(
                "cluster: {{name: c}}\nnode: {{name: n}}\n\
                 stonith: {{enabled: true, provider: watchdog, safety: {{{delay}}}}}\n"
            )
        };
        let shared = |text: &str| {
            sfha_config::check(text, &Context::default()).valid().expect("a valid file").shared.clone()
        };
        let state = shared(&file("attempts: 3"));
        for (delay, reported) in [
            ("attempts: 3, fence_delay_on_node_left: 10", true),
            ("attempts: 3", false),
            ("attempts: 3, fence_delay_on_node_left: 4", false),
            ("attempts: 4, fence_delay_on_node_left: 10", false),
        ] {
            std::fs::write(paths.config(), file(delay)).unwrap();
            let found = with_set_delay(&paths, &state);
            assert_eq!(found.is_some(), reported, "{delay}");
            if let Some(found) = found {
                assert_eq!(found, shared(&file(delay)));
                assert_eq!(with_set_delay(&paths, &found), None, "once");
            }
        }
    }
}
