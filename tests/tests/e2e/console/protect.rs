//! From an empty cluster to an application and a database that survive a power cut, without a command of sfha.
//! With `SFHA_RENEW=1`, the test records the pictures of the README.

use std::net::Ipv4Addr;
use std::time::Duration;

use sfha_tests::application::install_docker;
use sfha_tests::database::{self, Writer};
use sfha_tests::lab::{Node, wait_until};
use sfha_tests::picture::{self, Screen};

use super::*;
use crate::recipes::on_all;

/// A web server that stores a note in a named volume, and logs it with a password and an escape sequence.
const PROJECT: &str = r#"
mkdir -p /image/bin /image/www/cgi-bin /srv/wiki; cd /image
cp /bin/busybox bin/; ln -s busybox bin/sh; echo a page >www/index.html
cat >www/cgi-bin/note <<'END'
#!/bin/sh
echo "$QUERY_STRING" >/www/data/note
printf 'stored %s with %s \033[?1049l\n' "$QUERY_STRING" "$DB_PASSWORD" >&2
printf 'Content-Type: text/plain\r\n\r\nstored\n'
END
chmod +x www/cgi-bin/note
tar -c . | docker import - wiki
cd /srv/wiki; cat >compose.yaml <<'END'
services:
  web:
    image: wiki
    command: [/bin/busybox, httpd, -f, -h, /www]
    stop_signal: SIGKILL
    restart: always
    environment: {DB_PASSWORD: correct-horse}
    ports: ["8080:80"]
    volumes: ["notes:/www/data"]
volumes:
  notes:
END
docker-compose up -d
"#;

impl Console {
    /// Accepts all that is proposed for the find that these keys lead to.
    fn protect(&mut self, (unit, keys): (&str, &str), form: &[&str], plan: &[&str], address: Ipv4Addr) {
        self.press("p");
        self.see(&["Protéger un service", unit]);
        self.press(&format!("{keys}{ENTER}"));
        self.see(form);
        self.finish_form(plan);
        self.see_later(&["● Tout va bien.", &format!("DNS vers {address}.")]);
        self.close();
    }
}

/// Protects the Docker of the first node. Only the size has to be typed, because the lab's disks are small.
pub fn protect_docker(cluster: &Cluster) {
    let mut console = Console::open(cluster, 0);
    console.see(&["Nœuds 3/3"]);
    console.press("p");
    console.see(&["Docker et tous ses conteneurs (4)"]);
    console.press("\r\r\r\r1G\r");
    console.see_later(&["Le Docker de node1 et tous ses conteneurs"]);
    console.press(&DOWN.repeat(3));
    console.see(&["Docker est entièrement protégé"]);
    console.confirm();
    console.0.see(&["● Tout va bien."], 4 * MAX_WAIT).unwrap();
    console.close();
    console.press("3/docker\r\r");
    console.press("x");
    console.see_later(&["Conteneurs 4", "shop_db_1", ":80"]);
    println!("{}", console.0.shown());
    console.quit();
}

/// Consoles on node2, one for each language.
struct Recording(Vec<(&'static str, Console, Vec<Screen>)>);

impl Recording {
    fn begin(cluster: &Cluster) -> Self {
        let languages = ["fr", "en"].into_iter().filter(|_| std::env::var_os("SFHA_RENEW").is_some());
        Self(
            languages
                .map(|it| (it, Console::with(cluster, 1, &["--lang", it, "--theme", "dark"]), Vec::new()))
                .collect(),
        )
    }

    /// Takes a picture once the French and the English screen have these words.
    fn shoot(&mut self, words: [&str; 2]) {
        for ((_, console, screens), words) in self.0.iter_mut().zip(words) {
            console.see_later(&[words]);
            console.0.read_for(Duration::from_millis(100));
            screens.push(console.0.picture());
        }
    }

    fn save(self) {
        for (language, _, screens) in self.0 {
            let file = sfha_tests::pages::root().join(format!("docs/pictures/power-cut.{language}.svg"));
            std::fs::write(file, picture::svg(&screens, picture::DARK.1)).unwrap();
        }
    }
}

/// Three members. The first runs a project and a database by itself.
fn prepared(label: &str) -> Cluster {
    let cluster = Cluster::fresh(LabOptions::unique(label).with_volatile_disks()).unwrap();
    on_all(&cluster, |node| {
        install_docker(node).unwrap();
        database::install(node, "--wal-segsize=1").unwrap();
    });
    cluster.node(0).exec_ok(&["sh", "-ec", PROJECT]).unwrap();
    database::admit_client(cluster.node(0)).unwrap();
    cluster.form().unwrap();
    cluster
}

fn protect_both(console: &mut Console) -> [Ipv4Addr; 2] {
    console.see(&["Nœuds 3/3", "Aucune VIP"]);
    let form = ["http://127.0.0.1:8080/", "répliquées sur les autres nœuds", "10.77.0."];
    // The first free addresses of the lab's network.
    let [wiki, sql] = [240, 239].map(|host| Ipv4Addr::new(10, 77, 0, host));
    console.protect(
        ("compose:/srv/wiki", DOWN),
        &form,
        &["wiki_notes", "Le contrôle de santé réussit sur node1"],
        wiki,
    );
    console.protect(("postgresql:15/main", ""), &["10.77.0."], &["devient le primaire"], sql);
    [wiki, sql]
}

fn wait_page(cluster: &Cluster, address: Ipv4Addr, path: &str, text: &str) {
    let url = format!("http://{address}:8080/{path}");
    let page = || {
        cluster
            .lab()
            .client()
            .exec(&["timeout", "2", "busybox", "wget", "-Yoff", "-qO-", &url])
            .unwrap()
            .stdout
    };
    wait_until(&url, MAX_WAIT, || page().contains(text)).unwrap();
}

/// The copy of a volume may lack the last seconds.
fn wait_copied(node: &Node, note: &str) {
    let search = format!("sleep 0.2; grep -rqs --include=note {note} /var/lib/sfha-volumes");
    wait_until("the copy", MAX_WAIT, || node.sh(&search).is_ok()).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_project_and_a_database_are_protected_and_survive_a_power_cut() {
    let cluster = prepared("protect");
    let mut console = Console::open(&cluster, 0);
    let [wiki, sql] = protect_both(&mut console);
    console.quit();
    wait_page(&cluster, wiki, "cgi-bin/note?before", "stored");
    let writer = Writer::start(cluster.lab(), &[sql]).unwrap();

    // The log of node1, read on node2.
    let mut console = Console::open(&cluster, 1);
    console.see(&["Nœuds 3/3"]);
    console.press("3/compose\r\r");
    console.see(&["stored before with ", "sfha prod vu de node2"]);
    assert!(!console.0.shown().contains("correct-horse"), "{}", console.0.shown());
    console.press("1");

    let mut recording = Recording::begin(&cluster);
    cluster.lab().nodes()[1..].iter().for_each(|node| wait_copied(node, "before"));
    console.see(&["Tout va bien"]);
    recording.shoot(["Tout va bien", "All OK"]);
    cluster.node(0).cut().unwrap();
    recording.shoot(["Reprise automatique", "Recovering automatically"]);
    console.see_later(&["Incident", "Tout est en service"]);
    recording.shoot(["Tout est en service", "Everything is served"]);
    wait_page(&cluster, wiki, "data/note", "before");
    wait_page(&cluster, wiki, "cgi-bin/note?after", "stored");
    writer.wait_written().unwrap();

    cluster.boot_after_power_cut(0).unwrap();
    console.see_later(&["Tout va bien", "Nœuds 3/3"]);
    recording.shoot(["Tout va bien", "All OK"]);
    recording.save();

    // Both move back.
    for unit in ["compose", "postgresql:"] {
        console.press(&format!("3/{CTRL_U}{unit}\rf\x1b[C"));
        console.see(&["◂ node1"]);
        console.finish_form(&["à node1"]);
        console.see_later(&["basculées vers node1"]);
        console.close();
    }
    wait_page(&cluster, wiki, "data/note", "after");
    writer.wait_written().unwrap();
    assert!(writer.check(cluster.node(0)).unwrap() > 0);
    console.quit();
}

#[test]
#[ignore = "needs the lab"]
fn protected_services_are_changed_repaired_and_restored() {
    let cluster = prepared("operate");
    let mut console = Console::open(&cluster, 0);

    // A project with another name is refused until its `.env` has that name.
    cluster.node(0).sh("echo COMPOSE_PROJECT_NAME=other >/srv/wiki/.env").unwrap();
    console.see(&["Nœuds 3/3"]);
    console.press("p");
    console.see(&["compose:/srv/wiki"]);
    console.press(&format!("{DOWN}\r{CTRL_S}"));
    console.see(&["COMPOSE_PROJECT_NAME=wiki"]);
    cluster.node(0).sh("echo COMPOSE_PROJECT_NAME=wiki >/srv/wiki/.env").unwrap();
    console.press(ENTER);
    console.see(&["répliquées sur les autres nœuds"]);
    console.press(CTRL_S);
    console.see(&["wiki_notes", "Ctrl-Y confirmer"]);
    console.quit();
    let mut console = Console::open(&cluster, 0);

    // The client has this address. The project keeps running, and nothing stays in the cluster.
    console.see(&["Nœuds 3/3"]);
    console.press("p");
    console.see(&["compose:/srv/wiki"]);
    console.press(&format!("{DOWN}\r\r\r{CTRL_U}10.77.0.250/24"));
    console.finish_form(&["10.77.0.250/24"]);
    console.see(&["Rien n’a été ajouté"]);
    console.close();
    wait_page(&cluster, [10, 77, 0, 1].into(), "", "a page");
    let [wiki, _] = protect_both(&mut console);

    console.press("3/compose\re");
    console.see(&["Modifier un service", "http://127.0.0.1:8080/"]);
    console.press(&format!("{DOWN}typo{CTRL_S}"));
    console.see(&["Le contrôle de santé échoue sur node1", "404"]);
    console.press(ESC);
    console.see(&["▸ Service"]);
    console.press(&format!("{DOWN}{CTRL_U}tcp:127.0.0.1:8080"));
    console.finish_form(&["réussit sur node1"]);
    console.see(&["● Tout va bien."]);
    console.close();
    cluster.node(0).sh("grep -q 'type: tcp' /etc/sfha/config.yml").unwrap();

    for (title, answers, outcome) in [
        ("Agrandir un volume", "\r3G", "3G."),
        ("Redémarrer toutes les copies", "", "Résultat"),
        ("Renouveler les secrets", "", "sont renouvelés"),
        ("Vérifier et ouvrir le pare-feu", "", "Aucune règle"),
        ("Sauvegarder ce nœud", "", "est sauvegardé"),
    ] {
        console.pick(title);
        console.press(answers);
        console.finish_form(&[]);
        console.see_later(&[outcome, "Échap fermer"]);
        assert!(!console.0.shown().contains("│ ✗"), "{}", console.0.shown());
        console.close();
    }
    cluster.node(0).sh("grep -q cluster.key /root/sfha-backup-*.json").unwrap();
    console.pick("Diagnostiquer");
    console.see(&["Corosync", "Échap fermer"]);
    console.close();

    console.pick("Reconstruire une copie");
    console.press("\r\rwiki");
    console.confirm();
    console.see(&["pas encore prêt"]);
    console.see_later(&["● Tout va bien."]);
    console.close();

    // A restart leaves a snapshot. The restore goes on although the operator quits at once.
    wait_page(&cluster, wiki, "cgi-bin/note?good", "stored");
    cluster.sfha(0, &["service", "restart", "wiki"]).unwrap().ok().unwrap();
    wait_page(&cluster, wiki, "cgi-bin/note?bad", "stored");
    console.pick("Restaurer un instantané");
    console.press("\r\rwiki");
    console.confirm();
    console.quit();
    wait_page(&cluster, wiki, "data/note", "good");
}

#[test]
#[ignore = "needs the lab"]
fn a_whole_server_is_protected_by_one_wizard_on_debian_13() {
    let mut scene = crate::server::Scene::new("protect-all");
    // With this disk unmounted, there is nothing to exclude.
    // Only the size has to be typed, because the lab's disks are small.
    scene.server.run(0, "umount /mnt/films").unwrap();
    scene.server.run(1, "rm -r /mnt/films").unwrap();
    let mut console = Console::open(&scene.server.cluster, 0);
    console.see(&["Nœuds 3/3", "témoin"]);
    console.press("p");
    console.see(&["Un service par projet Compose"]);
    console.press(&format!("{DOWN}\r\r\r\r512M\r"));
    // The warnings come first, and fill a screen of 24 lines.
    console.see_later(&["Ces tâches cron ne basculent pas", "▼"]);
    console.scroll_to("basculeront ensemble");
    console.scroll_to("partagé par");
    console.confirm();
    console.0.see(&["● Tout va bien."], 15 * MAX_WAIT).unwrap();
    console.close();
    console.press("3G");
    console.see(&["groupe"]);
    console.quit();
    scene.survives_a_power_cut();
}
