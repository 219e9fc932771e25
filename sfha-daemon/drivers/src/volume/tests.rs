//! One volume on a loop device, without a cluster. Each test has its own `/srv`, `/run` and `/var/lib`.

use std::collections::BTreeMap;
use std::io::{ErrorKind, Read as _, Write as _};
use std::process::Command;
use std::time::Duration;

use nix::sched::{CloneFlags, unshare};
use sfha_core::config::volume::Size;

use super::image::Image;
use super::mirror::Meter;
use super::mounts::Mount;
use super::precopy::Mirrors;
use super::report::{position, problem};
use super::store::Store;
use crate::plan::volume::memory::Settings;
use crate::plan::volume::{cleanup, primary};
use crate::system::output;

pub fn sh(script: &str) -> String {
    output(Command::new("sh").args(["-ec", script]), "").unwrap_or_else(|error| panic!("{script}: {error}"))
}

fn settings(folders: &[&str]) -> Settings {
    let mut settings = Settings::default();
    (settings.volume.folders, settings.volume.size) =
        (folders.iter().map(ToString::to_string).collect(), Size(128 << 20));
    settings
}

pub fn isolate() {
    unshare(CloneFlags::CLONE_NEWNS).unwrap();
    sh(
        "mount --make-rprivate /; for it in /srv /run /var/lib; do mount -t tmpfs -o size=1G,mode=755 none $it; done",
    );
}

/// Creates an empty volume, and a folder with one file for it to import.
fn new_volume(folder: &str) -> Store {
    isolate();
    sh(&format!("mkdir -p {folder}; echo first >{folder}/file"));
    Image::of("app").create(settings(&[]).volume.size.0).unwrap();
    open(&[folder])
}

/// Opens the volume, as after a restart of its unit.
fn open(folders: &[&str]) -> Store {
    Store::open("app", settings(folders)).unwrap()
}

fn draft(store: &Store) -> anyhow::Result<Mirrors> {
    let mut mirrors = Mirrors::new();
    store.writer().draft(&BTreeMap::new(), &mut mirrors, &Meter::default()).map(|()| mirrors)
}

fn start(store: Store) -> Store {
    store.writer().import(&BTreeMap::new(), &Meter::default()).unwrap();
    store.writer().lead(1).unwrap();
    store
}

/// Stops the primary, and returns the label of its last snapshot.
fn stop(store: &Store) -> String {
    store.memory().active_since = Some(std::time::Instant::now());
    primary::seal(&store.writer()).unwrap();
    store.state().newest().unwrap().label()
}

#[test]
#[ignore = "needs root"]
fn a_chosen_snapshot_outlasts_any_number_of_stops() {
    let store = start(new_volume("/srv/a"));
    let wanted = stop(&store);
    primary::choose(&store.writer(), &wanted).unwrap();
    for _ in 0..4 {
        let store = start(open(&["/srv/a"]));
        sh("rm -f /srv/a/file");
        stop(&store);
    }
    primary::restore(&open(&["/srv/a"]).writer(), &wanted).unwrap();
    assert_eq!(sh("cat /srv/a/file"), "first");
}

#[test]
#[ignore = "needs root"]
fn no_user_reaches_files_that_their_parent_has_hidden() {
    let store = new_volume("/srv/alice/app");
    sh("chmod 755 /var/lib/sfha-volumes; chown 33:33 /srv/alice; chmod 750 /srv/alice");
    let store = start(store);
    sh("! setpriv --reuid=65534 cat /var/lib/sfha-volumes/app/live/srv/alice/app/file");

    let on_another_node = |script: &str| {
        sh(&format!("umount -R /srv; mount -t tmpfs none /srv; {script}"));
        cleanup::mount_folders(&store.writer()).unwrap();
    };
    let rights = || sh("stat -c '%u %a' /srv/alice");
    on_another_node("");
    assert_eq!(rights(), "33 750");
    // The parent has the default rights, as 0.4.0 creates it.
    on_another_node("mkdir -m 755 /srv/alice");
    store.correct_parents().unwrap();
    assert_eq!(rights(), "33 750");
    on_another_node("mkdir -m 755 /srv/alice /srv/alice/own");
    store.correct_parents().unwrap();
    assert_eq!(rights(), "0 755");
}

#[test]
#[ignore = "needs root"]
fn a_folder_below_a_bind_mount_is_imported_put_back_and_released() {
    for (mounts, alias) in [
        ("mount --bind /srv/pool /srv/data", "/srv/pool/a"),
        ("mount --bind /srv/data /srv/pool", "/srv/pool/a"),
        ("mount --bind /srv/data /srv/data", "/srv/data/a"),
        ("mkdir /srv/data/pool; mount --bind /srv/data/pool /srv/data", "/srv/data/a"),
    ] {
        drop(new_volume("/srv/other"));
        sh(&format!("mount --make-shared /srv; mkdir /srv/pool /srv/data; {mounts}"));
        sh("mkdir /srv/data/a; echo first >/srv/data/a/file");
        let store = open(&["/srv/data/a"]);
        draft(&store).unwrap();
        store
            .writer()
            .replace("/srv/data/a", &store.top().join("import/srv/data/a"), Duration::ZERO)
            .unwrap();
        store.writer().tidy_import().unwrap();
        sh("echo second >>/srv/data/a/file");
        let store = start(store);
        sh(&format!("echo third >>{alias}/file"));
        store.release(&Meter::default()).unwrap();
        assert_eq!(
            sh(&format!("! mountpoint -q {alias} && cat {alias}/file")),
            "first\nsecond\nthird",
            "{mounts}"
        );
    }
}

#[test]
#[ignore = "needs root"]
fn a_docker_volume_is_shielded_until_it_is_released() {
    // Only the first of Docker's folders is on the file system of the shelf.
    for (root, propagation) in [("/var/lib", "shared"), ("/srv", "shared"), ("/srv", "private")] {
        let (volume, case) = (format!("{root}/docker/volumes/db"), format!("{root} {propagation}"));
        let folder = format!("{volume}/_data");
        // As Docker begins to delete a volume.
        let is_shielded =
            || std::fs::remove_file(&folder).unwrap_err().kind() == ErrorKind::ReadOnlyFilesystem;
        let store = new_volume(&folder);
        sh(&format!("mount --make-{propagation} {root}; mount -o remount,bind,nosuid {root}"));
        let mut visitor = waiting_shell(&format!("cd {folder}"), "true");
        let store = start(store);
        assert!(is_shielded(), "{case}");
        sh(&format!("findmnt --noheadings --output VFS-OPTIONS {volume} | grep ro,nosuid"));
        visitor.kill().and_then(|()| visitor.wait()).unwrap();
        store.unlock_unused_originals().unwrap();
        sh(&format!("rm /var/lib/sfha-originals{folder}.sfha-old-*/file; echo second >>{folder}/file"));
        assert!(is_shielded(), "{case}");

        // A release is begun and given up.
        store.precopy_out(&mut Mirrors::new(), &Meter::default()).unwrap();
        store.remove_staged().unwrap();
        assert!(is_shielded(), "{case}");

        // A boot has interrupted a release, and removed the mounts.
        store.precopy_out(&mut Mirrors::new(), &Meter::default()).unwrap();
        stop(&store);
        sh(&format!("while umount -R {volume} || umount {folder}; do :; done; ! test -e {folder}/file"));
        let store = start(open(&[&folder]));
        store.remove_staged().unwrap();
        assert!(is_shielded(), "{case}");
        sh(&format!("echo third >>{folder}/file"));

        store.release(&Meter::default()).unwrap();
        let left = sh(&format!("cat {folder}/file; ! grep -F {volume} /proc/self/mountinfo; rm -r {volume}"));
        assert_eq!(left, "first\nsecond\nthird", "{case}");
    }
}

#[test]
fn only_a_mount_of_a_docker_volume_on_itself_is_a_shield() {
    for (below, above, expected) in [
        ("8:1 / /", "8:1 /d/volumes/db /d/volumes/db", true),
        ("8:1 /@ /", "8:1 /@/d/volumes/db /d/volumes/db", true),
        ("8:2 / /d/volumes", "8:2 /db /d/volumes/db", true),
        ("8:2 / /d/volumes/db", "8:2 / /d/volumes/db", true),
        ("8:1 / /", "8:1 /pool/db /d/volumes/db", false),
        ("8:1 / /", "8:2 /d/volumes/db /d/volumes/db", false),
        ("8:1 / /", "8:1 /d/db /d/db", false),
    ] {
        let table = [format!("1 0 {below}"), format!("2 1 {above}")]
            .map(|it| Mount::read(&format!("{it} rw - ext4 /dev/sda rw")).unwrap());
        assert_eq!(table[1].is_shield(&table), expected, "{above} on {below}");
    }
}

#[test]
#[ignore = "needs root"]
fn no_backup_of_one_file_system_finds_an_original_beside_its_folder() {
    // Only the first parent is on the file system of the shelf.
    for parent in ["/var/lib/apps", "/srv/apps"] {
        let folder = format!("{parent}/a");
        let store = new_volume(&folder);
        sh(&format!(
            "mount --make-shared /srv; cd {parent}; mkdir a.sfha-old-1; echo older >a.sfha-old-1/file"
        ));
        let mut visitor = waiting_shell(&format!("cd {folder}"), "grep -q first file");
        let store = start(store);
        store.writer().shelve_originals();
        let saved = || sh(&format!("tar --one-file-system -cC {parent} . | tar -xO"));
        let is_named = !store.users_of_old_files().is_empty();
        assert_eq!(
            (saved().as_str(), is_named),
            if parent == "/srv/apps" { ("first", true) } else { ("", false) }
        );
        assert!(visitor.wait().unwrap().success());
        store.unlock_unused_originals().unwrap();
        let shelved = format!("/var/lib/sfha-originals{folder}.sfha-old-*");
        assert_eq!([saved(), sh(&format!("cat {shelved}/file"))], ["", "older\nfirst"]);
        sh(&format!("! setpriv --reuid=65534 ls /var/lib/sfha-originals{parent}"));
        store.release(&Meter::default()).unwrap();
        assert_eq!(
            sh("! grep sfha-old /proc/self/mounts && find /srv /var/lib -path '*sfha-old*/file' | wc -l"),
            "2"
        );
    }
}

#[test]
#[ignore = "needs root"]
fn an_original_comes_back_from_the_shelf_even_if_its_move_was_not_recorded() {
    let store = new_volume("/var/lib/apps/a");
    draft(&store).unwrap();
    let source = store.top().join("import/var/lib/apps/a");
    let original = store.writer().replace("/var/lib/apps/a", &source, Duration::ZERO).unwrap();
    let beside =
        std::path::Path::new("/").join(original.kept.strip_prefix("/var/lib/sfha-originals").unwrap());
    store.writer().save(|state| state.originals[0].kept = beside).unwrap();
    sh("umount /var/lib/apps/a");
    let store = open(&["/var/lib/apps/a"]);
    store.writer().tidy_import().unwrap();
    assert_eq!(sh("test ! -e /var/lib/sfha-originals; cat /var/lib/apps/a/file"), "first");
    assert!(store.state().originals.is_empty());
}

#[test]
#[ignore = "needs root"]
fn a_program_with_its_own_mount_of_an_original_is_named_until_it_ends() {
    let store = new_volume("/var/lib/apps/a");
    let mut container = waiting_shell(
        "exec unshare -m sh -c 'mount --bind /var/lib/apps/a /srv; echo; read -r _; exit 0'",
        "",
    );
    let store = start(store);
    assert_eq!(store.users_of_old_files(), [format!("sh (PID {})", container.id())]);
    container.wait().unwrap();
    assert!(store.users_of_old_files().is_empty());
}

#[test]
#[ignore = "needs root"]
fn a_link_that_comes_and_goes_never_redirects_a_mount() {
    use rustix::fs::{CWD, RenameFlags, renameat_with};
    let store = start(new_volume("/srv/git/a/data"));
    sh("mkdir -p /srv/other/data; ln -s /srv/other /srv/git/link");
    std::thread::scope(|scope| {
        let mounts = scope.spawn(|| {
            for _ in 0..3000 {
                // Both fail while the link is in place.
                let _ = nix::mount::umount("/srv/git/a/data");
                let _ = cleanup::mount_folders(&store.writer());
                assert!(!std::fs::exists("/srv/other/data/file").unwrap());
            }
        });
        while !mounts.is_finished() {
            renameat_with(CWD, "/srv/git/a", CWD, "/srv/git/link", RenameFlags::EXCHANGE).unwrap();
        }
    });
}

fn refusal<T: std::fmt::Debug>(outcome: anyhow::Result<T>) -> String {
    problem(&outcome.unwrap_err()).into()
}

#[test]
#[ignore = "needs root"]
fn a_new_folder_only_counts_once_it_is_imported_and_outlasts_a_restore() {
    let before = stop(&start(new_volume("/srv/a")));
    let store = open(&["/srv/a", "/srv/b"]);
    assert_eq!(refusal(store.writer().import(&BTreeMap::new(), &Meter::default())), "no-folder: /srv/b");
    sh("mkdir /srv/b; echo new >/srv/b/file");
    assert_eq!(refusal(position(&store, false)), "lacks-folder: /srv/b");
    position(&store, true).unwrap();
    assert_eq!(refusal(store.writer().lead(2)), "lacks-folder: /srv/b");
    let store = start(store);
    stop(&store);
    primary::restore(&store.writer(), &before).unwrap();
    assert_eq!(sh("cd /var/lib/sfha-volumes/app/live/srv; cat a/file b/file"), "first\nnew");
}

/// Starts a shell that runs `first` at once, and `then` when it is waited for.
fn waiting_shell(first: &str, then: &str) -> std::process::Child {
    use std::process::Stdio;
    let script = format!("{first}; echo; read -r _; {then}");
    let mut child = Command::new("sh")
        .args(["-c", &script])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    child.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    child
}

/// Lets a shell of `waiting_shell` run up to its next `echo`.
fn go_on(shell: &mut std::process::Child) {
    shell.stdin.as_mut().unwrap().write_all(b"\n").unwrap();
    shell.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
}

#[test]
#[ignore = "needs root"]
fn all_that_is_written_during_an_import_reaches_the_volume() {
    let store = new_volume("/srv/a");
    sh(
        "cd /srv/a; mkdir one two gone kind; echo 1 >one/f; echo 2 >two/f; touch gone/f kind/f same; ln file hard; ln -s one link",
    );
    let mut drafts = draft(&store).unwrap();
    sh(r"cd /srv/a; touch -r file /run/time; echo later >file; touch -r /run/time file
        mv one x; mv two one; mv x two; chown 33 one; chmod 2750 one; rm -r gone kind link; ln -s /etc kind; mkdir -p link/new
        echo new >'link/new/-é \n
        b'; mkfifo pipe");
    let sum = "tar --sort=name --numeric-owner --mtime=@0 -cC /srv a | sha256sum";
    let written = sh(sum);
    store.writer().finish(&BTreeMap::new(), &mut drafts).unwrap();
    sh("! touch /srv/a/refused");
    start(store);
    assert_eq!(sh(sum), written);
    sh("umount /srv/a; ! touch /srv/a/refused");
}

#[test]
#[ignore = "needs root"]
fn no_program_writes_to_the_renamed_original() {
    let store = new_volume("/srv/a");
    let mut logger = waiting_shell("exec 3>>/srv/a/file", "echo second >&3");
    assert_eq!(
        refusal(store.writer().import(&BTreeMap::new(), &Meter::default())),
        format!("folder-in-use: sh (PID {})", logger.id())
    );
    logger.wait().unwrap();

    let mut visitor = waiting_shell(
        "cd /srv/a; mkdir below",
        "cd -P below; echo; read -r _; touch new || echo lost >>../file",
    );
    let store = start(store);
    go_on(&mut visitor);
    store.unlock_unused_originals().unwrap();
    assert!(!visitor.wait().unwrap().success());
    assert_eq!(sh("cat /srv/a/file"), "first\nsecond");
    store.unlock_unused_originals().unwrap();
    sh("rm -r /var/lib/sfha-originals/srv/a.sfha-old-*/*");
}

#[test]
#[ignore = "needs root"]
fn an_original_that_cannot_be_locked_is_only_given_up_once_no_program_is_in_it() {
    // Neither folder can be locked: the first has a hard link, and the file system of the second has no locks.
    for (folder, prepare) in [
        ("/srv/a", "ln /srv/a/file /srv/a/link"),
        ("/srv/b", "mount -t ramfs none /srv; mkdir /srv/b; echo first >/srv/b/file"),
    ] {
        let (store, enter) = (new_volume(folder), format!("cd {folder}"));
        sh(&format!("{prepare}; mkdir {folder}/below"));
        let draft = || draft(&store);
        let mut early = waiting_shell(&enter, "true");
        assert_eq!(refusal(draft().map(drop)), format!("folder-in-use: sh (PID {})", early.id()));
        early.wait().unwrap();

        let mut command = waiting_shell(&format!("{enter}; printf sfha >/proc/$$/comm"), "true");
        let mut drafts = draft().unwrap();
        let write =
            "until mountpoint -q $PWD; do :; done; sleep 1; cd -P below; sleep 1; echo late >>../file";
        let mut late = waiting_shell(&enter, write);
        drop(late.stdin.take());
        store.writer().finish(&BTreeMap::new(), &mut drafts).unwrap();
        assert!(late.wait().unwrap().success() && command.wait().unwrap().success());
        start(store);
        assert_eq!(sh(&format!("cat {folder}/file")), "first\nlate");
    }
}

#[test]
#[ignore = "needs root"]
fn an_import_waits_for_a_file_that_was_opened_just_before_its_lock() {
    let store = new_volume("/srv/a");
    let mut visitor = waiting_shell("cd /srv/a", "exec 3>>file; echo; sleep 2; echo late >&3");
    let mut drafts = draft(&store).unwrap();
    let original =
        store.writer().replace("/srv/a", &store.top().join("import/srv/a"), Duration::ZERO).unwrap();
    go_on(&mut visitor);
    super::import::copy_difference(
        &original,
        drafts.get_mut("/srv/a").unwrap(),
        &store.top().join("import/srv/a"),
    )
    .unwrap();
    assert!(visitor.wait().unwrap().success());
    assert_eq!(sh("cat /srv/a/file"), "first\nlate");
}

#[test]
#[ignore = "needs root"]
fn an_import_waits_for_a_program_in_an_original_whose_lock_has_failed() {
    let store = new_volume("/srv/a");
    let mut visitor = waiting_shell("cd /srv/a", "echo; sleep 2; echo late >>file");
    draft(&store).unwrap();
    let original =
        store.writer().replace("/srv/a", &store.top().join("import/srv/a"), Duration::ZERO).unwrap();
    go_on(&mut visitor);
    original.wait_for_open_files().unwrap();
    assert_eq!(sh("cat /srv/a.sfha-old-*/file"), "first\nlate");
    visitor.wait().unwrap();
}

#[test]
#[ignore = "needs root"]
fn an_anonymous_volume_is_not_imported_while_another_program_uses_it() {
    let store = new_volume("/srv/a");
    sh("mv /srv/a /srv/anonymous; mkdir /srv/a");
    let origins = BTreeMap::from([("/srv/a".to_owned(), "/srv/anonymous".to_owned())]);
    let beside_a_visitor = |step: &mut dyn FnMut() -> anyhow::Result<()>| {
        let mut visitor = waiting_shell("cd /srv/anonymous", "echo late >>file");
        assert_eq!(refusal(step()), format!("folder-in-use: sh (PID {})", visitor.id()));
        visitor.wait().unwrap();
    };
    let mut drafts = Mirrors::new();
    beside_a_visitor(&mut || store.writer().draft(&origins, &mut drafts, &Meter::default()));
    store.writer().draft(&origins, &mut drafts, &Meter::default()).unwrap();
    beside_a_visitor(&mut || store.writer().finish(&origins, &mut drafts));

    store.writer().import(&origins, &Meter::default()).unwrap();
    store.writer().lead(1).unwrap();
    assert_eq!(sh("cat /srv/a/file"), "first\nlate\nlate");
}

#[test]
#[ignore = "needs root"]
fn a_program_that_enters_an_anonymous_volume_during_the_last_pass_fails_the_import() {
    drop(new_volume("/srv/b"));
    sh("mkdir /srv/a /srv/anonymous; echo first >/srv/anonymous/file");
    let store = open(&["/srv/a", "/srv/b"]);
    let origins = BTreeMap::from([("/srv/a".to_owned(), "/srv/anonymous".to_owned())]);
    let mut drafts = Mirrors::new();
    store.writer().draft(&origins, &mut drafts, &Meter::default()).unwrap();
    // The open file holds the last pass up until the shell is in the anonymous volume.
    let enter = "echo; until mountpoint -q /srv/b; do :; done; cd /srv/anonymous; exec 3>&-; read -r _";
    let mut visitor = waiting_shell("exec 3>>/srv/b/file", &format!("{enter}; echo late >>file"));
    go_on(&mut visitor);
    let refused = refusal(store.writer().finish(&origins, &mut drafts));
    assert_eq!(refused, format!("folder-in-use: sh (PID {})", visitor.id()));
    visitor.wait().unwrap();

    store.writer().import(&origins, &Meter::default()).unwrap();
    store.writer().lead(1).unwrap();
    assert_eq!(sh("cat /srv/a/file /srv/b/file"), "first\nlate\nfirst");
}

#[test]
#[ignore = "needs root"]
fn a_brief_write_to_an_anonymous_volume_during_the_last_pass_fails_the_import() {
    drop(new_volume("/srv/b"));
    sh("mkdir /srv/a /srv/anonymous; echo first >/srv/anonymous/file; touch -d @0 /srv/anonymous/file");
    let store = open(&["/srv/a", "/srv/b"]);
    let origins = BTreeMap::from([("/srv/a".to_owned(), "/srv/anonymous".to_owned())]);
    let mut drafts = Mirrors::new();
    store.writer().draft(&origins, &mut drafts, &Meter::default()).unwrap();
    // The open file holds the last pass up until the shell has ended. Its write keeps the size and the mtime.
    let wait = "echo; until mountpoint -q /srv/b; do :; done";
    let write = "echo later >/srv/anonymous/file; touch -d @0 /srv/anonymous/file";
    let mut writer = waiting_shell("exec 3>>/srv/b/file", &format!("{wait}; {write}"));
    go_on(&mut writer);
    assert_eq!(refusal(store.writer().finish(&origins, &mut drafts)), "folder-changed: /srv/anonymous");
    writer.wait().unwrap();

    store.writer().import(&origins, &Meter::default()).unwrap();
    store.writer().lead(1).unwrap();
    assert_eq!(sh("cat /srv/a/file /srv/b/file"), "later\nfirst");
}

#[test]
#[ignore = "needs root"]
fn files_that_a_precopy_has_seen_are_not_replaced_by_an_empty_folder_after_a_restart() {
    isolate();
    sh("mkdir /srv/anonymous /srv/b; echo a >/srv/anonymous/file; echo b >/srv/b/file");
    let project = Settings { is_project: true, ..settings(&["/srv/a", "/srv/b", "/srv/new"]) };
    let origins = BTreeMap::from([("/srv/a".to_owned(), "/srv/anonymous".to_owned())]);
    super::import::precopy_first("app", &project, &origins, &mut Mirrors::new(), &Meter::default()).unwrap();

    // The node has lost its precopy, and no container names the anonymous volume any more.
    Image::of("app").discard_provisional().unwrap();
    Image::of("app").create(project.volume.size.0).unwrap();
    let store = Store::open("app", project).unwrap();
    for gone in ["/srv/anonymous", "/srv/b"] {
        sh(&format!("mv {gone} /srv/away"));
        let refused = refusal(store.writer().import(&BTreeMap::new(), &Meter::default()));
        assert_eq!(refused, format!("no-folder: {gone}"));
        sh(&format!("mv /srv/away {gone}"));
    }
    let _store = start(store);
    assert_eq!(sh("cat /srv/a/file /srv/b/file; ls /srv/new; ls /var/lib/sfha"), "a\nb\nvolumes");
}

#[test]
#[ignore = "needs root"]
fn a_program_that_always_has_some_file_open_holds_up_no_import() {
    let store = new_volume("/srv/a");
    let write =
        "n=0; while [ $n -lt 300 ] && exec 3>log$n; do echo $n >&3; n=$((n + 1)); sleep 0.3 3>&-; done";
    let mut visitor = waiting_shell("cd /srv/a", write);
    drop(visitor.stdin.take());
    start(store);
    visitor.wait().unwrap();
    sh("test -s /srv/a/log0; diff -r /srv/a /srv/a.sfha-old-*");
}

#[test]
#[ignore = "needs root"]
fn a_program_that_does_not_stop_writing_gets_its_folder_back() {
    let store = new_volume("/srv/a");
    let mut logger = waiting_shell("exec 3>>/srv/a/file", "echo second >&3");
    let replaced = store.writer().replace("/srv/a", &store.top().join("kept"), Duration::ZERO);
    assert_eq!(refusal(replaced), format!("folder-in-use: sh (PID {})", logger.id()));
    logger.wait().unwrap();
    assert_eq!(sh("ls /srv; cat /srv/a/file"), "a\nfirst\nsecond");
}

#[test]
#[ignore = "needs root"]
fn an_import_and_a_release_wait_for_the_child_that_has_inherited_a_file() {
    let store = new_volume("/srv/a");
    let beside_a_writer = |work: &mut dyn FnMut()| {
        let then = "while test -w /srv/a; do sleep 0.1; done; sleep 1; { sleep 2; echo late >&3; } &";
        let parent = waiting_shell("exec 3>>/srv/a/file", then);
        let ended = std::thread::spawn(|| parent.wait_with_output().unwrap());
        work();
        ended.join().unwrap();
    };
    let mut drafts = draft(&store).unwrap();
    beside_a_writer(&mut || store.writer().finish(&BTreeMap::new(), &mut drafts).unwrap());
    let store = start(store);
    beside_a_writer(&mut || drop(store.release(&Meter::default()).unwrap()));
    assert_eq!(sh("cat /srv/a/file"), "first\nlate\nlate");
}

#[test]
#[ignore = "needs root"]
fn an_interrupted_import_gives_the_folder_back() {
    let store = new_volume("/srv/a");
    draft(&store).unwrap();
    store.writer().replace("/srv/a", &store.top().join("import/srv/a"), Duration::ZERO).unwrap();
    sh("umount /srv/a");
    open(&["/srv/a"]).writer().tidy_import().unwrap();
    assert_eq!(sh("touch /srv/a/new; ls /srv; cat /srv/a/file"), "a\nfirst");

    // Interruptions just before the exchange: with the mount in place, after a boot, and with the placeholder unlocked.
    for placeholder in ["mount --bind /var/lib/sfha-volumes/app/kept", "chattr +i", "true"] {
        let store = open(&["/srv/a"]);
        let original =
            serde_json::from_str(r#"{"folder": "/srv/a", "kept": "/srv/b", "handles": []}"#).unwrap();
        store.writer().save(|state| state.originals.push(original)).unwrap();
        sh(&format!("mkdir /srv/b; {placeholder} /srv/b"));
        store.writer().tidy_import().unwrap();
        assert_eq!(sh("ls /srv; cat /srv/a/file"), "a\nfirst");
    }

    // An interrupted import of a single file, on a file system that cannot exchange names.
    let store = open(&["/srv/a/file"]);
    let original =
        serde_json::from_str(r#"{"folder": "/srv/a/file", "kept": "/srv/a/old", "handles": []}"#).unwrap();
    store.writer().save(|state| state.originals.push(original)).unwrap();
    sh("cd /srv/a; rm new; ln file old; touch file.sfha-mount");
    store.writer().tidy_import().unwrap();
    assert_eq!(sh("ls /srv/a; cat /srv/a/file"), "file\nfirst");
}

#[test]
#[ignore = "needs root"]
fn a_release_is_refused_without_room_and_can_be_repeated() {
    let store = start(new_volume("/srv/a"));
    sh("head -c 20M /dev/zero >/srv/a/big; sync -f /srv/a; mount -o remount,size=266M /srv");
    assert_eq!(refusal(store.check_release()), "no-room: /srv/a (+11M)");
    sh("touch /srv/a/still-writable; mount -o remount,size=277M /srv");
    store.check_release().unwrap();
    store.writer().copy_out(&Meter::default()).unwrap();
    sh("echo second >>/srv/a/file");

    let store = open(&["/srv/a"]);
    cleanup::mount_folders(&store.writer()).unwrap();
    store.release(&Meter::default()).unwrap();
    assert_eq!(sh("! mountpoint -q /srv/a && cat /srv/a/file"), "first\nsecond");
}

/// Sets up a volume for many folders and single files. Returns the volume, and one file to write to for each of them.
fn many_places() -> (Store, Vec<String>) {
    new_volume("/srv/0");
    let logs = Vec::from_iter((0..16).map(|number| format!("/srv/{number}/log")));
    logs.iter().for_each(|log| drop(sh(&format!("install -D /dev/null {log}"))));
    let places =
        logs.iter().zip([0, "/log".len()].into_iter().cycle()).map(|(log, cut)| &log[..log.len() - cut]);
    (open(&Vec::from_iter(places)), logs)
}

/// Has another process append to `logs` during `work`, and checks that each accepted write is in its file afterwards.
fn assert_no_write_is_lost(logs: &[String], work: impl FnOnce()) {
    let script = format!(
        "n=0; until [ -e /run/done ]; do for it in {}; do printf x >>$it && n=$((n + 1)); done; done 2>/dev/null; echo $n",
        logs.join(" ")
    );
    let writer = std::thread::spawn(move || sh(&script));
    work();
    sh("touch /run/done");
    assert_eq!(writer.join().unwrap(), sh(&format!("cat {} | wc -c", logs.join(" "))));
}

#[test]
#[ignore = "needs root"]
fn a_write_during_the_last_step_of_an_import_is_refused_or_kept() {
    let (store, logs) = many_places();
    assert_no_write_is_lost(&logs, || drop(start(store)));
}

/// Puts `/srv` on FUSE, which stands in for NFS and for ZFS before 2.2. Dropping the returned shell unmounts it.
fn without_exchange_or_locks() -> std::process::Child {
    waiting_shell("mkdir /run/srv; mv /srv/* /run/srv; bindfs /run/srv /srv || exit", "umount -l /srv")
}

#[test]
#[ignore = "needs root"]
fn no_write_is_hidden_below_a_mount_where_names_cannot_be_exchanged() {
    let (store, logs) = many_places();
    let mut mounted = without_exchange_or_locks();
    // The script writes to each file until it is read-only, and creates what is missing. A shell's `mkdir`
    // would be too slow.
    let append = r#"for $log (@ARGV) { do { mkdir $log =~ s|/log||r; $! = 0; open IT, ">>", $log and $n += syswrite IT, "x" and close IT }
        until $!{EROFS} or -e "/run/done" } print $n"#;
    let writer = std::thread::spawn(move || sh(&format!("perl -e '{append}' {}", logs.join(" "))));
    let imported = store.writer().import(&BTreeMap::new(), &Meter::default());
    sh("touch /run/done");
    imported.unwrap();
    assert_eq!(writer.join().unwrap(), sh("cat /var/lib/sfha-volumes/app/snapshots/*/srv/*/log* | wc -c"));
    assert!(mounted.wait().unwrap().success());
}

/// If the name were free, a program could create its own folder there, and its files would be renamed.
#[test]
#[ignore = "needs root"]
fn the_name_of_a_folder_is_never_free_during_its_import() {
    use rustix::fs::inotify::{self, CreateFlags, Reader, WatchFlags};
    let (store, watcher) = (new_volume("/srv/a"), inotify::init(CreateFlags::NONBLOCK).unwrap());
    inotify::add_watch(&watcher, "/srv", WatchFlags::CREATE).unwrap();
    start(store);
    let mut buffer = [std::mem::MaybeUninit::uninit(); 4096];
    let mut events = Reader::new(watcher, &mut buffer);
    let created = Vec::from_iter(std::iter::from_fn(|| Some(events.next().ok()?.file_name()?.to_owned())));
    // Only the placeholder is created, under the name that it then exchanges with the folder.
    assert!(matches!(&created[..], [only] if only.to_bytes().starts_with(b"a.sfha-old-")), "{created:?}");
}

#[test]
#[ignore = "needs root"]
fn a_write_during_a_release_is_refused_or_kept() {
    let (store, logs) = many_places();
    let store = start(store);
    assert_no_write_is_lost(&logs, || drop(store.release(&Meter::default()).unwrap()));
}

#[test]
#[ignore = "needs root"]
fn writes_to_a_file_that_stays_open_after_the_last_snapshot_are_kept() {
    let store = start(new_volume("/srv/a"));
    let mut logger = waiting_shell("exec 3>>/srv/a/file", "echo late >&3");
    assert!(refusal(store.check_release()).starts_with("folder-in-use"));
    let snapshot = stop(&store);
    logger.wait().unwrap();
    let store = open(&["/srv/a"]);
    primary::restore(&store.writer(), &snapshot).unwrap();

    let mut logger = waiting_shell("exec 3>>/srv/a/file", "echo later >&3");
    primary::restore(&store.writer(), &snapshot).unwrap();
    logger.wait().unwrap();
    primary::restore(&store.writer(), &snapshot).unwrap();
    assert_eq!(store.kept().len(), 5);
    sh("for it in /var/lib/sfha-volumes/app/kept-*; do test ! -w $it/srv/a; done");
    assert_eq!(sh("tail -qn1 /var/lib/sfha-volumes/app/kept-*-open-files/srv/a/file"), "late\nlater");
}

#[test]
#[ignore = "needs root"]
fn a_restore_brings_back_the_compose_files_that_were_running() {
    let store = new_volume("/srv/a");
    store.memory().settings.is_project = true;
    sh("cd /srv/a; echo good | tee compose.yaml .env data.yaml");
    let store = start(store);
    sh("cd /srv/a; echo edited | tee compose.yaml compose.override.yaml .env data.yaml");
    let before = stop(&store);
    let store = start(store);
    stop(&store);
    primary::restore(&store.writer(), &before).unwrap();
    assert_eq!(sh("cd /srv/a; cat compose* .env data.yaml"), "good\ngood\nedited");
    primary::restore(&store.writer(), &sh("ls /var/lib/sfha-volumes/app/kept")).unwrap();
    assert_eq!(sh("cat /srv/a/compose*"), "edited\nedited");
}

#[test]
#[ignore = "needs root"]
fn a_writer_is_found_on_each_file_system_whichever_name_it_has_opened() {
    isolate();
    for (kind, create) in [("ext4", "mkdir"), ("xfs", "mkdir"), ("btrfs", "btrfs subvolume create")] {
        sh(&format!(
            "truncate -s 300M /run/{kind}; mkfs.{kind} -q /run/{kind}; mount /run/{kind} /srv; cd /srv
             mkdir a; {create} a/deep; touch a/idle a/deep/busy; ln a/deep/busy link || ln -s a/deep/busy link"
        ));
        let file = std::fs::File::create("/srv/link").unwrap();
        let mut writer =
            Command::new("sleep").arg("60").current_dir("/srv/a/deep").stdout(file).spawn().unwrap();
        let found = ["/srv/a", "/srv/a/deep/busy", "/srv/a/idle"]
            .map(|it| super::open_files::find(it.as_ref()).len());
        writer.kill().unwrap();
        writer.wait().unwrap();
        assert_eq!(found, [2, 1, 0], "{kind}");
    }
}
