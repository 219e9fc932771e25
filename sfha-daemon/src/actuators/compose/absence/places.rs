//! The places that a project mounts outside its replicated folders, and what this node has there.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use sfha_proto::readiness::Obstacle;
use tokio::time::{Instant, sleep};

use super::super::Project;
use super::super::data::{self, Store};
use super::super::model::Model;
use super::super::mounts::{Mount, Storage, is_inside, list};
use super::super::notes::Note;
use super::books::{Books, Terms};
use super::sight::Looks;
use super::{Book, Case, Content, Medium, Role, Sight, Site, Verdict};
use crate::io::docker::{self, Container, Info};

/// How long the first start of a project waits for the other nodes to look, before it reports that data is missing.
const HEARING_TIME: Duration = Duration::from_secs(15);
const HEARING_INTERVAL: Duration = Duration::from_millis(200);

/// In a key, it separates a mounted folder from a disk inside it.
const INSIDE: &str = "//";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Folder,
    Named,
    Anonymous,
}

#[derive(Clone)]
struct Place {
    kind: Kind,
    path: String,
    is_written: bool,
    has_container: bool,
    /// For an anonymous volume, the folder of the named one that replaces it in an import.
    successor: Option<String>,
    /// The Compose services that mount it.
    services: BTreeSet<String>,
}

impl Place {
    /// An anonymous volume outlasts its container, which a prune removes on a node that is not the holder.
    fn path_by<'a>(&'a self, key: &str, book: &'a Book) -> &'a str {
        book.anonymous.get(key).filter(|_| !self.has_container).unwrap_or(&self.path)
    }
}

/// A Docker volume of a project that is not replicated.
pub struct Volume<'a> {
    pub name: &'a str,
    /// The Compose services that mount it.
    pub services: &'a BTreeSet<String>,
    /// It is not meant to be each node's own.
    pub is_only_copy: bool,
}

fn name_of_volume(folder: &str) -> Option<&str> {
    folder.strip_suffix("/_data")?.rsplit('/').next()
}

/// A place, and what is there. There is no sight while its disk is slow to answer.
struct Found {
    key: String,
    role: Role,
    sight: Option<Sight>,
    services: BTreeSet<String>,
}

impl Found {
    fn case<'a>(&'a self, terms: &'a Terms) -> Option<Case<'a>> {
        Some(Case { key: &self.key, role: self.role, sight: self.sight.as_ref()?, me: &terms.me })
    }

    fn verdict(&self, terms: &Terms, book: &Book) -> Option<Verdict> {
        Some(book.verdict(&self.case(terms)?, &terms.others))
    }
}

/// The places of one project.
#[derive(Default)]
pub struct Places {
    /// By a key that is the same on all nodes: a path, the name of a Docker volume, or `SERVICE:PATH`.
    all: BTreeMap<String, Place>,
    docker_root: String,
    looks: Looks,
}

impl Places {
    /// For a project that is about to start. The first start waits a moment for the books of the other nodes.
    pub async fn at_start(
        project: &Project,
        model: &Model,
        info: &Info,
        replicated: &[String],
    ) -> io::Result<Self> {
        let (mut places, deadline) = (Self::default(), Instant::now() + HEARING_TIME);
        let containers = docker::containers_of_name(model.name()).await?;
        places.read(model, info, &data::stores(model, info, replicated).await?, &containers).await?;
        while places.verdicts(project, None).await.contains(&Some(Verdict::Unheard))
            && Instant::now() < deadline
        {
            sleep(HEARING_INTERVAL).await;
        }
        Ok(places)
    }

    /// Whether the containers of a Compose service have to wait for their data.
    pub async fn lack_for(&mut self, project: &Project, service: &str) -> bool {
        self.verdicts(project, Some(service)).await.iter().any(|it| *it != Some(Verdict::Start))
    }

    async fn verdicts(&mut self, project: &Project, service: Option<&str>) -> Vec<Option<Verdict>> {
        let Some((terms, book)) = project.noted::<(Terms, Book)>(Note::Book) else {
            return Vec::from_iter(self.of(service).map(|_| Some(Verdict::Unheard)));
        };
        self.find(&terms, &book, service).await.iter().map(|it| it.verdict(&terms, &book)).collect()
    }

    /// Enters in the project's book what this node has now, and returns the first thing that it lacks. Only the
    /// containers of the Compose services in `running` run, and only if the project `is_held`.
    pub async fn watch(
        &mut self,
        books: &Books,
        terms: &Terms,
        is_held: bool,
        running: &BTreeSet<&str>,
    ) -> Option<(Obstacle, String)> {
        let all = self.find(terms, &books.of(&terms.unit), None).await;
        books.change(&terms.unit, |book| {
            for (found, case) in all.iter().filter_map(|it| Some((it, it.case(terms)?))) {
                // A container is about to start on a folder that has just come.
                let has_come = case.role != Role::Volume && case.sight.content == Content::Files;
                let is_in_use =
                    is_held && (has_come || found.services.iter().any(|it| running.contains(it.as_str())));
                match case.sight.content {
                    Content::Nothing if is_in_use && case.key.contains(INSIDE) => {
                        book.forget(case.key, case.me)
                    }
                    _ => book.learn(&case, is_in_use),
                }
            }
            let is_plain = |key: &String| all.iter().any(|it| it.key == *key);
            book.anonymous.retain(|key, _| is_plain(key));
            for (key, place) in self
                .all
                .iter()
                .filter(|(key, it)| it.kind == Kind::Anonymous && it.has_container && is_plain(key))
            {
                book.anonymous.insert(key.clone(), place.path.clone());
            }
            book.looked.extend(all.iter().all(|it| it.sight.is_some()).then(|| terms.me.clone()));
        });
        let book = books.of(&terms.unit);
        all.iter().find_map(|found| {
            let path = match found.key.starts_with('/') {
                true => found.key.replace(INSIDE, "/"),
                false => found.sight.as_ref()?.site.real.clone(),
            };
            match found.verdict(terms, &book)? {
                Verdict::Start => None,
                // The other nodes answer within moments.
                Verdict::Unheard if !is_held => None,
                Verdict::Absent => Some((Obstacle::NoData, path)),
                Verdict::Unheard if found.role != Role::Volume => Some((Obstacle::NoData, path)),
                Verdict::Elsewhere | Verdict::Unheard => Some((Obstacle::VolumeElsewhere, found.key.clone())),
            }
        })
    }

    /// Lists the places of this version of the project.
    pub async fn read(
        &mut self,
        model: &Model,
        info: &Info,
        stores: &[Store],
        containers: &[Container],
    ) -> io::Result<()> {
        let mut all = BTreeMap::<String, Place>::new();
        let mut add = |key: &str, kind, path: &str, service: &str, is_written| {
            let has_container = containers.iter().any(|it| it.service() == service);
            let new = || Place {
                kind,
                path: path.to_owned(),
                is_written,
                has_container,
                successor: None,
                services: BTreeSet::new(),
            };
            let place = all.entry(key.to_owned()).or_insert_with(new);
            place.is_written |= is_written;
            place.services.insert(service.to_owned());
        };
        for (service, entry) in model.services() {
            for Mount { source, is_written, .. } in list(&entry["volumes"]).filter_map(Mount::read) {
                let Some(source) = source else { continue };
                let storage = match source.starts_with('/') {
                    true => Storage::Folder(source.to_owned()),
                    false if model.section("volumes").any(|(key, _)| key == source) => {
                        data::storage(model, source).await?
                    }
                    false => continue,
                };
                match storage {
                    Storage::Folder(path) => {
                        let path = PathBuf::from_iter(Path::new(&path.replace("$$", "$")).components());
                        add(
                            &path.to_string_lossy(),
                            Kind::Folder,
                            &path.to_string_lossy(),
                            service,
                            is_written,
                        );
                    }
                    Storage::Docker => {
                        let name = model.volume_name(source);
                        add(&name, Kind::Named, &info.folder_of_volume(&name), service, is_written);
                    }
                    // Docker does not start a container whose share it cannot mount.
                    Storage::Elsewhere => {}
                }
            }
        }
        for (service, target, path) in stores.iter().filter_map(|it| it.anonymous(containers)) {
            add(&format!("{service}:{target}"), Kind::Anonymous, path, service, true);
        }
        for store in stores {
            let key = store.anonymous(containers).map(|(service, target, _)| format!("{service}:{target}"));
            if let Some(place) = key.and_then(|it| all.get_mut(&it)) {
                place.successor = store.folder().map(str::to_owned);
            }
        }
        all.retain(|_, it| it.kind != Kind::Folder || data::may_hold_data(&it.path, &info.docker_root_dir));
        (self.all, self.docker_root) = (all, info.docker_root_dir.clone());
        Ok(())
    }

    /// The names of the Docker volumes that `count`, that are not replicated, and whose newest files are on this node.
    pub fn current_volumes(
        &self,
        books: &Books,
        terms: &Terms,
        count: impl Fn(&Volume<'_>) -> bool,
    ) -> BTreeSet<String> {
        let book = books.of(&terms.unit);
        let current = |(key, place): (&String, &Place)| {
            let named = name_of_volume(place.successor.as_ref().unwrap_or(&place.path))?;
            let name = name_of_volume(place.path_by(key, &book))?;
            let is_current = data::replicated_volume(named, &terms.replicated).is_none()
                && book.last.get(key).is_some_and(|it| it.node == terms.me && it.has_files);
            let volume = Volume { name, services: &place.services, is_only_copy: !terms.local_data };
            (is_current && count(&volume)).then(|| name.to_owned())
        };
        self.all.iter().filter(|(_, it)| it.kind != Kind::Folder).filter_map(current).collect()
    }

    /// The paths at which the last container of a Compose service has had anonymous volumes on this node. Each comes with
    /// the name of its volume, unless another node has run the service since.
    pub fn last_anonymous(project: &Project, service: &str) -> Vec<(String, Option<String>)> {
        let Some((terms, book)) = project.noted::<(Terms, Book)>(Note::Book) else { return Vec::new() };
        let own = book.anonymous.iter().filter_map(|(key, path)| {
            let target = key.strip_prefix(service)?.strip_prefix(':')?;
            let is_last = book.last.get(key).is_some_and(|it| it.node == terms.me);
            Some((target.to_owned(), name_of_volume(path).filter(|_| is_last).map(str::to_owned)))
        });
        own.collect()
    }

    fn of(&self, service: Option<&str>) -> impl Iterator<Item = (&String, &Place)> {
        self.all.iter().filter(move |(_, it)| service.is_none_or(|name| it.services.contains(name)))
    }

    /// Looks at the places, and at the disks that are or were mounted inside them.
    async fn find(&mut self, terms: &Terms, book: &Book, service: Option<&str>) -> Vec<Found> {
        let (mut all, mut left) =
            (Vec::new(), Vec::from_iter(self.of(service).map(|(key, it)| (key.clone(), it.clone()))));
        while let Some((key, place)) = left.pop() {
            if is_inside(&place.path, &terms.replicated)
                || data::replicated_volume(&key, &terms.replicated).is_some()
            {
                continue;
            }
            let (mut sight, inner) =
                self.looks.at(place.path_by(&key, book)).await.map(|it| (it.sight, it.inner)).unzip();
            let real = sight.as_ref().map_or(&place.path, |it| &it.site.real);
            let is_data = place.kind != Kind::Folder || data::may_hold_data(real, &self.docker_root);
            if is_inside(real, &terms.replicated) || !is_data {
                continue;
            }
            let role = match place.kind {
                _ if !place.is_written => Role::Provided,
                _ if terms.local_data => Role::Local,
                _ if is_inside(real, &terms.excluded) => Role::Provided,
                Kind::Folder if sight.as_ref().is_some_and(|it| it.medium == Medium::Share) => Role::Provided,
                Kind::Folder => Role::Folder,
                Kind::Named | Kind::Anonymous => Role::Volume,
            };
            if let Some(sight) = sight.as_mut().filter(|_| place.kind != Kind::Folder) {
                sight.medium = Medium::System;
                if place.kind == Kind::Anonymous {
                    // Each new container gets another one.
                    sight.site = Site::default();
                }
            }
            if place.kind == Kind::Folder && !key.contains(INSIDE) {
                let start = format!("{key}{INSIDE}");
                let known =
                    book.last.keys().chain(book.sites.keys()).filter_map(|it| it.strip_prefix(&start));
                for name in BTreeSet::from_iter(known.map(str::to_owned).chain(inner.into_iter().flatten())) {
                    let disk = Place { path: format!("{key}/{name}"), is_written: false, ..place.clone() };
                    left.push((format!("{start}{name}"), disk));
                }
            }
            all.push(Found { key, role, sight, services: place.services });
        }
        all.sort_by(|a, b| a.key.cmp(&b.key));
        all
    }
}
