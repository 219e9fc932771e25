//! What a move should not have to ask for again: this server's id, temporary credentials, lists that rarely change.
//!
//! Tests fill the memory, so that a takeover works while the metadata service is away or no reads are left.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use jiff::{SignedDuration, Timestamp};
use ring::digest::{SHA256, digest};
use sfha_proto::Secret;

use crate::Result;
use crate::context::Context;
use crate::http::hex;

/// Credentials are renewed this long before they expire.
const EXPIRY_MARGIN: SignedDuration = SignedDuration::from_mins(2);

/// The options that tell accounts apart, besides the credentials.
const ACCOUNT_OPTIONS: [&str; 4] = ["api_url", "auth_url", "metadata_url", "region"];

/// Entries by account and name.
type Accounts = BTreeMap<String, BTreeMap<String, Entry>>;

/// Shared by all calls of a daemon; a clone is the same memory.
#[derive(Clone, Default)]
pub struct Memory {
    accounts: Arc<Mutex<Accounts>>,
    /// Older entries are ignored.
    since: Option<Instant>,
}

struct Entry {
    value: Secret<String>,
    read_at: Instant,
    expires: Timestamp,
}

impl Memory {
    /// For a test: it asks for everything again. What it cannot read stays known to other calls.
    #[must_use]
    pub fn afresh(&self) -> Self {
        Self { since: Some(Instant::now()), ..self.clone() }
    }

    fn lock(&self) -> MutexGuard<'_, Accounts> {
        self.accounts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Context {
    fn account(&self) -> String {
        let secret = self.setup.secret.as_ref().map(Secret::reveal);
        let all = format!("{:?}", (self.setup.via, ACCOUNT_OPTIONS.map(|key| self.optional(key)), secret));
        hex(digest(&SHA256, Secret::new(all).reveal().as_bytes()).as_ref())
    }

    pub fn recall(&self, name: &str) -> Option<String> {
        let accounts = self.setup.memory.lock();
        let entry = accounts.get(&self.account())?.get(name)?;
        let is_recent = self.setup.memory.since.is_none_or(|since| entry.read_at >= since);
        (is_recent && Timestamp::now() + EXPIRY_MARGIN < entry.expires).then(|| entry.value.reveal().clone())
    }

    pub fn keep(&self, name: &str, value: &str, expires: Timestamp) {
        let entry = Entry { value: value.into(), read_at: Instant::now(), expires };
        self.setup.memory.lock().entry(self.account()).or_default().insert(name.to_owned(), entry);
    }

    /// A value that does not expire. `read` only runs if it is not known.
    pub async fn remembered(&self, name: &str, read: impl Future<Output = Result<String>>) -> Result<String> {
        if let Some(known) = self.recall(name) {
            return Ok(known);
        }
        read.await.inspect(|value| self.keep(name, value, Timestamp::MAX))
    }

    /// Temporary credentials can be revoked before they expire.
    pub fn forget_credentials(&self) {
        if let Some(entries) = self.setup.memory.lock().get_mut(&self.account()) {
            entries.retain(|_, entry| entry.expires == Timestamp::MAX);
        }
    }
}
