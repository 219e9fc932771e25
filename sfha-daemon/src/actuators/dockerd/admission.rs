//! Keeps a container from starting without its disk.
//!
//! Docker starts containers by itself, and makes an empty folder where one is missing. On the holder, containerd therefore
//! finds `sfhad` under the name `runc`. It looks at the mounts of each new container, and then becomes the real `runc`.

use std::ffi::OsString;
use std::io::Write as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::{env, fs};

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};
use sfha_drivers::volume::dockerd::{GATE, roots};

use super::{Needs, noted};
use crate::actuators::compose::Looks;

/// The name under which containerd calls this program.
pub const RUNTIME: &str = "runc";

/// The search path that systemd gives a unit.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// Puts this program in front of `runc` for the units of Docker that start from now on.
pub(super) fn install() -> Result<()> {
    std::os::unix::fs::symlink(sfha_proto::program_path("sfhad"), Path::new(GATE).join(RUNTIME))?;
    Ok(fs::write(Path::new(GATE).join("environment"), format!("PATH={GATE}:{PATH}\n"))?)
}

/// Takes the arguments of `runc`, and only returns if the container must not start, or if there is no `runc`.
#[must_use]
pub fn stand_in_for_runtime(arguments: &[OsString]) -> ExitCode {
    let option =
        |name: &str| arguments.array_windows().find(|[it, _]| it == name).map(|[_, it]| PathBuf::from(it));
    let is_new = arguments.iter().any(|it| it == "create");
    let Err(error) = option("--bundle").filter(|_| is_new).map_or(Ok(()), |it| admit(&it)).and_then(|()| {
        let real = env::split_paths(PATH).map(|it| it.join(RUNTIME)).find(|it| it.exists());
        Err::<std::convert::Infallible, _>(
            Command::new(real.context("there is no runc")?).args(arguments).exec().into(),
        )
    });
    // Docker shows the last error of this log.
    let line = json!({"level": "error", "msg": format!("sfha: {error:#}")});
    let log = option("--log").and_then(|it| fs::File::options().create(true).append(true).open(it).ok());
    if log.is_none_or(|mut it| writeln!(it, "{line}").is_err()) {
        eprintln!("sfha: {error:#}");
    }
    ExitCode::FAILURE
}

fn admit(bundle: &Path) -> Result<()> {
    // While its owner edits `daemon.json`, Docker goes on with the old one.
    let Some(needs) = roots().ok().and_then(|[root, _]| Needs::recall(&root)) else { return Ok(()) };
    let description: Value = noted(&bundle.join("config.json")).unwrap_or_default();
    let mounts = description["mounts"].as_array().into_iter().flatten();
    let sources = Vec::from_iter(mounts.filter_map(|it| Some(it["source"].as_str()?.to_owned())));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build()?;
    let absent = runtime.block_on(needs.absent(&sources, &mut Looks::default()));
    ensure!(
        absent.is_empty(),
        "{} is empty or not mounted on this node. Mount it, or create the file .sfha-accept in it",
        absent.join(", ")
    );
    Ok(())
}
