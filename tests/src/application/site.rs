//! A cluster of three nodes with one application.

use anyhow::{Context, Result};
use sfha_proto::replication::CopyStatus;

use super::{Application, FOLDER};
use crate::cluster::{Cluster, MAX_WAIT, VIP};
use crate::database::{wait_in_sync, wait_service};
use crate::lab::{LabOptions, Node, wait_for};
use crate::recipe::on_each;

pub(super) const VOLUME_UNIT: &str = "sfha-volume@app.service";

/// Prints the journals of sfha's units if a test fails: Docker's lines hide them in the lab's own output.
#[derive(Debug)]
pub struct Site {
    /// Its nodes have volatile disks.
    pub cluster: Cluster,
    pub(super) application: Application,
}

impl Site {
    /// A formed cluster, whose first node runs the application without sfha.
    pub fn new(application: Application) -> Result<Self> {
        let site = Self::on(
            Cluster::fresh(LabOptions::unique(application.name()).with_volatile_disks())?,
            application,
        )?;
        site.cluster.form()?;
        Ok(site)
    }

    /// Installs the application on these nodes. Only the first has its files, and runs it.
    pub fn on(cluster: Cluster, application: Application) -> Result<Self> {
        on_each(cluster.lab().nodes(), |node| application.install_programs(node))?;
        application.install(cluster.node(0))?;
        Ok(Self { cluster, application })
    }

    /// Makes it the service `app`, with a VIP.
    pub fn replicate(&self) -> Result<()> {
        self.cluster.vip_add(0, "web", VIP)?;
        let what = match self.application {
            Application::Plain => format!("app.service --replicate {FOLDER},/var/lib/app --size 1G"),
            _ => format!("compose:{FOLDER} --replicate --size 2G"),
        };
        let add = format!("sfha --lang en service add app {what} --with web --yes");
        self.cluster.node(0).exec_within(10 * MAX_WAIT, &["sh", "-c", &add])?.ok().map(drop)
    }

    /// Restores network and power, and waits until all copies are in sync. The primary comes first.
    pub fn repair(&self) -> Result<[&Node; 3]> {
        let (cluster, all) = (&self.cluster, self.cluster.all());
        cluster.lab().heal()?;
        on_each(
            cluster.lab().nodes(),
            |node| if node.is_running() { Ok(()) } else { node.boot().map(drop) },
        )?;
        cluster.wait_in_step(&all, 2 * MAX_WAIT)?;
        wait_in_sync(cluster, &all)?;
        wait_service(cluster, 0, "all nodes to be ready", |service| service.not_ready.is_empty())?;
        let primary = wait_in_sync(cluster, &all)?;
        Ok([0, 1, 2].map(|step| cluster.node((primary + step) % 3)))
    }

    /// What a node reports of its own copy.
    pub(super) fn copy(&self, node: &Node) -> Option<CopyStatus> {
        let service = self.cluster.look(node.index())?.services.pop()?;
        service.copies.into_iter().find(|copy| copy.node == node.name())
    }

    /// The paths of a node's kept snapshots.
    pub(super) fn kept(&self, node: &Node) -> Result<Vec<String>> {
        wait_for("the list of kept snapshots", MAX_WAIT, || self.copy(node)?.kept)
    }

    pub(super) fn forget_kept(&self) -> Result<()> {
        on_each(self.cluster.lab().nodes(), |node| {
            self.kept(node)?.iter().try_for_each(|path| {
                let (_, snapshot) = path.rsplit_once('/').context("no path")?;
                node.exec_ok(&["sfha", "volume", "forget", "app", snapshot, "--yes"]).map(drop)
            })
        })
    }

    /// All nodes lose power at once.
    pub(super) fn black_out(&self) -> Result<()> {
        on_each(self.cluster.lab().nodes(), |node| if node.is_running() { node.cut() } else { Ok(()) })
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        for node in self.cluster.lab().nodes().iter().filter(|_| std::thread::panicking()) {
            let journal = node.journal(&["-u", "sfha*", "-n", "200", "-o", "short-precise"]);
            eprintln!("--- sfha on {}:\n{}", node.name(), journal.unwrap_or_default());
        }
    }
}
