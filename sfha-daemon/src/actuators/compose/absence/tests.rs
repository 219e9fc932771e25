use std::fs;

use super::super::mounts::HostMount;
use super::Verdict::{Absent, Elsewhere, Start, Unheard};
use super::*;

const KEY: &str = "/mnt/disk/films";

/// Parses words such as `files disk`. `again` is a later mount, and `outer` one of the folder above.
fn sight(words: &[&str]) -> Sight {
    let has = |word| words.contains(&word);
    let contents = [("files", Content::Files), ("bare", Content::Bare), ("hangs", Content::Unreadable)];
    let media = [("disk", Medium::Disk), ("share", Medium::Share), ("memory", Medium::Memory)];
    let medium = media.into_iter().find(|it| has(it.0)).map_or(Medium::System, |it| it.1);
    let mount =
        (medium != Medium::System).then(|| if has("outer") { "/mnt" } else { "/mnt/disk" }.to_owned());
    Sight {
        content: contents.into_iter().find(|it| has(it.0)).map_or(Content::Nothing, |it| it.1),
        medium,
        site: Site { real: KEY.into(), mounting: mount.as_ref().map(|_| has("again").to_string()), mount },
        is_accepted: has("accepted"),
    }
}

/// Plays a story of the nodes `a` and `b`, and returns the verdict of its last step. In each earlier step, a node looks,
/// and the other hears of it unless that is `unheard`.
fn verdict(role: Role, story: &str) -> Verdict {
    let (mut books, mut verdict) = ([Book::default(), Book::default()], Start);
    for step in story.split(", ") {
        let words = Vec::from_iter(step.split(' '));
        let (own, other, others) = if words[0] == "a" { (0, 1, "b") } else { (1, 0, "a") };
        let case = Case { key: KEY, role, sight: &sight(&words), me: words[0] };
        verdict = books[own].verdict(&case, &[others.to_owned()].into());
        books[own].learn(&case, words.contains(&"runs"));
        books[own].looked.insert(words[0].to_owned());
        // The books survive a power cut.
        books[own] = serde_json::from_value(serde_json::to_value(&books[own]).unwrap()).unwrap();
        if !words.contains(&"unheard") {
            let told = books[own].clone();
            books[other].merge(told);
        }
    }
    verdict
}

#[test]
fn a_container_only_starts_on_a_bare_folder_that_is_known_to_be_empty() {
    use Role::{Folder, Local, Provided, Volume};
    for (role, story, expected) in [
        // A library on another node.
        (Provided, "a runs files, b nothing", Absent),
        (Provided, "a runs files disk, b bare", Absent),
        (Provided, "a runs files share, b bare, b bare", Absent),
        (Provided, "a runs files disk, b bare disk", Absent),
        (Provided, "a runs bare disk, b bare", Absent),
        (Provided, "a runs bare disk, b bare share", Start),
        (Provided, "a runs files disk, b files", Start),
        (Provided, "a runs files share, b hangs", Absent),
        (Provided, "a runs bare, b nothing", Start),
        (Provided, "a runs bare, b files, a bare", Start),
        (Provided, "a runs bare, b runs files, a bare", Absent),
        // The same node without its disk.
        (Provided, "a runs files disk, a bare", Absent),
        (Provided, "a runs files disk, a runs bare, a nothing", Absent),
        (Provided, "a runs files disk, a files", Absent),
        (Provided, "a runs files disk, a files disk outer", Absent),
        (Provided, "a runs files disk, a bare, a files disk again", Start),
        (Provided, "a runs files disk, b runs files, a files", Absent),
        (Provided, "a runs files disk, a bare disk again", Absent),
        (Provided, "a runs files disk, a runs bare, a bare disk", Absent),
        (Provided, "a runs files disk, a runs hangs, b bare", Absent),
        (Provided, "a runs files memory, a bare memory again", Start),
        (Provided, "a runs files memory, b bare", Absent),
        (Local, "a runs files disk, a bare", Absent),
        // The owner has emptied it, or says that it is meant.
        (Provided, "a runs files, a nothing", Start),
        (Provided, "a runs files, a runs bare, b bare", Start),
        (Provided, "a runs files disk, a bare disk, a bare disk again", Start),
        (Provided, "b files, a runs files, a bare, a bare", Start),
        (Provided, "a runs files disk, b bare accepted", Start),
        (Provided, "a runs files, b runs bare accepted, b bare", Absent),
        (Provided, "a runs files disk, a files accepted, a files", Start),
        (Provided, "a runs files, b runs files unheard, a bare, b bare", Start),
        // Written data that stays behind.
        (Folder, "a runs bare, b bare", Absent),
        (Folder, "a runs files, b files", Start),
        (Folder, "a runs files, a bare", Start),
        (Volume, "a runs bare, b nothing", Elsewhere),
        (Volume, "b files, a runs files, b files", Elsewhere),
        (Volume, "a runs files, b files, a files", Start),
        (Volume, "a runs files, a nothing", Start),
        (Local, "a runs files disk, b nothing", Start),
        (Local, "a runs files share, b bare", Absent),
        (Local, "b nothing", Start),
        // No run is on record: the service is new, or an earlier release has run it.
        (Volume, "b nothing", Unheard),
        (Volume, "a files unheard, b nothing", Unheard),
        (Volume, "a files, b nothing", Elsewhere),
        (Volume, "a files, b files", Start),
        (Volume, "a nothing, b nothing", Start),
        (Provided, "b bare disk, b bare disk", Unheard),
        (Provided, "a files, b bare", Absent),
        (Provided, "b files", Start),
    ] {
        assert_eq!(verdict(role, story), expected, "{role:?}: {story}");
    }
}

#[test]
fn empty_folders_and_what_is_mounted_inside_are_no_files() {
    let root = tempfile::tempdir().unwrap();
    let top = root.path().canonicalize().unwrap();
    let table = || {
        let line = |point: &str, rest| {
            sfha_drivers::volume::Mount::read(&format!("7 1 8:1 / {}/{point} rw - {rest} rw", top.display()))
                .as_ref()
                .map(HostMount::from)
        };
        [
            line("media/my\\040disk", "ext4 /dev/sdb"),
            line("media/layer", "overlay overlay"),
            line("nas", "nfs4 a:/b"),
        ]
        .into_iter()
        .flatten()
        .collect()
    };
    let look = |path: &str| sight::look(&top.join(path).to_string_lossy(), table);
    assert_eq!(look("media").sight.content, Content::Nothing);
    for folder in ["media/films/new", "media/my disk", "media/db.sfha-old-1", "nas"] {
        fs::create_dir_all(top.join(folder)).unwrap();
    }
    for file in ["media/my disk/film", "media/db.sfha-old-1/rows", "nas/.sfha-accept"] {
        fs::write(top.join(file), "").unwrap();
    }
    for (path, content, medium, is_accepted) in [
        ("media", Content::Bare, Medium::System, false),
        ("media/my disk", Content::Files, Medium::Disk, false),
        ("media/my disk/film", Content::Files, Medium::Disk, false),
        ("media/my disk/music", Content::Nothing, Medium::Disk, false),
        ("nas", Content::Bare, Medium::Share, true),
    ] {
        let found = look(path).sight;
        assert_eq!(
            (found.content, found.medium, found.is_accepted),
            (content, medium, is_accepted),
            "{path}"
        );
    }
    assert_eq!(look("media").inner, ["my disk"]);
    fs::write(top.join("media/films/new/film"), "").unwrap();
    assert_eq!(look("media").sight.content, Content::Files);
}
