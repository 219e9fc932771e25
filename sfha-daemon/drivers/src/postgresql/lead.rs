//! `lead`: promotes the server, and sets the replicas that commits wait for.

use std::num::NonZeroU32;
use std::time::Duration;

use anyhow::{Result, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ring::digest::{SHA256, digest};
use ring::{hmac, pbkdf2};
use sfha_proto::replication::DriverProblem;

use super::server::{ROLE, Server};
use super::settings::IS_SAFE;
use crate::system::{self, soon};

const RELOAD_TIMEOUT: Duration = Duration::from_secs(3);

/// Ends sfha's file once all that a change needs is done: a call can be killed at any point.
const IN_EFFECT: &str = "# in effect\n";

const ITERATIONS: NonZeroU32 = NonZeroU32::new(4096).expect("it is not zero");

/// The value of `synchronous_standby_names` that waits for all these nodes.
fn standby_names(nodes: &str) -> String {
    let quoted: Vec<String> = nodes.split_whitespace().map(|node| format!("\"{node}\"")).collect();
    if quoted.is_empty() { String::new() } else { format!("ANY {} ({})", quoted.len(), quoted.join(", ")) }
}

/// What PostgreSQL stores of a password (RFC 5803). The password is random, so the salt need not be.
fn verifier(password: &str) -> String {
    let (salt, mut salted) = (ROLE.as_bytes(), [0; 32]);
    pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, ITERATIONS, salt, password.as_bytes(), &mut salted);
    let key = |name: &[u8]| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &salted), name);
    let (stored, server) = (digest(&SHA256, key(b"Client Key").as_ref()), key(b"Server Key"));
    let [salt, stored, server] = [salt, stored.as_ref(), server.as_ref()].map(|bytes| STANDARD.encode(bytes));
    format!("SCRAM-SHA-256${ITERATIONS}:{salt}${stored}:{server}")
}

impl Server<'_> {
    pub fn lead(&self) -> Result<()> {
        ensure!(system::data_id(&self.data)?.as_ref() == Some(&self.call.data_id), DriverProblem::OtherData);
        let wanted = standby_names(if self.call.is_synchronous { &self.call.wait_for } else { "" });
        let verifier = verifier(&self.call.password);
        let [is_replica, has_role, is_safe, names] = self.row(&format!(
            "select pg_is_in_recovery(), \
             exists (select from pg_authid where rolname = '{ROLE}' and rolpassword = '{verifier}'), {IS_SAFE}, \
             current_setting('synchronous_standby_names')"
        ))?;
        let (is_replica, setting) = (is_replica == "t", format!("synchronous_standby_names = '{wanted}'\n"));
        let before = self.configured()?;
        let is_set = names == wanted && before.ends_with(&format!("{setting}{IN_EFFECT}"));
        if self.admit_nodes()? || is_replica || !is_set {
            self.configure(&setting)?;
            self.reload()?;
            let is_read = || Ok(self.sql("show synchronous_standby_names")? == wanted);
            ensure!(soon(RELOAD_TIMEOUT, is_read)?, DriverProblem::Overridden);
            if is_replica {
                self.promote()?;
            } else {
                // Commits only begin to wait once the checkpointer has read the setting.
                let did_wait = !names.is_empty() && before.ends_with(IN_EFFECT);
                let checkpoint = if did_wait || wanted.is_empty() { "" } else { "checkpoint;" };
                // Commits that already wait are only released by a replica's next answer.
                self.sql(&format!("{checkpoint} select pg_logical_emit_message(true, 'sfha', '')"))?;
            }
            self.configure(&format!("{setting}{IN_EFFECT}"))?;
        }
        if has_role != "t" {
            self.create_role(&verifier)?;
        }
        if let Err(error) = self.mirror_settings() {
            println!("warning: {error:#}");
        }
        if is_safe != "t" && self.call.is_synchronous {
            println!("warning: {}", DriverProblem::UnsafeSettings);
        }
        Ok(())
    }

    fn promote(&self) -> Result<()> {
        // Two promotions can choose the same timeline. The new history is a copy of its parent's, comments included, so
        // the generation tells them apart.
        let (timeline, _) = self.replayed()?;
        for (_, path) in self.histories()?.range(timeline..) {
            system::write(
                path,
                format!("{}# generation {}\n", system::read(path)?, self.call.generation),
                0o600,
            )?;
        }
        self.set_stage(None)?;
        // pg_promote() itself only polls every 100 ms.
        let promote = "do $$ begin if pg_is_in_recovery() then perform pg_promote(false); end if; \
                       while pg_is_in_recovery() loop perform pg_sleep(0.005); end loop; end $$";
        self.sql(promote).map(drop)
    }

    /// The role gets what pg_rewind(1) needs. Connections with an earlier password end.
    fn create_role(&self, verifier: &str) -> Result<()> {
        let statements = format!(
            "do $$ begin if to_regrole('{ROLE}') is null then create role {ROLE} in role pg_checkpoint; end if; end $$;
             grant connect on database postgres to {ROLE};
             grant execute on function pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean),
                 pg_read_binary_file(text), pg_read_binary_file(text, bigint, bigint, boolean) to {ROLE};
             alter role {ROLE} login replication password '{verifier}';
             select pg_terminate_backend(pid) from pg_stat_activity where usename = '{ROLE}'"
        );
        self.sql(&statements).map(drop)
    }
}
