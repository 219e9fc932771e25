//! What a project remembers from one run to the next: the images that have written its files, and the containers
//! that its owner has stopped. A replicated project has this record in its volume, so each snapshot has its own.
//! This module does no IO.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::io::docker::images::Image;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Record {
    /// The name by which Compose knows the project's containers.
    pub project: String,
    /// By Compose service, like `stops`.
    pub images: BTreeMap<String, Ran>,
    pub stops: BTreeMap<String, Stop>,
    /// The services that sfha holds back, because they lack their data or their image.
    pub held: BTreeSet<String>,
    /// The IDs of the containers that the owner or a tool has created during the last run.
    pub adopted: BTreeSet<String>,
    /// The mark of the last restore that a run has taken into account.
    pub restore: Option<String>,
}

/// The image with which a Compose service has run last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ran {
    pub image: Image,
    /// The image's own name.
    pub name: String,
    /// The name that the project's files had at that time. The owner may have started another image.
    pub written: String,
    /// The files have been restored, and no other image has been started since.
    #[serde(default)]
    pub is_restored: bool,
    /// The image that had this name at the time of that restore.
    #[serde(default)]
    pub undone: Option<Image>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stop {
    /// As a Unix time in milliseconds.
    pub at: i64,
    /// The boot of the node on which it has happened.
    pub boot: String,
    pub is_removed: bool,
    /// It has lasted longer than the replacement of a container does.
    pub has_lasted: bool,
}

/// Which image a service starts with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Choice {
    /// The one that the project names. Compose pulls or builds it if it is missing.
    Named,
    /// The one that has run last. The service waits for it.
    Last,
}

/// What this node knows before it starts a service.
pub struct Offer<'a> {
    /// The name in the project's files, and the image that has it on this node.
    pub name: &'a str,
    pub named: Option<&'a Image>,
    /// This node has the image that has run last.
    pub has_last: bool,
    /// An operator has asked for this start.
    pub is_asked: bool,
}

impl Ran {
    pub fn new(image: Image, name: &str, written: &str) -> Self {
        Self { image, name: name.to_owned(), written: written.to_owned(), is_restored: false, undone: None }
    }

    /// Files never meet an older image than the one that has written them, unless an operator names another image and
    /// restarts the service. After a restore, they do not meet the image that was undone either.
    ///
    /// Only the dates of one name tell which image is newer: an old series is rebuilt, too. Equal dates tell nothing,
    /// because reproducible builds give the same one to all versions.
    pub fn choose(&self, offer: &Offer<'_>) -> Choice {
        let keeps_last = match offer.named {
            Some(named) if named.is_same(&self.image) => false,
            _ if offer.is_asked && offer.name != self.written => false,
            _ if !offer.is_asked && offer.name != self.name => true,
            Some(named) if self.undone.as_ref().is_some_and(|it| it.is_same(named)) => true,
            Some(named) if offer.is_asked => named.built < self.image.built,
            Some(named) => named.built <= self.image.built || self.is_restored,
            None => offer.has_last || self.is_restored,
        };
        if keeps_last { Choice::Last } else { Choice::Named }
    }

    /// Takes note of a restore, at which the project's files give the `name` of the image `named`.
    pub fn restored(&mut self, name: &str, named: Option<Image>) {
        self.undone = named.filter(|it| !it.is_same(&self.image));
        (self.written, self.is_restored) = (name.to_owned(), true);
    }
}

impl Stop {
    /// Whether the service stays down at a start of its project. It does on the node where it was stopped. After a boot
    /// or a move, it does if Docker would leave it down after a boot. An operator who has `asked` for a start ends it.
    pub fn holds(&self, boot: &str, restarts_always: bool, asked: Option<i64>) -> bool {
        asked.is_none_or(|it| it < self.at)
            && (self.boot == boot || (self.has_lasted && (self.is_removed || !restarts_always)))
    }
}

impl Record {
    /// Whether the owner has removed all containers of the project.
    pub fn is_removed(&self) -> bool {
        let is_removed = |service| self.stops.get(service).is_some_and(|it| it.is_removed);
        !self.stops.is_empty() && self.images.keys().chain(self.stops.keys()).all(is_removed)
    }

    /// The images that a start may need: all but those of containers that the owner has removed for good.
    pub fn needed_images(&self) -> impl Iterator<Item = &Ran> {
        let is_gone = |service| self.stops.get(service).is_some_and(|it| it.is_removed && it.has_lasted);
        self.images.iter().filter(move |(service, _)| !is_gone(*service)).map(|(_, it)| it)
    }
}

#[cfg(test)]
mod tests {
    use super::Choice::{Last, Named};
    use super::*;

    fn image(version: i64) -> Image {
        Image { id: version.to_string(), built: Some(version), ..Image::default() }
    }

    /// The choices at a takeover and at an operator's restart.
    fn choices(ran: &Ran, name: &str, named: Option<i64>, has_last: bool) -> [Choice; 2] {
        let named = named.map(image);
        [false, true].map(|is_asked| ran.choose(&Offer { name, named: named.as_ref(), has_last, is_asked }))
    }

    #[test]
    fn files_meet_no_older_image_unless_an_operator_names_it() {
        let ran = Ran::new(image(2), "app", "app");
        for (name, named, has_last, expected) in [
            ("app", Some(2), true, [Named, Named]),
            ("app", Some(3), true, [Named, Named]),
            ("app", Some(1), true, [Last, Last]),
            ("app", Some(1), false, [Last, Last]),
            ("app", None, true, [Last, Last]),
            ("app", None, false, [Named, Named]),
            ("app:1", Some(1), true, [Last, Named]),
            ("app:1", Some(3), true, [Last, Named]),
            ("app:1", None, false, [Last, Named]),
            ("app:3", None, true, [Last, Named]),
        ] {
            assert_eq!(choices(&ran, name, named, has_last), expected, "{name} {named:?} {has_last}");
        }
        let by_hand = Ran::new(image(2), "app:2", "app:1");
        assert_eq!(choices(&by_hand, "app:1", Some(1), true), [Last, Last]);
        assert_eq!(choices(&by_hand, "app:1", Some(3), false), [Last, Named]);
        let same_date = Ran::new(Image { built: Some(1), ..image(2) }, "app", "app");
        assert_eq!(choices(&same_date, "app", Some(1), false), [Last, Named]);
    }

    #[test]
    fn a_container_needs_its_image_until_its_removal_has_lasted() {
        for (is_removed, has_lasted, needed) in
            [(false, false, 1), (true, false, 1), (false, true, 1), (true, true, 0)]
        {
            let record = Record {
                images: [("web".into(), Ran::new(image(1), "app", "app"))].into(),
                stops: [("web".into(), Stop { at: 0, boot: String::new(), is_removed, has_lasted })].into(),
                ..Record::default()
            };
            assert_eq!(record.needed_images().count(), needed, "{record:?}");
        }
    }

    #[test]
    fn restored_files_go_with_their_image_until_an_operator_brings_a_third_one() {
        let mut ran = Ran::new(image(1), "app", "app:old");
        ran.restored("app", Some(image(2)));
        for (named, expected) in [
            (Some(1), [Named, Named]),
            (Some(2), [Last, Last]),
            (Some(3), [Last, Named]),
            (None, [Last, Last]),
        ] {
            assert_eq!(choices(&ran, "app", named, false), expected, "{named:?}");
        }
    }

    #[test]
    fn a_stop_holds_on_its_node_and_elsewhere_as_after_a_boot() {
        for (boot, is_removed, has_lasted, restarts_always, asked, expected) in [
            ("same", false, false, true, None, true),
            ("same", false, true, false, Some(4), true),
            ("same", true, true, false, Some(6), false),
            ("other", true, false, false, None, false),
            ("other", false, true, false, None, true),
            ("other", false, true, true, None, false),
            ("other", true, true, true, None, true),
        ] {
            let stop = Stop { at: 5, boot: "same".into(), is_removed, has_lasted };
            assert_eq!(stop.holds(boot, restarts_always, asked), expected, "{boot} {stop:?} {asked:?}");
        }
    }
}
