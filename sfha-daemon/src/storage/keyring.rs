//! The cluster's secret in memory, and on disk while it is [renewed](sfha_core::state::secrets).

use std::sync::{Arc, Mutex};

use sfha_core::state::secrets::{corosync_key, id};
use sfha_proto::{Failure, Secret};

use crate::lock::lock;
use crate::storage::paths::Paths;
use crate::storage::{files, store};

/// The content of `cluster.key`.
pub type ClusterSecret = Secret<Vec<u8>>;

/// The secret that this node uses, and the one before or after it. Clones share them.
#[derive(Debug, Clone)]
pub struct Keyring(Arc<Mutex<(ClusterSecret, Option<ClusterSecret>)>>);

impl<T: Into<ClusterSecret>> From<T> for Keyring {
    fn from(secret: T) -> Self {
        Self(Arc::new(Mutex::new((secret.into(), None))))
    }
}

impl Keyring {
    /// The secret with which this node proves and signs.
    #[must_use]
    pub fn own(&self) -> ClusterSecret {
        lock(&self.0).0.clone()
    }

    /// What `open` makes of the first secret that fits.
    pub fn open<T>(&self, open: impl Fn(&[u8]) -> Option<T>) -> Option<T> {
        let (own, other) = &*lock(&self.0);
        open(own.reveal()).or_else(|| open(other.as_ref()?.reveal()))
    }

    /// The secret with that id.
    #[must_use]
    pub fn find(&self, wanted: &str) -> Option<ClusterSecret> {
        self.open(|secret| (id(secret) == wanted).then(|| secret.to_vec().into()))
    }

    /// Accepts the next secret again after a start.
    ///
    /// # Errors
    /// `file-mode`, `file-invalid`.
    pub fn load_next(&self, paths: &Paths) -> Result<(), Failure> {
        let next = store::read_secret(&paths.next_cluster_key())?;
        lock(&self.0).1 = next;
        Ok(())
    }

    /// Stores and accepts the next secret.
    ///
    /// # Errors
    /// `file-write`.
    pub fn add_next(&self, paths: &Paths, next: ClusterSecret) -> Result<(), Failure> {
        store::write_secret(&paths.next_cluster_key(), next.reveal())?;
        lock(&self.0).1 = Some(next);
        Ok(())
    }

    /// Uses a secret from now on. Corosync's key is written first, so that a node with the secret also has that.
    ///
    /// # Errors
    /// `file-write`.
    pub fn switch_to(&self, paths: &Paths, new: ClusterSecret) -> Result<(), Failure> {
        files::write_atomic(&paths.corosync_authkey(), corosync_key(new.reveal()).as_bytes(), 0o400)?;
        store::save_secret(paths, new.reveal())?;
        files::remove(&paths.next_cluster_key())?;
        let (own, other) = &mut *lock(&self.0);
        *other = Some(std::mem::replace(own, new));
        Ok(())
    }

    /// Accepts no secret but this node's own.
    pub fn forget_other(&self) {
        lock(&self.0).1 = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_secrets_are_accepted_only_while_they_change_and_the_next_survives_a_restart() {
        let root = tempfile::tempdir().unwrap();
        let (paths, old, new) = (Paths::under(root.path()), vec![1; 32], vec![2; 32]);
        let accepted = |keyring: &Keyring| [&old, &new].map(|secret| keyring.find(&id(secret)).is_some());
        Keyring::from(old.clone()).add_next(&paths, new.clone().into()).unwrap();
        let keyring = Keyring::from(old.clone());
        assert_eq!(accepted(&keyring), [true, false]);
        keyring.load_next(&paths).unwrap();
        assert_eq!((accepted(&keyring), keyring.own().reveal()), ([true, true], &old));
        keyring.switch_to(&paths, new.clone().into()).unwrap();
        assert_eq!((accepted(&keyring), keyring.own().reveal()), ([true, true], &new));
        keyring.forget_other();
        assert_eq!(accepted(&keyring), [false, true]);
        assert_eq!(store::load_secret(&paths).unwrap(), Some(new.into()));
        assert!(!paths.next_cluster_key().exists());
    }
}
