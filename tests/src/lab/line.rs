//! A link with delay between a node and the switch, as between two sites.
//!
//! ```text
//!   br0 ── p3 ══ wirefilter ══ vde_switch ══ hub-p3 ── line-p3 ── cable-p3 ── eth0 node3
//! ```
//!
//! The kernel here has no netem; these two programs (Debian's vde-switch and vde-wirefilter) hold frames back instead.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result};

use super::cgroup::Cgroup;
use super::netns;
use super::place::Place;
use super::process::output_within;
use super::switch::{BRIDGE, Endpoint};

/// The line of one endpoint.
#[derive(Debug)]
pub(crate) struct Line {
    place: Place,
    /// Its port on the switch.
    port: String,
}

impl Line {
    pub(crate) fn new(place: &Place, endpoint: Endpoint) -> Self {
        Self { place: place.clone(), port: endpoint.port() }
    }

    /// The line of an endpoint that has one.
    pub(crate) fn of(place: &Place, endpoint: Endpoint) -> Option<Self> {
        Some(Self::new(place, endpoint)).filter(|line| line.dir().exists())
    }

    fn dir(&self) -> PathBuf {
        self.place.dir().join(format!("line-{}", self.port))
    }

    /// The bridge at the far end, which the endpoint's cable is plugged into.
    pub(crate) fn bridge(&self) -> String {
        format!("line-{}", self.port)
    }

    /// That cable's end in the switch's namespace.
    pub(crate) fn cable(&self) -> String {
        format!("cable-{}", self.port)
    }

    /// Adds this delay in each direction.
    pub(crate) fn create(&self, delay: Duration) -> Result<()> {
        let (dir, port, bridge, hub) = (self.dir(), &self.port, self.bridge(), format!("hub-{}", self.port));
        let netns = self.place.part("switch");
        fs::create_dir(&dir).with_context(|| format!("cannot make {}", dir.display()))?;
        netns::ip(
            &netns,
            &format!(
                "link add {bridge} type bridge mcast_snooping 0\nlink set {bridge} up\n\
                 tuntap add mode tap name {hub}\nlink set {hub} master {bridge} up\n\
                 tuntap add mode tap name {port}\nlink set {port} master {BRIDGE} up"
            ),
        )?;
        // wirefilter ends with its standard input. It runs with real-time priority, so that a busy machine adds no
        // delay.
        let script = format!(
            "cd {dir} && exec >log 2>&1 </dev/null
             vde_switch --daemon --hub --tap {hub} --sock hub
             first=$(chrt --fifo 99 true && echo chrt --fifo 99 || true)
             sleep infinity | setsid -f $first wirefilter -v hub:tap://{port} -d {ms} &",
            dir = dir.display(),
            ms = delay.as_millis()
        );
        let group = Cgroup::at(&self.place.cgroup())?.child("lines");
        group.create()?;
        let mut command = group.command("nsenter");
        command.arg(format!("--net={}", netns::path(&netns).display())).args(["--", "sh", "-ec", &script]);
        let output = output_within(&mut command, "", Duration::from_secs(10), None)?;
        let log = fs::read_to_string(dir.join("log")).unwrap_or_default();
        output.ok().with_context(|| format!("no line of {port}: {log}")).map(drop)
    }
}
