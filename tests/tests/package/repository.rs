//! The apt repository, as `make apt-repository` writes it.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use sfha_tests::cluster::package;
use sfha_tests::pages::{blocks, root};

const KEY: &str = "packages@example.com";

/// The address of the repository in the page.
const URL: &str = "https://apt.example.com";

/// A machine with a key to sign with.
pub struct Publisher {
    home: tempfile::TempDir,
}

impl Publisher {
    pub fn new() -> Self {
        let publisher = Self { home: tempfile::tempdir().unwrap() };
        let mut gpg = publisher.command("gpg");
        succeeds(gpg.args([
            "--batch",
            "--passphrase=",
            "--quick-generate-key",
            KEY,
            "ed25519",
            "sign",
            "never",
        ]));
        publisher
    }

    /// Publishes the package in `/srv/apt` of a system, which gets no other source: it has no network. Returns the
    /// lines of the page that install from there.
    pub fn serve(&self, system: &Path) -> Vec<String> {
        let other = self.empty_package("999-1", "arm64", "for another processor");
        succeeds(&mut self.publish(KEY, &system.join("srv/apt"), &[package().unwrap(), other]));
        fs::write(system.join("etc/apt/sources.list"), "").unwrap();
        for source in fs::read_dir(system.join("etc/apt/sources.list.d")).unwrap() {
            fs::remove_file(source.unwrap().path()).unwrap();
        }
        page_block("apt update").iter().map(|line| line.replace(URL, "file:///srv/apt")).collect()
    }

    fn command(&self, program: impl AsRef<std::ffi::OsStr>) -> Command {
        let mut command = Command::new(program);
        command.env("GNUPGHOME", self.home.path()).current_dir(self.home.path());
        command
    }

    fn publish(&self, key: &str, folder: &Path, packages: &[PathBuf]) -> Command {
        let mut script = self.command(root().join("assets/dev/apt-repository.sh"));
        script.arg(key).arg(folder).args(packages);
        script
    }

    fn empty_package(&self, version: &str, architecture: &str, description: &str) -> PathBuf {
        let tree = tempfile::tempdir().unwrap();
        let control = format!(
            "Package: sfha\nVersion: {version}\nArchitecture: {architecture}\nMaintainer: Tests <{KEY}>\n\
             Description: {description}\n"
        );
        succeeds(Command::new("mkdir").arg("--mode=755").arg(tree.path().join("DEBIAN")));
        fs::write(tree.path().join("DEBIAN/control"), control).unwrap();
        let file = self.home.path().join(format!("{description}.deb"));
        succeeds(Command::new("dpkg-deb").arg("--build").arg(tree.path()).arg(&file));
        file
    }
}

impl Drop for Publisher {
    fn drop(&mut self) {
        // gpg has started an agent for this folder.
        let _ = self.command("gpgconf").args(["--kill", "gpg-agent"]).status();
    }
}

/// The block of the page on packages that has this line.
pub fn page_block(line: &str) -> Vec<String> {
    let blocks = blocks(&root().join("docs/fr/paquets.md"));
    blocks.into_iter().find(|block| block.iter().any(|found| found == line)).unwrap()
}

pub fn succeeds(command: &mut Command) -> Output {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    output
}

#[test]
#[ignore = "needs make setup"]
fn each_processor_has_its_own_list_and_older_versions_stay() {
    let publisher = Publisher::new();
    let old = [publisher.empty_package("1-1", "amd64", "a"), publisher.empty_package("1-1", "arm64", "b")];
    let new = [old[0].clone(), publisher.empty_package("2-1", "amd64", "c")];
    for packages in [old, new] {
        succeeds(&mut publisher.publish(KEY, Path::new("a folder"), &packages));
    }
    let listed = |architecture: &str| {
        let list = format!("a folder/dists/stable/main/binary-{architecture}/Packages");
        let text = fs::read_to_string(publisher.home.path().join(list)).unwrap();
        let files = text.lines().filter_map(|line| line.strip_prefix("Filename: pool/main/s/sfha/"));
        let mut files: Vec<String> = files.map(str::to_owned).collect();
        files.sort();
        files
    };
    assert_eq!(listed("amd64"), ["sfha_1-1_amd64.deb", "sfha_2-1_amd64.deb"]);
    assert_eq!(listed("arm64"), ["sfha_1-1_arm64.deb"]);
}

#[test]
#[ignore = "needs make setup"]
fn what_cannot_be_published_is_refused_and_changes_nothing() {
    let publisher = Publisher::new();
    let folder = publisher.home.path().join("apt");
    succeeds(&mut publisher.publish(KEY, &folder, &[publisher.empty_package("1-1", "amd64", "first")]));
    let sums = || succeeds(Command::new("find").arg(&folder).args("-type f -exec md5sum {} +".split(' ')));
    let before = sums();
    let good = publisher.empty_package("2-1", "amd64", "good");
    for (key, package, wanted) in [
        ("", good.clone(), "KEY=FINGERPRINT"),
        ("other@example.com", good.clone(), "cannot sign with the key other@example.com"),
        (KEY, "sfha_*.deb".into(), "make debs"),
        (KEY, root().join("Makefile"), "not a Debian package"),
        (KEY, publisher.empty_package("1-1", "amd64", "changed"), "raise the version"),
    ] {
        let output = publisher.publish(key, &folder, &[good.clone(), package]).output().unwrap();
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && said.contains(wanted), "{wanted}: {said}");
        assert_eq!(sums(), before, "{wanted}");
    }
}
