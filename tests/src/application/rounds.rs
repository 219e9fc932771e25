//! One fault after the other, while a client uploads. Nobody helps the cluster.

use std::thread;
use std::time::Duration;

use anyhow::{Result, ensure};

use super::audit::{Audit, Data, Loss};
use super::faults::{ORDERS, Scene};
use super::http::Upload;
use super::{Application, Fault, Site, Uploader};
use crate::cluster::VIP;
use crate::lab::Node;
use crate::rng::Rng;

/// Plays these rounds on a replicated application, and prints a line for each. Returns the greatest loss outside a large upload.
pub fn play(site: &Site, faults: &[Fault], seed: u64) -> Result<Duration> {
    let uploader = &Uploader::start(site, VIP.parse()?)?;
    let (mut rng, mut audit, mut orders) = (Rng::new(seed), Audit::default(), ORDERS);
    orders.rotate_left(usize::try_from(seed)? % ORDERS.len());
    let mut worst = Duration::ZERO;
    for (fault, number) in faults.iter().copied().zip(1..) {
        // At any point between two snapshots.
        thread::sleep(Duration::from_millis(rng.range(1000, 2000)));
        let mut nodes = site.repair()?;
        nodes.swap(1, 1 + usize::from(rng.chance(500)));
        print!("{:.0} round {number}, {fault:?}, primary {}: ", jiff::Timestamp::now(), nodes[0].name());
        let scene = Scene { site, uploader, nodes, large: Upload::Large(number), order: orders[0] };
        orders.rotate_left(usize::from(fault == Fault::ColdStart));
        let moment = scene.suffer(fault, &mut rng)?;
        let [primary, ..] = site.repair()?;
        uploader.wait_written()?;
        print!("no write for {:.1?}; ", uploader.longest_silence(moment));

        let Loss { receipts, torn } = check(&scene, fault, primary, &mut audit)?;
        let before = receipts.first().map_or(Duration::ZERO, |first| moment - first.at);
        let after = receipts.last().map_or(Duration::ZERO, |last| last.at - moment);
        let (count, torn) = (receipts.len(), torn.len());
        println!(
            "lost {count} writes, {before:.1?} before the fault and {after:.1?} after it; {torn} unsynced files"
        );
        // A node that is cut off acknowledges writes until it notices.
        let lost = if fault == Fault::CutOff { before } else { before + after };
        if fault != Fault::CutInUpload {
            worst = worst.max(lost);
        }
        primary.sh(&format!("rm -f {}/Large*", site.application.uploads()))?;
        site.forget_kept()?;
    }
    println!("{} writes were acknowledged", uploader.record().receipts.len());
    Ok(worst)
}

fn check(scene: &Scene<'_>, fault: Fault, primary: &Node, audit: &mut Audit) -> Result<Loss> {
    let Scene { site, uploader, large, .. } = *scene;
    uploader.record().runs.check()?;
    let receipts = uploader.record().receipts.clone();
    let data = Data::read(site, primary, None)?;
    let loss = audit.compare(&receipts, &data)?;
    ensure!(fault.may_lose() || loss.receipts.is_empty(), "lost: {:?}", loss.receipts);
    ensure!(fault != Fault::LargeUpload || data.has_row(large), "the large upload is lost");
    ensure!(!data.has_row(large) || data.has_file(large), "the large upload has a row and no whole file");

    // As on any server, the disk that lost power has the synced rows, but may lack the files that nothing synced.
    let old_disk_has_files = site.application == Application::Plain || !fault.cuts_primary();
    let old_disk_may_serve = fault == Fault::ColdStart && scene.order[2] != 0;
    ensure!(
        loss.torn.is_empty() || (old_disk_may_serve && !old_disk_has_files),
        "rows without a whole file: {:?}",
        loss.torn
    );
    loss.check_kept(site, scene.nodes[0], old_disk_has_files)?;
    Ok(loss)
}
