//! What a run takes over from the runs before it, on any node.

use std::{fs, io};

use anyhow::{Context as _, Result};
use sfha_drivers::volume::RESTORE_MARK;
use sfha_proto::status::ProjectFailure;
use tracing::warn;

use super::super::model::{Model, Unread};
use super::super::notes::{Note, Settings};
use super::super::record::{Ran, Record};
use super::super::{Project, Version, boot_id, local_image, mounts};
use super::Run;
use super::dormant::Dormant;
use super::launch::Slot;
use crate::storage::files;

/// An operator's request for a start counts for this long. It also reaches nodes on which the project does not start.
const ASKED_MS: i64 = 15 * 60 * 1000;

/// Keeps the version that is about to run in the project's volume.
pub async fn keep_readable(written: &Model, settings: &Settings) {
    let Some(file) = settings.readable_file.clone().filter(|_| written.services().next().is_some()) else {
        return;
    };
    let text = serde_json::to_vec(written).unwrap_or_default();
    if let Err(failure) = files::off_loop(move || files::write_if_changed(&file, &text, 0o600)).await {
        warn!(%failure, "cannot keep the version of the project that runs");
    }
}

impl Project {
    /// The version that ran last, if Compose cannot read the project's files, as in the middle of an edit. A plain server
    /// would boot without reading them. An operator who asks for a start gets the error instead.
    pub(super) fn last_readable(&self, settings: Option<&Settings>, error: &anyhow::Error) -> Option<Model> {
        let applies = error.downcast_ref() == Some(&Unread::Invalid) && self.asked().is_none();
        let file = settings?.readable_file.as_ref().filter(|_| applies)?;
        let model: Model = serde_json::from_slice(&fs::read(file).ok()?).ok()?;
        warn!("Compose cannot read the project's files: the version that ran last starts");
        Some(model.in_place_of(None))
    }

    /// Before its first run, a volume has no record, and this node knows which containers the owner had stopped.
    pub(super) fn record(&self, settings: Option<&Settings>) -> Result<Record> {
        let own: Record = self.noted(Note::Record).unwrap_or_default();
        let Some(file) = settings.and_then(|it| it.record_file.as_ref()) else { return Ok(own) };
        let damaged = || format!("{}: {}", file.display(), ProjectFailure::DamagedRecord);
        match fs::read(file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                Ok(Record { stops: own.stops, ..Record::default() })
            }
            read => serde_json::from_slice(&read.with_context(damaged)?).ok().with_context(damaged),
        }
    }

    pub(super) fn asked(&self) -> Option<i64> {
        self.noted(Note::Asked).filter(|at| jiff::Timestamp::now().as_millisecond() - at < ASKED_MS)
    }
}

impl Run<'_> {
    /// Gives each service its slot.
    pub(super) async fn recall(&mut self) -> io::Result<()> {
        let (written, mut book) = (&self.prepared.written, self.book.lock().await);
        book.set_model(written);
        let (record, boot) = (&mut book.record, boot_id());
        let mark = self.settings.record_file.as_ref().map(|it| it.with_file_name(RESTORE_MARK));
        let mark = mark.and_then(|it| fs::read_to_string(it).ok());
        let is_restored = std::mem::replace(&mut record.restore, mark) != record.restore;
        let elsewhere =
            self.project.noted::<Version>(Note::Wanted).filter(|_| self.settings.record_file.is_none());
        let uses_share = !self.settings.local_data && mounts::writes_to_share(written);
        for (service, entry) in written.services() {
            let name = written.image_of(service);
            let (named, theirs) =
                (local_image(&name).await?, elsewhere.as_ref().and_then(|it| it.images.get(&name)));
            if let Some(image) = theirs.filter(|_| uses_share) {
                record.images.entry(service.clone()).or_insert_with(|| Ran::new(image.clone(), &name, &name));
            }
            if let Some(ran) = record.images.get_mut(service).filter(|_| is_restored) {
                ran.restored(&name, named.clone());
            }
            let ran = record.images.get(service);
            let mut earlier = self.old.iter().filter(|it| it.service() == service && !it.has_never_run());
            let is_new = named.is_some_and(|named| {
                ran.is_none_or(|it| !it.is_restored && it.image.built < named.built)
                    && theirs.is_none_or(|it| !it.is_same(&named))
                    && !earlier.any(|it| it.image == named.id)
            });
            if !is_new
                && (ran.is_some() || theirs.is_some() || self.old.iter().any(|it| it.service() == service))
            {
                self.served.insert(service.clone());
            }
            let stop = record
                .stops
                .get(service)
                .filter(|it| it.holds(&boot, entry["restart"] == "always", self.asked));
            let slot = stop
                .map_or_else(Slot::pending, |it| if it.is_removed { Slot::Launched } else { Slot::Stopped });
            self.dormant.extend(stop.map(|_| (service.clone(), Dormant::new())));
            self.slots.insert(service.clone(), slot);
        }
        if self.slots.is_empty() {
            self.slots = record.stops.keys().map(|it| (it.clone(), Slot::Launched)).collect();
        }
        record.images.retain(|service, _| self.slots.contains_key(service));
        record
            .stops
            .retain(|service, _| matches!(self.slots.get(service), Some(Slot::Launched | Slot::Stopped)));
        record.adopted.clear();
        self.owner.hashes.extend(self.old.iter().map(|it| it.config_hash().to_owned()));
        self.project.forget(Note::Wanted);
        book.save().await;
        Ok(())
    }
}
