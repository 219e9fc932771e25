//! One look at a running project: follows its containers, starts what is due, and tells the daemon how it is.

use anyhow::{Context as _, Result, bail, ensure};
use sd_notify::NotifyState;
use sfha_drivers::volume::is_docker_stopped;
use sfha_proto::status::{ContainerProblem, ProjectFailure};
use tokio::time::Instant;

use super::super::Version;
use super::super::notes::{Note, Report};
use super::super::standing::{self, Standing};
use super::super::supervision::{Life, Observation, Policy, Supervision};
use super::super::watched::Watched;
use super::Run;
use super::launch::{LACK_INTERVAL, Slot};
use crate::io::docker::Container;

impl Run<'_> {
    /// Fails if the project has failed. That Docker does not answer is no failure while its owner stops or starts it.
    pub(super) async fn tend(&mut self, has_changed: bool) -> Result<()> {
        let outcome = self.look_once(has_changed).await;
        if is_docker_stopped() {
            self.owner.notice_docker_stop();
        }
        let is_meant = self.is_ready() && self.owner.has_stopped_docker_within(self.settings.start_timeout);
        match outcome {
            Err(error) if is_meant && error.downcast_ref() == Some(&ProjectFailure::NoDocker) => Ok(()),
            outcome => outcome,
        }
    }

    /// Docker stops the containers as it ends. One that has lost its `live-restore` does so as it starts.
    fn notice_ends_with_docker(&mut self) -> bool {
        let is_restarting = is_docker_stopped() || self.project.awaits_docker();
        for watched in self.watched.iter_mut().filter(|it| is_restarting && it.has_ended()) {
            watched.observe(Observation::EndedWithDocker);
        }
        is_restarting
    }

    /// In maintenance, and while Docker is stopped, it only watches.
    async fn look_once(&mut self, has_changed: bool) -> Result<()> {
        let awaits_docker = self.notice_ends_with_docker();
        let may_act = !(self.is_ready() && (self.project.is_maintained() || is_docker_stopped()));
        let has_ended = self.watched.iter().any(Watched::has_ended);
        let mut has_answer = false;
        if has_changed || has_ended || awaits_docker {
            let followed = async { self.follow(self.containers().await?).await }.await;
            has_answer = followed.is_ok();
            // Containers that run need no answer from Docker.
            if has_ended && may_act {
                followed?;
            }
        }
        self.watched.iter_mut().for_each(|it| it.observe(Observation::Runs));
        if may_act {
            self.follow_owner().await;
            self.settle_vanished().await;
            while self.launch().await? {}
            self.judge()?;
            self.restart_due().await?;
        }
        if awaits_docker && has_answer && !is_docker_stopped() {
            self.project.forget(Note::Docker);
        }
        self.record_stops().await;
        self.report();
        let is_starting = self.slots.keys().any(|it| self.standing(it) == Standing::Pending);
        if self.is_ready() || !is_starting || self.is_late() {
            self.publish().await;
            if self.start.take().is_some() {
                self.project.forget(Note::Asked);
                sd_notify::notify(&[NotifyState::Ready])?;
            }
        }
        if self.is_ready() && may_act {
            self.tend_dormant().await?;
        }
        Ok(())
    }

    /// Whether most of the start timeout is over. The containers that run must not be stopped for those that wait.
    pub(super) fn is_late(&self) -> bool {
        self.begun.elapsed() >= self.settings.start_timeout * 4 / 5
    }

    pub(super) async fn containers(&self) -> Result<Vec<Container>> {
        self.book.lock().await.look().await.context(ProjectFailure::NoDocker)
    }

    /// A database that creates its files passes its check for a moment before it serves.
    fn is_early(&self) -> bool {
        self.watched.iter().any(Watched::is_ahead_of_docker)
    }

    pub(super) async fn watch(&mut self, container: Container) -> &mut Watched {
        let own = self.book.lock().await.policies.get(&container.id).copied();
        let policy = own.unwrap_or_else(|| Policy::of(self.prepared.written.service(container.service())));
        let has_passed = self.passed.contains(&container.id);
        let supervision = Supervision::new(policy, has_passed, self.settings.start_timeout, Instant::now());
        self.owner.hashes.insert(container.config_hash().to_owned());
        self.watched.retain(|it| it.container.id != container.id);
        self.watched.push_mut(Watched::new(container, supervision))
    }

    /// Takes `all` containers that the project has now.
    pub(super) async fn follow(&mut self, all: Vec<Container>) -> Result<()> {
        self.notice_ends_with_docker();
        let is_gone = |watched: &mut Watched| !all.iter().any(|it| it.id == watched.container.id);
        for Watched { container, supervision, .. } in Vec::from_iter(self.watched.extract_if(.., is_gone)) {
            // A prune removes jobs that have ended. They still run at the next start.
            let service = container.service().to_owned();
            if matches!(supervision.life, Life::Ended { .. }) {
                self.slots.insert(service, Slot::Empty);
            } else if supervision.life != Life::Stopped
                && all.iter().all(|it| it.service() != service)
                && !container.was_asked_to_stop().await.unwrap_or(true)
            {
                self.slots.insert(service, Slot::Vanished(Box::new(container), Instant::now()));
            }
            self.owner.notice_removal();
        }
        let is_early = self.is_early();
        for container in all {
            ensure!(!self.project.has_escaped(&container), "{}: {}", container.name, ProjectFailure::Escaped);
            if !self.watched.iter().any(|it| it.container.id == container.id)
                && self.is_owners(&container).await
            {
                self.owner.notice_container(&container, self.project.has_created(&container));
                let slot = self.slots.insert(container.service().to_owned(), Slot::Launched);
                let misses_data = matches!(slot, Some(Slot::Waiting(Standing::Lacking(_), _)))
                    && self.lacks(container.service()).await;
                self.watch(container.clone()).await.misses_data = misses_data;
            }
            if let Some(watched) = self.watched.iter_mut().find(|it| it.container.id == container.id)
                && watched.update(container, is_early).await.context(ProjectFailure::NoDocker)?
            {
                self.owner.notice_start();
            }
        }
        Ok(())
    }

    /// Whether a container that is not watched yet is the work of the project's owner.
    async fn is_owners(&self, container: &Container) -> bool {
        match self.slots.get(container.service()) {
            Some(Slot::Waiting(Standing::Pending, _)) => false,
            Some(Slot::Waiting(..) | Slot::Stopped) => container.state.running,
            _ => container.state.running || !self.book.lock().await.is_old(container),
        }
    }

    pub(super) fn standing(&self, service: &str) -> Standing {
        let own = || self.watched.iter().filter(|it| it.container.service() == service);
        // A tool may keep the container that it has replaced.
        let is_replaced = |old: &Container| {
            !old.state.running
                && own().any(|it| it.container.state.running && it.container.number() == old.number())
        };
        let worst =
            own().filter(|it| !is_replaced(&it.container)).map(|it| it.supervision.standing(Instant::now()));
        match (self.slots.get(service), worst.max_by_key(Standing::weight)) {
            (Some(Slot::Waiting(standing, _)), _) => standing.clone(),
            _ if self.dormant.get(service).is_some_and(|it| it.lacks_image) => {
                Standing::Lacking(ContainerProblem::NoImage)
            }
            (Some(Slot::Stopped), _) => Standing::Left(ContainerProblem::Stopped),
            (Some(Slot::Vanished(..)), _) => Standing::Troubled(ContainerProblem::Restarting),
            (_, Some(Standing::Runs)) if own().any(|it| it.misses_data) => {
                Standing::Lacking(ContainerProblem::NoData)
            }
            (_, Some(standing)) => standing,
            (Some(Slot::Launched), None) => Standing::Left(ContainerProblem::Removed),
            (Some(Slot::Empty) | None, None) => Standing::Done,
        }
    }

    fn judge(&self) -> Result<()> {
        let all = Vec::from_iter(self.slots.keys().map(|it| (it.as_str(), self.standing(it))));
        match standing::failure(all.iter().map(|(service, standing)| (*service, standing))) {
            Some(reason) => bail!(reason),
            None => Ok(()),
        }
    }

    pub(super) async fn restart_due(&mut self) -> Result<()> {
        let is_early = self.is_early();
        for index in 0..self.watched.len() {
            let Watched { container, misses_data, .. } = &self.watched[index];
            let has_got_data = *misses_data && !self.lacks(container.service()).await;
            let watched = &mut self.watched[index];
            watched.misses_data &= !has_got_data;
            let is_due = (has_got_data && matches!(watched.supervision.life, Life::Running { .. }))
                || watched.supervision.is_restart_due(Instant::now());
            if !is_due && !watched.notice_lost_network().await {
                continue;
            }
            let container = &self.watched[index].container;
            if !container.state.running && self.lacks(container.service()).await {
                self.watched[index].observe(Observation::Held(LACK_INTERVAL));
            } else {
                self.watched[index].restart(is_early).await.context(ProjectFailure::NoDocker)?;
            }
        }
        Ok(())
    }

    fn report(&mut self) {
        let problem = |service: &str| match self.standing(service) {
            Standing::Runs if !self.prepared.written.has_service(service) && self.owner.is_done() => {
                Some(ContainerProblem::NotInProject)
            }
            standing => standing.problem(),
        };
        let problems = self.slots.keys().filter_map(|it| Some((it.clone(), problem(it)?)));
        let mut report = Report { problems: problems.collect(), is_with_owner: false };
        report.is_with_owner = report.problems.values().any(ContainerProblem::is_meant)
            || self.owner.has_started_within(self.settings.start_timeout);
        if self.report != report {
            self.report = report;
            self.project.note(Note::Report, &self.report);
        }
        for watched in self.watched.iter().filter(|it| it.supervision.has_passed) {
            if self.passed.insert(watched.container.id.clone()) {
                self.project.note(Note::Passed, &self.passed);
            }
        }
    }

    /// Tells the daemon, and through it the other nodes, which version runs.
    async fn publish(&mut self) {
        let record = self.book.lock().await.record.clone();
        if self.published.as_ref().is_some_and(|it| it.is_of(&record, &self.info)) {
            return;
        }
        let (written, surroundings) = (&self.prepared.written, self.prepared.surroundings.clone());
        let version = Version::of(written, &self.info, surroundings, &record).await;
        self.project.note(Note::Networks, &version.networks);
        self.project.note(Note::LastVersion, &version);
        self.project.note(Note::Version, &version);
        self.published = Some(version);
    }
}
