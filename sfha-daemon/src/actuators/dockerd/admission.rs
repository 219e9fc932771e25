//! Keeps a container from starting without its disk.
//!
//! Docker starts containers by itself, and makes an empty folder where one is missing. On the holder, containerd therefore
//! finds `sfhad` under the name `runc`. It looks at the mounts of each new container, and then becomes the real `runc`.
//!
//! A container that lacks a library is held: it is created, but its program never begins. Docker takes it for running, so
//! no prune deletes it, or its Docker volumes.

use std::ffi::OsString;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::{env, fs};

use anyhow::{Context as _, Result};
use serde_json::Value;
use sfha_drivers::volume::dockerd::GATE;

use super::{Needs, unless_absent};
use crate::actuators::compose::Looks;

/// The name under which containerd calls this program.
pub const RUNTIME: &str = "runc";

/// The file that names Docker's `data-root`. Its owner may be editing `daemon.json`.
const ROOT: &str = "data-root";

/// The search path that systemd gives a unit.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// Puts this program in front of `runc` for the units of Docker that start from now on.
pub(super) fn install(root: &str) -> Result<()> {
    fs::write(Path::new(GATE).join(ROOT), root)?;
    std::os::unix::fs::symlink(sfha_proto::program_path("sfhad"), Path::new(GATE).join(RUNTIME))?;
    Ok(fs::write(Path::new(GATE).join("environment"), format!("PATH={GATE}:{PATH}\n"))?)
}

fn mark_of(id: impl AsRef<Path>) -> PathBuf {
    Path::new(GATE).join(id).with_added_extension("held")
}

/// Whether the last start of a container has not begun its program.
#[must_use]
pub fn is_held(id: &str) -> bool {
    mark_of(id).exists()
}

/// Takes the arguments of `runc`, which end with the ID of the container.
pub fn stand_in_for_runtime(arguments: &[OsString]) -> ExitCode {
    let Err(error) = pass_on(arguments) else { return ExitCode::SUCCESS };
    eprintln!("sfha: {error:#}");
    ExitCode::FAILURE
}

/// Only returns for the start of a container that is held.
fn pass_on(arguments: &[OsString]) -> Result<()> {
    let bundle = arguments.array_windows().find(|[it, _]| it == "--bundle").map(|[_, it]| Path::new(it));
    match (arguments, bundle) {
        ([.., verb, id], _) if verb == "start" && mark_of(id).exists() => return Ok(()),
        ([options @ .., id], Some(bundle)) if options.iter().any(|it| it == "create") => {
            match has_libraries(bundle)? {
                true => unless_absent(fs::remove_file(mark_of(id)))?,
                false => fs::write(mark_of(id), "")?,
            }
        }
        _ => {}
    }
    let real = env::split_paths(PATH).map(|it| it.join(RUNTIME)).find(|it| it.exists());
    Err(Command::new(real.context("there is no runc")?).args(arguments).exec().into())
}

fn has_libraries(bundle: &Path) -> Result<bool> {
    let Some(needs) = Needs::recall(&fs::read_to_string(Path::new(GATE).join(ROOT))?) else {
        return Ok(true);
    };
    let description: Value = serde_json::from_slice(&fs::read(bundle.join("config.json"))?)?;
    let mounts = description["mounts"].as_array().into_iter().flatten();
    let sources = Vec::from_iter(mounts.filter_map(|it| Some(it["source"].as_str()?.to_owned())));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build()?;
    Ok(runtime.block_on(needs.absent(&sources, &mut Looks::default())).is_empty())
}
