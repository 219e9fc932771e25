//! Applications that keep files and a list of them, under `--replicate`. Their own files are in `tests/applications/`.

mod audit;
mod client;
mod faults;
mod http;
mod rounds;
mod runs;
mod site;
pub mod stall;
pub mod traps;

use std::fs::File;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Result, ensure};

use crate::cluster::{MAX_WAIT, install_in, target_folder};
use crate::lab::{Node, PLAIN_FOLDER};

pub use client::Uploader;
pub use faults::Fault;
pub use rounds::play;
pub use site::Site;

/// The project's folder. The service is called `app`.
pub const FOLDER: &str = "/srv/app";

const PLAIN_UNIT: &str = "[Service]\nExecStart=/usr/local/bin/httpd -f -p 8080 -h /usr/local/www\n";

/// Each takes uploads over HTTP, and has a file and a row for each.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Application {
    /// With MariaDB: two containers and two named volumes.
    WordPress,
    /// On SQLite: a named volume and two bind mounts.
    MediaWiki,
    /// A unit with two folders: busybox's web server and a script. The only one that syncs its files.
    Plain,
}

impl Application {
    /// The name of its folder and its archive of images.
    pub fn name(self) -> &'static str {
        match self {
            Self::WordPress => "wordpress",
            Self::MediaWiki => "mediawiki",
            Self::Plain => "plain",
        }
    }

    fn rows_script(self) -> &'static str {
        match self {
            Self::WordPress => include_str!("../applications/wordpress/rows.sh"),
            Self::MediaWiki => include_str!("../applications/mediawiki/rows.sh"),
            Self::Plain => include_str!("../applications/plain/rows.sh"),
        }
    }

    /// The folder of the uploaded files.
    fn uploads(self) -> String {
        match self {
            Self::WordPress => {
                format!("{PLAIN_FOLDER}/docker/volumes/app_wordpress/_data/wp-content/uploads")
            }
            Self::MediaWiki => format!("{PLAIN_FOLDER}/docker/volumes/app_images/_data"),
            Self::Plain => format!("{FOLDER}/files"),
        }
    }

    /// What every node needs: the programs, and no data.
    fn install_programs(self, node: &Node) -> Result<()> {
        if self == Self::Plain {
            node.write_file("/etc/systemd/system/app.service", PLAIN_UNIT)?;
            node.write_file(
                "/usr/local/www/cgi-bin/upload",
                include_str!("../applications/plain/upload.sh"),
            )?;
            node.sh("chmod +x /usr/local/www/cgi-bin/upload; ln -s /bin/busybox /usr/local/bin/httpd")?;
        } else {
            install_docker(node)?;
            let loaded = node.command(&["docker", "load"])?.stdin(self.images()?).output()?;
            ensure!(loaded.status.success(), "{loaded:?}");
        }
        node.sync_disk()
    }

    fn images(self) -> Result<File> {
        let folder = target_folder().join("images");
        let made = Command::new(crate::pages::root().join("assets/dev/images.sh")).arg(&folder).status()?;
        ensure!(made.success(), "cannot make the images");
        Ok(File::open(folder.join(self.name()).with_extension("tar"))?)
    }

    /// Installs and starts it on one node, without sfha.
    fn install(self, node: &Node) -> Result<()> {
        let (project, install) = match self {
            Self::WordPress => (
                Some(include_str!("../applications/wordpress/compose.yaml")),
                include_str!("../applications/wordpress/install.sh"),
            ),
            Self::MediaWiki => (
                Some(include_str!("../applications/mediawiki/compose.yaml")),
                include_str!("../applications/mediawiki/install.sh"),
            ),
            Self::Plain => (None, include_str!("../applications/plain/install.sh")),
        };
        if let Some(project) = project {
            node.write_file(&format!("{FOLDER}/compose.yaml"), project)?;
        }
        let script = format!("mkdir -p {FOLDER}; cd {FOLDER}\n{install}");
        node.exec_within(5 * MAX_WAIT, &["sh", "-ec", &script])?.ok()?;
        node.sync_disk()
    }
}

/// Debian's Docker and Compose, on a node with a volatile disk.
pub fn install_docker(node: &Node) -> Result<()> {
    ["docker.io", "docker-compose"].iter().try_for_each(|package| install_in(node, package))?;
    let settings = format!(r#"{{"storage-driver": "overlay2", "data-root": "{PLAIN_FOLDER}/docker"}}"#);
    node.write_file("/etc/docker/daemon.json", &settings)?;
    // Only Debian's client. systemctl fails on an init script whose links the lab has removed.
    node.sh("rm -rf /root/docker* /usr/local/bin/docker* /etc/init.d/docker; systemctl enable --now docker")
        .map(drop)
}

/// A path of a running node, with its mounts, as this machine reaches it.
fn inside(node: &Node, path: &str) -> Result<PathBuf> {
    Ok(format!("/proc/{}/root{path}", node.pid()?).into())
}
