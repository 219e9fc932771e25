//! `lead`: promotes the server, and sets the replicas that commits wait for.

use std::num::NonZeroU32;
use std::time::Duration;

use anyhow::{Result, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ring::digest::{SHA256, digest};
use ring::{hmac, pbkdf2};
use sfha_proto::replication::DriverProblem;

use super::lost_log::SEGMENTS;
use super::server::{ROLE, Server, is_closed};
use super::settings::IS_SAFE;
use super::shared::ANNOUNCED;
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
        let setting = format!("synchronous_standby_names = '{wanted}'\n");
        let admitted = self.admit_nodes();
        // Somebody may have put the file of a replica beside a primary.
        let is_new = self.is_replica() && !self.configured()?.ends_with(IN_EFFECT);
        if is_new {
            self.configure(&setting)?;
            // A closed server is checked once it is promoted.
            self.reload_until(&wanted)
                .or_else(|error| if is_closed(&error) { Ok(()) } else { Err(error) })?;
            self.promote()?;
        }
        let verifier = verifier(&self.call.password);
        // If the driver is logged in as the role, that has its password.
        let ([has_role, is_safe, announced, last, first, names], survey) = self.row_and_survey(&format!(
            "select current_setting('is_superuser') as is_superuser, true as has_role \\gset
             \\if :is_superuser
             select exists (select from pg_authid where rolname = '{ROLE}' and rolpassword = '{verifier}'
                 and rolcanlogin and pg_has_role(oid, 'pg_monitor', 'member')) as has_role \\gset
             \\endif
             select :'has_role', {IS_SAFE}, {ANNOUNCED}, {SEGMENTS}, current_setting('synchronous_standby_names')"
        ))?;
        // Before it may go on without its replicas.
        self.mend_log(&last, &first)?;
        let (before, in_effect) = (self.configured()?, format!("{setting}{IN_EFFECT}"));
        let is_read = names == wanted && survey.iter().all(|it| it.overriding().next().is_none());
        if is_new && is_read {
            self.configure(&in_effect)?;
        } else if !is_read || !before.ends_with(&in_effect) || matches!(admitted, Ok(true)) {
            self.configure(&setting)?;
            self.reload_until(&wanted)?;
            // Commits only begin to wait once the checkpointer has read the setting.
            let did_wait = !names.is_empty() && (is_new || before.ends_with(IN_EFFECT));
            let checkpoint = if did_wait || wanted.is_empty() { "" } else { "checkpoint;" };
            // Commits that already wait are only released by a replica's next answer.
            self.ask(
                "",
                &format!("{checkpoint} select pg_logical_emit_message(true, 'sfha', '')"),
                Duration::MAX,
            )?;
            self.configure(&in_effect)?;
        }
        // The clients need none of the rest, so it never fails the primary.
        let serve_copies = || {
            if has_role != "t" {
                self.create_role(&verifier)?;
            }
            admitted?;
            self.mirror_settings()?;
            survey.map_or(Ok(()), |survey| self.publish_settings(&survey, &announced))
        };
        if let Err(error) = serve_copies() {
            println!("warning: {error:#}");
        }
        if is_safe != "t" && self.call.is_synchronous {
            println!("warning: {}", DriverProblem::UnsafeSettings);
        }
        Ok(())
    }

    /// Returns once `synchronous_standby_names` has that value.
    fn reload_until(&self, wanted: &str) -> Result<()> {
        self.reload()?;
        let is_read = || {
            let ([names], survey) = self.row_and_survey("show synchronous_standby_names")?;
            if let Some(survey) = survey
                && self.disable_obstacles(&survey)?
            {
                return self.reload().map(|()| false);
            }
            Ok(names == wanted)
        };
        ensure!(soon(RELOAD_TIMEOUT, is_read)?, DriverProblem::Overridden);
        Ok(())
    }

    /// The role gets what pg_rewind(1) needs, and the driver in place of the superuser. Connections with an earlier password end.
    fn create_role(&self, verifier: &str) -> Result<()> {
        let statements = format!(
            "do $$ begin if to_regrole('{ROLE}') is null then create role {ROLE} in role pg_checkpoint; end if; end $$;
             grant pg_monitor to {ROLE};
             grant select on pg_file_settings to {ROLE};
             grant connect on database postgres to {ROLE};
             grant execute on function pg_show_all_file_settings(), pg_switch_wal(), pg_wal_replay_resume(),
                 pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean),
                 pg_read_binary_file(text), pg_read_binary_file(text, bigint, bigint, boolean) to {ROLE};
             alter role {ROLE} login replication password '{verifier}';
             select pg_terminate_backend(pid) from pg_stat_activity where usename = '{ROLE}'"
        );
        self.sql(&statements).map(drop)
    }
}
