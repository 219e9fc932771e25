//! The settings in `config.yml` that apply to this node alone: access, metrics, hooks. Read at start and on reload.

use std::sync::Arc;
use std::time::Duration;

use sfha_config::local::Local;
use sfha_config::{Checked, Context};
use tokio::sync::watch;
use tracing::warn;

use crate::control::access::Rules;
use crate::storage::config_file::read;
use crate::storage::paths::Paths;

/// How long a request waits for the access rules to be read for the first time.
const FIRST_LOAD_TIMEOUT: Duration = Duration::from_secs(2);

/// Time between two attempts to start the thread that reads the file.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// The current settings.
#[derive(Debug, PartialEq, Eq)]
pub struct Settings {
    pub local: Local,
    /// The resolved `access:` section.
    pub rules: Rules,
}

#[derive(Debug)]
pub struct LocalSettings {
    paths: Paths,
    /// `None` until the file has been read.
    current: watch::Sender<Option<Arc<Settings>>>,
}

impl LocalSettings {
    pub fn new(paths: Paths) -> Self {
        Self { paths, current: watch::channel(None).0 }
    }

    /// Reads the file. If one of these sections is invalid, the old settings stay; without old settings only root has
    /// access. Runs in its own thread, because resolving names can block for long.
    pub async fn load(&self) {
        let first = self.current.borrow().is_none();
        let loaded = loop {
            let paths = self.paths.clone();
            let (sender, loaded) = tokio::sync::oneshot::channel();
            let load = move || {
                let settings = match read_sections(&paths) {
                    Some(local) => Some(Settings { rules: Rules::resolve(&local.access), local }),
                    None => first.then(|| Settings { local: Local::default(), rules: Rules::closed() }),
                };
                // Fails if the daemon has stopped.
                let _ = sender.send(settings);
            };
            match std::thread::Builder::new().name("local".to_owned()).spawn(load) {
                Ok(_) => break loaded,
                Err(error) => warn!(%error, "cannot start a thread to read config.yml; trying again"),
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        };
        if let Ok(Some(settings)) = loaded.await {
            self.current.send_if_modified(|current| {
                let changed = current.as_deref() != Some(&settings);
                *current = Some(Arc::new(settings));
                changed
            });
        }
    }

    pub fn watch(&self) -> watch::Receiver<Option<Arc<Settings>>> {
        self.current.subscribe()
    }

    /// The current access rules; waits until the file has been read for the first time.
    pub async fn rules(&self) -> Rules {
        let mut current = self.watch();
        match tokio::time::timeout(FIRST_LOAD_TIMEOUT, current.wait_for(Option::is_some)).await {
            Ok(Ok(settings)) => settings.as_ref().map_or_else(Rules::closed, |found| found.rules.clone()),
            _ => Rules::closed(),
        }
    }
}

/// Defaults if there is no file; `None` if it is invalid.
fn read_sections(paths: &Paths) -> Option<Local> {
    match read(paths, &Context::default()) {
        Ok(None) => Some(Local::default()),
        Ok(Some((_, checked))) => valid_sections(&checked),
        Err(_) => None,
    }
}

/// Ignores errors in other sections.
fn valid_sections(checked: &Checked) -> Option<Local> {
    let sections = ["access", "metrics", "hooks", "mesh"];
    let ours = |key: &str| key.split(['.', '[']).next().is_some_and(|section| sections.contains(&section));
    if let Some(fault) = checked.errors().find(|finding| ours(&finding.key)) {
        warn!(
            line = fault.line,
            key = fault.key,
            "config.yml is invalid; keeping access, metrics, hooks and mesh"
        );
        return None;
    }
    checked.config.as_ref().map(|config| config.local.clone())
}

#[cfg(test)]
mod tests {
    use sfha_config::local::Access;
    use sfha_proto::message::Request;

    use super::*;
    use crate::control::access::Caller;
    use crate::storage::files;

    fn written(text: &str) -> (tempfile::TempDir, LocalSettings) {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::under(root.path());
        write(&paths, text);
        (root, LocalSettings::new(paths))
    }

    fn write(paths: &Paths, text: &str) {
        let head = "cluster: {name: prod}\nnode: {name: node1}\n";
        files::write_atomic(&paths.config(), format!("{head}{text}").as_bytes(), 0o644).unwrap();
    }

    async fn may_read(settings: &LocalSettings) -> bool {
        let user = Caller { uid: 65_534, groups: vec![65_534] };
        settings.rules().await.check(&user, &Request::Status).is_ok()
    }

    #[tokio::test]
    async fn invalid_sections_close_the_socket_at_start_and_change_nothing_later() {
        let (_root, settings) = written("access: {read: nonsense}\n");
        settings.load().await;
        assert!(!may_read(&settings).await);
        write(&settings.paths, "access: {write: []}\n");
        settings.load().await;
        assert!(may_read(&settings).await);
        write(&settings.paths, "access: {reed: []}\n");
        settings.load().await;
        assert!(may_read(&settings).await, "the old settings stay");
        write(&settings.paths, "access: {read: []}\n");
        settings.load().await;
        assert!(!may_read(&settings).await);
    }

    #[tokio::test]
    async fn errors_in_other_sections_are_ignored() {
        let (_root, settings) = written("vips: nonsense\nmetrics: {listen: '127.0.0.1:9777'}\n");
        settings.load().await;
        assert!(may_read(&settings).await);
        let current = settings.watch().borrow().clone().unwrap();
        assert_eq!(current.local.access, Access::default());
        assert!(current.local.metrics.is_some());
    }

    #[tokio::test]
    async fn without_a_file_every_user_may_read() {
        let root = tempfile::tempdir().unwrap();
        let settings = LocalSettings::new(Paths::under(root.path()));
        settings.load().await;
        assert!(may_read(&settings).await);
    }
}
