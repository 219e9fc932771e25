//! Follows the manual's page about backups, from the nightly job to the restore on new servers.

use sfha_tests::cluster::{Cluster, MAX_WAIT};
use sfha_tests::database::wait_in_sync;
use sfha_tests::lab::{LabOptions, wait_until};
use sfha_tests::pages::root;
use sfha_tests::recipe;

use crate::recipes::on_all;

fn servers(label: &str) -> Cluster {
    let cluster = Cluster::fresh(LabOptions::unique(label).with_volatile_disks()).unwrap();
    on_all(&cluster, |node| {
        node.write_file("/etc/systemd/system/gitea.service", "[Service]\nExecStart=/bin/sleep infinity\n")
            .unwrap();
        node.sh("mkdir /mnt/backup; echo secret >/root/restic-password; systemctl daemon-reload").unwrap();
    });
    cluster
}

/// Follows the page's steps for a cluster that still runs. The second node is the holder.
fn restore_in_place(cluster: &Cluster, repository: &str) {
    let holder = cluster.node(1);
    let copy_has = |text: &str| {
        let read = || cluster.node(0).sh("sfha volume run git -- cat /var/lib/gitea/file");
        wait_until(text, MAX_WAIT, || read().is_ok_and(|it| it.trim() == text)).unwrap();
    };
    holder.sh("echo damaged >/var/lib/gitea/file").unwrap();
    copy_has("damaged");
    holder.write_file("/root/repository", repository).unwrap();
    let steps = "base64 -d /root/repository | tar -xC /mnt
        sfha volume list | grep /var/lib/gitea
        sfha service stop git
        find /var/lib/gitea -mindepth 1 -delete
        restic restore latest --target / --include /var/lib/gitea -r /mnt/backup -p /root/restic-password
        sfha service start git";
    holder.sh(steps).unwrap();
    copy_has("data");
}

#[test]
#[ignore = "needs the lab"]
fn an_application_runs_again_from_its_nightly_backup_and_gets_copies() {
    let page = std::fs::read_to_string(root().join("docs/fr/sauvegardes.md")).unwrap();
    let old = servers("total-loss-old");
    old.form().unwrap();
    // The first node has a copy, and makes the backup.
    old.node(1)
        .sh("mkdir /var/lib/gitea /etc/gitea; echo data >/var/lib/gitea/file; chown -R 33 /var/lib/gitea
        sfha service add git gitea.service --replicate /var/lib/gitea,/etc/gitea --prefer node2")
        .unwrap();
    assert_eq!(wait_in_sync(&old, &old.all()).unwrap(), 1);
    recipe::follow(&old, &page, "Chaque nuit, avec restic").unwrap();
    old.node(0).sh("run-parts --exit-on-error --regex sfha-backup /etc/cron.daily").unwrap();
    let repository = old.node(0).sh("tar -cC /mnt backup | base64").unwrap();
    restore_in_place(&old, &repository);
    old.down().unwrap();

    let new = servers("total-loss-new");
    new.node(0).write_file("/root/repository", &repository).unwrap();
    new.node(0).sh("base64 -d /root/repository | tar -xC /mnt").unwrap();
    let accept = "sfha failover git --to node1 --accept-loss --yes";
    let too_early = format!(
        "mv /etc/gitea /root; ! {accept} && mv /root/gitea /etc; sleep 8; ! systemctl is-active gitea # sur ce nœud\n{accept}"
    );
    let page = page.replace(accept, &too_early);
    recipe::follow(&new, &page, "Tous les serveurs sont perdus").unwrap();
    new.node(0).sh("systemctl is-active gitea && echo more >>/var/lib/gitea/file").unwrap();
    for node in [1, 2] {
        new.join(node, &new.token(0).unwrap().token).unwrap();
    }
    wait_in_sync(&new, &new.all()).unwrap();
    let found = new
        .node(2)
        .sh("sfha failover git --to node3 >&2; cd /var/lib/gitea; stat -c %u .; cat file")
        .unwrap();
    assert_eq!(found, "33\ndata\nmore\n");
}
