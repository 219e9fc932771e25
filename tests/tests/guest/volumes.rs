//! Replicated folders on the btrfs of Debian's kernel.

use std::process::Command;

use sfha_tests::application::{Application, Site};
use sfha_tests::cluster::{Cluster, MESH_IP};
use sfha_tests::lab::{Lab, LabOptions};

/// Three nodes with a replicated unit.
pub fn replicated() -> Site {
    let loaded = Command::new("modprobe").args(["-a", "loop", "crc32c_generic", "ext4", "btrfs"]).status();
    assert!(loaded.unwrap().success());
    let lab = Lab::up(&LabOptions::named("volumes").with_volatile_disks()).unwrap();
    let site = Site::on(Cluster::on(lab), Application::Plain).unwrap();
    site.cluster.form_as(MESH_IP, &["--profile", "wan"]).unwrap();
    print!("formed on Linux {}", site.cluster.node(0).sh("uname -r").unwrap());
    site.replicate().unwrap();
    site
}
