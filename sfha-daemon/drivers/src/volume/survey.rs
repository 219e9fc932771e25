//! Surveys what this node has in the folders that are to be replicated, and what else uses them. A survey
//! changes nothing.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};
use sfha_core::config::docker;
use sfha_proto::replication::DriverProblem::FolderInUse;
use sfha_proto::volume::FolderUsers;

use super::image::{self, Image};
use super::protocol::{Survey, Unfit};
use super::report::problem;
use super::{containers, dockerd, folders, inventory, mirror, open_files, parents, tree, view};
use crate::plan::volume::folder::{Content, must_be_left};
use crate::plan::volume::state::Handle;

/// A program that closes its file within this time does not count as keeping it open.
const WRITE_TIME: Duration = Duration::from_secs(3);

const MAX_NAMED: usize = 10;

/// Surveys the folders at `paths`.
pub fn survey(name: &str, paths: &[String], unit: &str) -> Result<Survey, Unfit> {
    let image = Image::of(name);
    let unfit = |error, path: Option<&String>| Unfit { problem: problem(&error), path: path.cloned() };
    image::check_host().and_then(|()| inventory::check_all()).map_err(|error| unfit(error, None))?;
    let room = image::room(&image.file) + image.allocated() + image.provisional().allocated();
    let room = room - (image::length_for(room) - room);
    let mut survey = Survey { room, has_image: image.file.exists(), ..Survey::default() };
    let replaced = view::replaced_folders(unit);
    for path in paths {
        let inner = replaced.iter().filter(|it| Path::new(it).starts_with(path));
        let inner = Vec::from_iter(inner.map(|it| tree::measure(it.as_ref())));
        let examine = || {
            folders::check(&image.top, path)?;
            let content = if replaced.contains(path) { Content::Files } else { folders::content(path)? };
            let (bytes, files) =
                inner.iter().fold(tree::measure(path.as_ref()), |sum, it| (sum.0 + it.0, sum.1 + it.1));
            survey.bytes.push(bytes);
            survey.files += files;
            survey.compares |= content == Content::Files && !mirror::has_reliable_times(path.as_ref());
            survey.contents.push(content);
            survey.rights.extend(parents::rights_of(Path::new(path).ancestors()));
            survey.absent.extend((content == Content::Absent).then(|| path.clone()));
            survey.users.push(check_replaceable(path, unit)?);
            Ok(())
        };
        view::without_mounts(unit, &image.top, examine).map_err(|error| unfit(error, Some(path)))?;
    }
    survey.users.retain(|it| !it.containers.is_empty() || !it.programs.is_empty());
    Ok(survey)
}

/// As [`other_users`], but also fails if a program is in the folder and no lock could keep it from writing
/// to the original.
pub fn check_replaceable(folder: &str, unit: &str) -> Result<FolderUsers> {
    let users = other_users(folder, unit)?;
    let has_visitors = !users.programs.is_empty() && folders::content(folder)? == Content::Files;
    let is_safe = !must_be_left(has_visitors, || tree::is_lockable(folder.as_ref()));
    ensure!(is_safe, FolderInUse.about(&users.programs.join(", ")));
    Ok(users)
}

/// Fails if another container or program uses a folder that is copied to another path. Nothing takes the place of such
/// a folder, so its users would go on with the old files.
pub fn check_unshared(folder: &str, unit: &str) -> Result<()> {
    let users = other_users(folder, unit)?;
    let names = [users.containers, users.programs].concat();
    ensure!(names.is_empty(), FolderInUse.about(&names.join(", ")));
    Ok(())
}

/// Lists the other containers and programs that use a folder. Fails if a program that sfha does not stop keeps a file
/// open for writing.
pub fn other_users(folder: &str, unit: &str) -> Result<FolderUsers> {
    let is_docker = unit == docker::UNIT;
    let containers = if is_docker { Vec::new() } else { containers::using(folder)? };
    let mut handles = open_files::find(folder.as_ref());
    let units = [unit, "sfha.service"].into_iter().filter(|it| !it.is_empty()).map(|it| format!("/{it}"));
    let mut groups = Vec::from_iter(units.chain(containers.iter().map(|it| it.id.clone())));
    if is_docker {
        groups.extend(["/docker.service", "/containerd.service"].map(str::to_owned));
        groups.extend(containers::ids_of_all()?);
        // All programs see the mount by which a Docker volume stands for this folder. It ends with Docker.
        let [root, _] = dockerd::roots()?;
        handles.retain(|it| !it.link.starts_with(format!("/proc/{}/root{root}", it.pid)));
    }
    handles.retain(|it| !it.is_of(&groups));
    open_files::wait_closed(&handles, WRITE_TIME)?;
    // Each file has been closed once. A program that has opened it again is no different from one that does so later.
    handles.retain(|it| it.is_folder && it.is_open());
    let programs = BTreeSet::from_iter(handles.iter().map(Handle::program));
    Ok(FolderUsers {
        node: String::new(),
        folder: folder.to_owned(),
        containers: containers.iter().filter(|it| !it.is_of(unit)).map(|it| it.name().to_owned()).collect(),
        programs: programs.into_iter().take(MAX_NAMED).collect(),
    })
}
