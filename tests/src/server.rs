//! The reference server: seven Compose projects on the first of two servers, and a witness without Docker.
//!
//! The nodes run Debian 13. The second server has Docker's other image store, and another `data-root`.

use std::process::Command;
use std::{env, fs};

use anyhow::{Context as _, Result, ensure};
use serde_json::json;

use crate::cluster::{Cluster, MAX_WAIT, target_folder};
use crate::lab::{LabOptions, Node, PLAIN_FOLDER, debian_13_with_services, wait_until};
use crate::pages::root;

/// The projects, in an order in which plain Compose can start them.
pub const PROJECTS: [&str; 7] = ["db", "wiki", "blog", "photos", "git", "dns", "proxy"];

/// The first free address of the lab's network, which `sfha protect` proposes.
pub const ADDRESS: &str = "10.77.0.240";

/// The address of a registry that both servers accept without TLS.
pub const REGISTRY: &str = "10.77.0.3:5001";

/// A cluster whose first node runs the projects without sfha.
pub struct Server {
    /// The cluster, whose third node is the witness.
    pub cluster: Cluster,
}

impl Server {
    /// Sets up the server with the seven projects.
    pub fn new(label: &str) -> Result<Self> {
        Self::running(label, include_str!("../applications/server/install.sh"))
    }

    /// Sets up the server with the projects that `script` starts from the container image `base`.
    pub fn running(label: &str, script: &str) -> Result<Self> {
        let system = match env::var_os("SFHA_SERVER_SYSTEM") {
            Some(root) => root.into(),
            None => debian_13_with_services(&target_folder().canonicalize()?.join("tmp"))?,
        };
        let options = LabOptions::unique(label).of_system(system);
        let server = Self { cluster: Cluster::fresh(options.with_volatile_disks())? };
        let cluster = &server.cluster;
        cluster.lab().nodes()[..2].iter().try_for_each(prepare)?;
        let packed = Command::new("sh")
            .arg(root().join("tests/applications/server/image.sh"))
            .arg(cluster.node(0).disk().join("root/image.tar"))
            .arg(target_folder().canonicalize()?.join("node-packages/redis-server"))
            .status()?;
        ensure!(packed.success(), "cannot pack the image");
        server.run(0, &format!("docker import /root/image.tar base\n{script}"))?;
        cluster.join(1, &cluster.init(0)?.token)?;
        server.run(2, &format!("sfha join --witness {}", cluster.token(0)?.token))?;
        cluster.lab().nodes().iter().try_for_each(Node::sync_disk)?;
        Ok(server)
    }

    /// Runs a script on a node, and returns its standard output and standard error together.
    pub fn run(&self, node: usize, script: &str) -> Result<String> {
        let script = format!("export SFHA_LANG=en DOCKER_BUILDKIT=0; exec 2>&1; {script}");
        let output = self.cluster.node(node).exec_within(20 * MAX_WAIT, &["sh", "-ec", &script])?;
        ensure!(output.success(), "{script}\n{}", output.stdout);
        Ok(output.stdout)
    }

    /// Returns what a client gets for `path` through the proxy.
    pub fn get(&self, address: &str, path: &str) -> String {
        self.ask(&[
            "curl",
            "--silent",
            "--insecure",
            "--noproxy",
            "*",
            "--max-time",
            "2",
            &format!("https://{address}/{path}"),
        ])
    }

    fn ask(&self, command: &[&str]) -> String {
        self.cluster.lab().client().exec(command).map(|it| it.stdout.trim().to_owned()).unwrap_or_default()
    }

    /// Waits until each application answers, with these notes and that version of the blog.
    pub fn wait_answers(&self, address: &str, notes: &str, version: u32) -> Result<()> {
        let expected = [
            format!("wiki {notes}"),
            format!("blog {notes} {version}"),
            format!("photos {notes}"),
            "ref: refs/heads/kept".to_owned(),
        ];
        for (path, expected) in ["wiki", "blog", "photos", "git/code/HEAD"].into_iter().zip(expected) {
            wait_until(&expected, 3 * MAX_WAIT, || {
                self.get(address, path).split_whitespace().eq(expected.split_whitespace())
            })
            .with_context(|| {
                format!("{}\n{}", self.get(address, path), self.run(2, "sfha status").unwrap_or_default())
            })?;
        }
        let dig = [
            "dig",
            "+short",
            "+noedns",
            "+time=1",
            "+tries=1",
            "-p",
            "5353",
            &format!("@{address}"),
            "wiki.home",
        ];
        wait_until("an answer of the DNS", MAX_WAIT, || self.ask(&dig) == ADDRESS).map(drop)
    }
}

fn prepare(node: &Node) -> Result<()> {
    node.write_file("/etc/systemd/system/job.timer", "[Timer]\nOnCalendar=daily\n")?;
    node.write_file("/etc/systemd/system/job.service", "[Service]\nType=oneshot\nExecStart=true\n")?;
    if let Some(program) = env::var_os("SFHA_OTHER_COMPOSE").filter(|_| node.index() == 1) {
        fs::copy(program, node.disk().join("root/compose"))?;
        node.sh("install -D /root/compose /usr/local/lib/docker/cli-plugins/docker-compose")?;
    }
    // Only the first server has this disk, and only until it reboots.
    node.write_file("/mnt/films/.sfha-accept", "")?;
    let settings = json!({
        "insecure-registries": [REGISTRY],
        "data-root": format!("{PLAIN_FOLDER}/docker{}", node.index()),
        "features": {"containerd-snapshotter": node.index() == 1},
    });
    node.write_file("/etc/docker/daemon.json", &settings.to_string())?;
    node.write_file(
        "/etc/containerd/config.toml",
        &format!("version = 2\nroot = \"{PLAIN_FOLDER}/containerd\"\n"),
    )?;
    node.sh("rm -f /etc/init.d/docker; systemctl enable --now docker").map(drop)
}
