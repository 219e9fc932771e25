//! The package on a bare Debian 12 and 13: installed from a signed repository, reinstalled, removed and purged, as
//! piuparts does. It asks nothing, starts nothing, and leaves only what is listed here. Needs root, and the package
//! that `make lab-deb` builds; the base system is fetched once (mmdebstrap) and kept in the build folder.

#![allow(clippy::unwrap_used, reason = "a failure of a helper fails the test")]

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use sfha_tests::cluster::package;
use sfha_tests::lab::{Debian, bare_debian};
use sfha_tests::pages::root;

#[path = "package/repository.rs"]
mod repository;
#[path = "package/without_package.rs"]
mod without_package;

/// The group stays, as Debian's policy on system users requires (files may still belong to it); the rest is left by the
/// tools that create it.
const MAY_STAY: &[&str] = &["/etc/group-", "/etc/gshadow-", "/etc/.pwd.lock"];

/// A temporary system for one test.
struct System {
    root: tempfile::TempDir,
}

impl System {
    fn new(debian: Debian) -> Self {
        let root = tempfile::tempdir().unwrap();
        let base = bare_debian(debian, Path::new(env!("CARGO_TARGET_TMPDIR"))).unwrap();
        let copied = Command::new("cp").arg("-aT").arg(base).arg(root.path()).status().unwrap();
        assert!(copied.success());
        fs::copy(package().unwrap(), root.path().join("sfha.deb")).unwrap();
        let system = Self { root };
        // The package's dependencies, and the programs that use its man pages and completions.
        system.sh("DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-download -o Dpkg::Use-Pty=0 \
                 ca-certificates corosync man-db bash-completion");
        system
    }

    /// Runs a script in it, without a network, a terminal or any input.
    fn run(&self, script: &str) -> Output {
        Command::new("systemd-nspawn")
            .args([
                "--quiet",
                "--register=no",
                "--keep-unit",
                "--private-network",
                "--as-pid2",
                "--console=pipe",
                "--link-journal=no",
            ])
            .arg("--directory")
            .arg(self.root.path())
            .args(["/bin/sh", "-euc", script])
            .stdin(Stdio::null())
            .output()
            .unwrap()
    }

    fn sh(&self, script: &str) -> String {
        let output = self.run(script);
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{script}: {said}\n{}", String::from_utf8_lossy(&output.stdout));
        String::from_utf8(output.stdout).unwrap()
    }

    /// Every file with its kind, mode, owner and target, except the private files of dpkg and similar tools.
    fn files(&self) -> BTreeSet<String> {
        let list = self.sh(
            "find / -xdev \\( -path /proc -o -path /sys -o -path /dev -o -path /run -o -path /tmp -o -path /var/log \
                 -o -path /var/cache -o -path /var/lib/dpkg -o -path /var/lib/apt -o -path /var/lib/systemd \\) -prune \
                 -o -printf '%p %y %m %u:%g %l\\n'",
        );
        list.lines().map(|line| line.trim_end().to_owned()).collect()
    }
}

#[test]
#[ignore = "needs root"]
fn the_package_comes_and_goes_without_a_question_and_without_a_trace() {
    // A package that is built on Debian 13 needs its libraries.
    let is_built_on_13 = fs::read_to_string("/etc/debian_version").unwrap().starts_with("13.");
    install_and_purge(if is_built_on_13 { Debian::Trixie } else { Debian::Bookworm });
}

#[test]
#[ignore = "needs root"]
fn it_does_so_on_debian_13() {
    install_and_purge(Debian::Trixie);
}

/// The versions of Ubuntu 22.04, without their revisions. 24.04 has the same names with later versions.
const UBUNTU_22_04: &[(&str, &str)] = &[
    ("ca-certificates", "20211016"),
    ("corosync libcfg7 libcmap4 libcpg4 libquorum5 libvotequorum8", "3.1.6"),
    ("default-dbus-system-bus", "1.12.20"),
    ("libc6", "2.35"),
    ("libgcc-s1", "12"),
    ("systemd", "249"),
];

#[test]
#[ignore = "needs the package"]
fn ubuntu_has_all_that_it_depends_on() {
    let depends = control_field("Depends");
    assert!(depends.contains("libc6 (>= "), "{depends}");
    for dependency in depends.split(", ") {
        // The first of several alternatives.
        let words: Vec<&str> = dependency.split('|').next().unwrap().split_whitespace().collect();
        let known = UBUNTU_22_04.iter().find(|(names, _)| names.split(' ').any(|name| name == words[0]));
        let (_, version) = known.unwrap_or_else(|| panic!("look up {dependency} in Ubuntu 22.04 and 24.04"));
        if let [_, relation, wanted] = words[..] {
            let comparison = [*version, relation.trim_start_matches('('), wanted.trim_end_matches(')')];
            let compared = Command::new("dpkg").arg("--compare-versions").args(comparison).status();
            assert!(compared.unwrap().success(), "{dependency}: Ubuntu 22.04 has {version}");
        }
    }
}

fn control_field(name: &str) -> String {
    let output = Command::new("dpkg-deb").arg("--field").arg(package().unwrap()).arg(name).output();
    String::from_utf8(output.unwrap().stdout).unwrap().trim().to_owned()
}

/// Providers, webhooks and HTTPS checks trust the system's authorities, which a bare Debian lacks.
#[test]
#[ignore = "needs the package"]
fn it_depends_on_the_certificates_of_the_system() {
    let depends = control_field("Depends");
    assert!(depends.split(", ").any(|name| name == "ca-certificates"), "{depends}");
}

#[test]
#[ignore = "needs the package"]
fn its_maintainer_and_homepage_are_those_of_the_workspace() {
    let manifest = fs::read_to_string(root().join("Cargo.toml")).unwrap();
    let set = |key: &str| {
        let line = manifest.lines().find(|line| line.starts_with(&format!("{key} = ")));
        line.and_then(|line| line.split('"').nth(1)).unwrap_or_default()
    };
    assert_eq!([control_field("Maintainer"), control_field("Homepage")], [set("authors"), set("homepage")]);
}

#[test]
#[ignore = "needs the package"]
fn no_link_of_an_installed_page_leads_nowhere() {
    let root = tempfile::tempdir().unwrap();
    let unpacked =
        Command::new("dpkg-deb").arg("--extract").arg(package().unwrap()).arg(root.path()).status();
    assert!(unpacked.unwrap().success());
    let (mut links, mut dead) = (0, Vec::new());
    let mut folders = vec![root.path().join("usr/share/doc/sfha")];
    while let Some(folder) = folders.pop() {
        for path in fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().path()) {
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "md") {
                let text = fs::read_to_string(&path).unwrap();
                let prose = text.split("```").step_by(2);
                let targets = prose
                    .flat_map(|prose| prose.split("](").skip(1))
                    .filter_map(|rest| rest.split([')', '#']).next());
                for target in targets.filter(|target| !target.is_empty() && !target.contains("://")) {
                    links += 1;
                    if !folder.join(target).exists() {
                        dead.push(format!("{}: {target}", path.strip_prefix(root.path()).unwrap().display()));
                    }
                }
            }
        }
    }
    assert!(dead.is_empty(), "{dead:#?}");
    assert!(links > 50, "{links}");
}

#[test]
fn what_is_not_released_has_the_date_of_its_last_change() {
    let dated = |epoch: Option<&str>| {
        let mut script = Command::new(root().join("assets/dev/changelog.sh"));
        script.env_remove("SOURCE_DATE_EPOCH").envs(epoch.map(|epoch| ("SOURCE_DATE_EPOCH", epoch)));
        let text = String::from_utf8(script.output().unwrap().stdout).unwrap();
        let line = text.lines().find(|line| line.starts_with(" -- ")).unwrap_or_else(|| panic!("{text}"));
        line.split_once(">  ").unwrap().1.to_owned()
    };
    assert_eq!(dated(Some("1000000000")), "Sun, 09 Sep 2001 01:46:40 +0000");
    let log = Command::new("git")
        .args(["log", "-1", "--format=%ct", "--", "CHANGELOG.md"])
        .current_dir(root())
        .output();
    // An archive has no history.
    if let Some(last) =
        log.ok().and_then(|log| String::from_utf8(log.stdout).ok()).filter(|at| !at.is_empty())
    {
        assert_eq!(dated(None), dated(Some(last.trim())));
    }
}

fn install_and_purge(debian: Debian) {
    let system = System::new(debian);
    let lines = repository::Publisher::new().serve(system.root.path());
    // A bare system has no curl; `without_package` types that line.
    let [_, source, update, install] = lines.as_slice() else { panic!("{lines:?}") };
    system.sh(source);
    assert!(!system.run(update).status.success(), "apt trusts the repository without its key");
    system.sh(&format!("cp /srv/apt/sfha.asc /etc/apt/keyrings/; {update} --error-on=any"));
    let before = system.files();

    system.sh(install);
    let installed = system.files();
    check_contents(&system);

    // Reinstalled: as in an upgrade, postinst gets the old version.
    system.sh("dpkg -i /sfha.deb");
    assert_eq!(system.files(), installed);

    // A node that has a cluster.
    system.sh(
        "install -m 644 /dev/null /etc/sfha/config.yml; install -m 600 /dev/null /etc/sfha/cluster.key
         install -m 600 /dev/null /var/lib/sfha/state.json; systemctl --quiet enable sfha
         mkdir -p /etc/systemd/system/sfha.service.d; echo '[Service]' >/etc/systemd/system/sfha.service.d/x.conf",
    );
    system.sh("dpkg --remove sfha");
    system
        .sh("test -e /etc/sfha/cluster.key && test -e /var/lib/sfha/state.json && ! test -e /usr/bin/sfhad");
    system.sh("dpkg --purge sfha");
    let left: Vec<String> = system
        .files()
        .difference(&before)
        .filter(|line| !MAY_STAY.iter().any(|path| line.starts_with(&format!("{path} "))))
        .cloned()
        .collect();
    assert_eq!(left, Vec::<String>::new());
}

#[test]
#[ignore = "needs root"]
fn lintian_has_no_error() {
    let judged = Command::new("lintian")
        .args(["--allow-root", "--no-tag-display-limit", "--fail-on", "error"])
        // The lab's package is not compressed, because every lab unpacks it.
        .arg("--suppress-tags=uses-no-compression-for-control-tarball,uses-no-compression-for-data-tarball")
        .arg(package().unwrap())
        .output()
        .expect("lintian is missing: make setup");
    assert!(judged.status.success(), "{}", String::from_utf8_lossy(&judged.stdout));
}

fn check_contents(system: &System) {
    assert!(system.sh("sfha version").starts_with("sfha "));
    assert!(system.sh("sfhad --version").starts_with("sfhad "));
    system.sh("getent group sfha");
    // Nothing starts at boot.
    assert_eq!(
        system.run("systemctl is-enabled sfha sfha-wg sfha-guard").stdout,
        b"disabled\nstatic\nstatic\n"
    );
    system.sh(
        "cd /usr/lib/systemd/system; systemd-analyze verify ./sfha.service ./sfha-wg.service ./sfha-guard.service",
    );
    // The exposure score of `systemd-analyze security`, in tenths; the page on security has the figures.
    for (unit, most) in [("sfha", 38), ("sfha-wg", 27), ("sfha-guard", 17)] {
        system.sh(&format!(
            "systemd-analyze security --offline=true --threshold={most} {unit}.service >/dev/null"
        ));
    }
    system.sh("bash -n /usr/share/bash-completion/completions/sfha");
    for shell in ["zsh/vendor-completions/_sfha", "fish/vendor_completions.d/sfha.fish"] {
        system.sh(&format!("test -s /usr/share/{shell}"));
    }
    // The commands in the page are those of the program, in its language.
    for (folder, words) in [("man1", "Convert another"), ("fr/man1", "Convertir la configuration")] {
        system.sh(&format!("zcat /usr/share/man/{folder}/sfha.1.gz | grep -q '{words}'"));
    }
    // The pages of the other programs are written by hand: they must list all commands and options too.
    let help = system.sh("sfhad --help; sfhad restore --help; /usr/lib/sfha/sfha-wg --help");
    let words = help.lines().filter_map(|line| {
        let word = line.strip_prefix("  ")?.trim_start().split([' ', '=']).next()?;
        let command =
            line.starts_with("  ") && !line.starts_with("   ") && word.chars().all(char::is_lowercase);
        ((command && word != "help") || word.starts_with("--")).then_some(word)
    });
    let words: BTreeSet<&str> = words.filter(|word| *word != "--version" && *word != "--help").collect();
    assert!(words.is_superset(&BTreeSet::from(["replay", "report", "--alone", "--mtu"])), "{words:?}");
    for folder in ["man8", "fr/man8"] {
        let pages = system.sh(&format!("zcat /usr/share/man/{folder}/*.8.gz")).replace("\\-", "-");
        let missing: Vec<&&str> = words.iter().filter(|word| !pages.contains(**word)).collect();
        assert_eq!(missing, Vec::<&&str>::new(), "{folder}");
    }
    for page in ["man1/sfha.1", "man8/sfhad.8", "man8/sfha-wg.8", "man8/sfha-guard.8"] {
        for folder in ["man", "man/fr"] {
            // man(1) warns about what it cannot format.
            let complaints = system.sh(&format!(
                "LC_ALL=C.UTF-8 man --warnings -E UTF-8 -l -Tutf8 -Z /usr/share/{folder}/{page}.gz 2>&1 >/dev/null"
            ));
            assert_eq!(complaints, "", "{folder}/{page}");
        }
    }
    let modes = system.sh("stat -c '%a %U:%G %n' /etc/sfha /etc/sfha/wireguard /var/lib/sfha");
    assert_eq!(
        modes,
        "755 root:root /etc/sfha\n700 root:root /etc/sfha/wireguard\n700 root:root /var/lib/sfha\n"
    );
}
