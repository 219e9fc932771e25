//! Every command of the documentation is typed verbatim into a terminal, in one cluster. `documented.txt` gives the
//! node and the order.

use std::path::PathBuf;
use std::time::Duration;

use sfha_providers::proxmox::{TOKEN_ID, TOKEN_SECRET};
use sfha_tests::cluster::{Cluster, MAX_WAIT, package};
use sfha_tests::lab::{LabOptions, Node};
use sfha_tests::pages::{PageCommand, blocks, page_commands, pages, root};

use crate::dialogue;
use crate::fencing::Plant;

/// The script, one step a line.
const SCRIPT: &str = include_str!("documented.txt");

/// Programs whose name, followed by arguments in a sentence, counts as a command.
const PROGRAMS: &[&str] = &[
    "sfha",
    "sfhad",
    "systemctl",
    "journalctl",
    "corosync-quorumtool",
    "corosync-cfgtool",
    "apt",
    "adduser",
    "rm",
    "ip",
    "ping",
    "tcpdump",
];

/// Commands or prefixes that are not typed here, with the reason.
const NOT_TYPED_HERE: &[(&str, &str)] = &[
    ("sfha service restart cache --all-copies", "redis_operations.rs"),
    ("sfha protect --each", "needs Docker; tested in `server`"),
    ("sfha protect --each --dry-run", "likewise"),
    ("sfha drill", "likewise"),
    ("systemctl enable --now sfha-drill.timer", "likewise"),
    ("sfha join --witness", "likewise"),
    ("sfha failover server", "likewise"),
    ("sfha service set photos --exclude /mnt/films", "likewise"),
    ("sfha service add job job.timer --with server", "likewise"),
    ("sfha service restart blog", "likewise"),
    ("sfha service remove blog", "likewise"),
    ("sfha protect --whole", "needs Docker; tested in `life::docker`"),
    ("sfha protect", "likewise"),
    ("sfha protect --dry-run", "likewise"),
    ("sfha volume run", "likewise"),
    ("sfha service remove docker", "likewise"),
    ("sfha service logs docker", "likewise"),
    ("sfha volume list", "needs a volume; tested in `total_loss`"),
    ("sfha service stop git", "likewise"),
    ("sfha service start git", "likewise"),
    ("sfha alert ", "needs a receiver; tested in `alerts`"),
    ("sfha drill --dry-run", "tested in `server`"),
    ("pveum ", "is for a Proxmox VE host"),
    ("for id in 101 102 103; do pveum ", "is for a Proxmox VE host"),
    ("ha-manager ", "is for a Proxmox VE host"),
    ("apt install corosync-qnetd", "is another package, which the lab's machines have"),
    ("apt install corosync-qdevice", "is another package, which the lab's machines have"),
    ("apt install fence-agents", "is another package; `fencing` runs its programs"),
    ("cargo test -p sfha-proto --lib safety", "runs a test that CI runs with all others"),
    ("sfhad install", "is for a server without the package; tested in `package`"),
    ("sfhad uninstall", "likewise"),
    ("systemctl start sfha", "is typed in `package`, after `sfhad uninstall`"),
    ("ip route", "is how the routes of a VIP are written"),
    ("sfha vip test", "needs a provider; tested in `carriers`"),
    ("sfha stonith setup", "is interactive; tested in `fencing`"),
    ("sfha stonith confirm NŒUD", "needs a node that cannot be fenced; tested in `fencing`"),
];

/// Placeholders that differ between the French and English pages.
const TRANSLATIONS: &[(&str, &str)] = &[
    ("CLÉ", "KEY"),
    ("NŒUD", "NODE"),
    ("FICHIER", "FILE"),
    ("NOUVEAU", "NEW"),
    ("TEXTE", "TEXT"),
    ("INSTANTANÉ", "SNAPSHOT"),
    ("portable", "laptop"),
    ("marie", "mary"),
    ("entree", "entry"),
    ("sortie", "out"),
];

/// The French pages, with their English names.
const PAGES: &[(&str, &str)] = &[
    ("acheminement", "carriers"),
    ("applications", "applications"),
    ("automatisation", "automation"),
    ("bases-de-donnees", "databases"),
    ("bgp", "bgp"),
    ("comparaison", "comparison"),
    ("configuration", "configuration"),
    ("console", "console"),
    ("conteneurs", "containers"),
    ("contribuer", "contributing"),
    ("controles", "checks"),
    ("depannage", "troubleshooting"),
    ("deux-serveurs", "two-servers"),
    ("projets", "projects"),
    ("serveur", "server"),
    ("alertes", "alerts"),
    ("docker", "docker"),
    ("exercice", "drill"),
    ("pannes-partielles", "degraded"),
    ("tolerance", "readiness"),
    ("exploitation", "operations"),
    ("fencing", "fencing"),
    ("glossaire", "glossary"),
    ("hebergeurs", "providers"),
    ("limites", "limits"),
    ("mesh", "mesh"),
    ("migration", "migration"),
    ("observabilite", "observability"),
    ("paquets", "packaging"),
    ("pare-feu", "firewall"),
    ("pcs", "pcs"),
    ("pilotes", "drivers"),
    ("postgresql", "postgresql"),
    ("prise-en-main", "quick-start"),
    ("recettes", "recipes"),
    ("reference", "reference"),
    ("roles", "roles"),
    ("sauvegardes", "backups"),
    ("securite", "security"),
    ("services", "services"),
    ("sites", "datacenters"),
    ("stockage", "storage"),
    ("versions", "versions"),
    ("vip", "vips"),
    ("operations-longues", "long-operations"),
    ("volumes", "volumes"),
    ("webhooks", "webhooks"),
];

/// A line of the script.
#[derive(Debug)]
struct Step {
    nodes: Vec<usize>,
    what: StepKind,
    /// Expected output.
    wanted: Vec<&'static str>,
}

#[derive(Debug, Clone, Copy)]
enum StepKind {
    /// A command from a page, with its expected exit status.
    Typed(&'static str, i32),
    /// A command from a page that runs until Ctrl-C.
    LongRunning(&'static str),
    /// Setup that the pages assume.
    Setup(&'static str),
    InStep,
}

fn script() -> Vec<Step> {
    let mut steps: Vec<Step> = Vec::new();
    for line in SCRIPT.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let (who, rest) = line.split_once(' ').unwrap();
        let (kind, text) = rest.trim().split_once(' ').unwrap_or((rest.trim(), ""));
        if who == ">" {
            steps.last_mut().unwrap().wanted.push(rest);
            continue;
        }
        let nodes = if who == "all" { "1,2,3" } else { who };
        let nodes = nodes.split(',').map(|number| number.parse::<usize>().unwrap() - 1).collect();
        let what = match kind {
            "$" => StepKind::Typed(text, 0),
            "$1" => StepKind::Typed(text, 1),
            "~" => StepKind::LongRunning(text),
            "+" => StepKind::Setup(text),
            "=" => StepKind::InStep,
            _ => panic!("{line}"),
        };
        steps.push(Step { nodes, what, wanted: Vec::new() });
    }
    steps
}

/// Whether this is a command, and not a file, a key or an option.
fn is_command(command: &PageCommand) -> bool {
    let program = command.text.split_once(' ').map(|(program, _)| program);
    command.block.is_some() || program.is_some_and(|program| PROGRAMS.contains(&program))
}

fn commands(page: &str) -> Vec<PageCommand> {
    page_commands(&root().join(page)).into_iter().filter(is_command).collect()
}

/// A mention may be shorter than the typed command: `sfha init --cluster …` also covers `sfha init`.
fn is_covered_by(command: &PageCommand, line: &str) -> bool {
    line == command.text
        || command.block.is_none()
            && line.strip_prefix(&command.text).is_some_and(|rest| rest.starts_with(' '))
}

#[test]
fn every_command_of_the_pages_is_typed() {
    let typed: Vec<&str> = script()
        .iter()
        .filter_map(|step| match step.what {
            StepKind::Typed(line, _) | StepKind::LongRunning(line) => Some(line),
            StepKind::Setup(_) | StepKind::InStep => None,
        })
        .collect();
    let mut all: Vec<PathBuf> = pages(&["docs/fr"]);
    all.push(root().join("README.md"));
    // Other lab tests follow these pages to the letter, and the README has the same lines as the quick start.
    let followed = |command: &PageCommand| {
        command.block.is_some()
            && [
                "prise-en-main",
                "recettes",
                "applications",
                "volumes",
                "sauvegardes",
                "conteneurs",
                "bases-de-donnees",
                "pilotes",
                "postgresql",
                "acheminement",
                "automatisation",
                "bgp",
                "sites",
                "deux-serveurs",
                "paquets",
                "README",
            ]
            .iter()
            .any(|page| command.place.contains(page))
    };
    let all: Vec<PageCommand> = all.iter().flat_map(|page| page_commands(page)).filter(is_command).collect();
    let is_it = |command: &PageCommand, start: &str| {
        command.text == start || start.ends_with(' ') && command.text.starts_with(start)
    };
    let elsewhere = |command: &PageCommand| NOT_TYPED_HERE.iter().any(|(start, _)| is_it(command, start));
    let missing: Vec<String> = all
        .iter()
        .filter(|command| {
            !followed(command)
                && !elsewhere(command)
                && !typed.iter().any(|line| is_covered_by(command, line))
        })
        .map(|command| format!("{}: {}", command.place, command.text))
        .collect();
    assert!(missing.is_empty(), "documented.txt does not type\n{}", missing.join("\n"));
    let stale: Vec<&&str> =
        typed.iter().filter(|line| !all.iter().any(|command| is_covered_by(command, line))).collect();
    assert!(stale.is_empty(), "no page has {stale:#?}");
    let stale: Vec<_> =
        NOT_TYPED_HERE.iter().filter(|(start, _)| !all.iter().any(|command| is_it(command, start))).collect();
    assert!(stale.is_empty(), "no page has {stale:#?}");
}

#[test]
fn the_pages_have_the_same_commands_in_both_languages() {
    let readmes = [("README.md".to_owned(), "README.en.md".to_owned())];
    let pairs = PAGES.iter().map(|(fr, en)| (format!("docs/fr/{fr}.md"), format!("docs/en/{en}.md")));
    assert_eq!(pages(&["docs/fr", "docs/en"]).len(), 2 * PAGES.len());
    for (french, english) in pairs.chain(readmes) {
        let in_english =
            |text: String| TRANSLATIONS.iter().fold(text, |text, (from, to)| text.replace(from, to));
        let lines = |page: &str| -> Vec<String> {
            let mut lines: Vec<_> =
                commands(page).into_iter().map(|command| in_english(command.text)).collect();
            // A sentence may name them in another order.
            lines.sort();
            lines
        };
        assert_eq!(lines(&french), lines(&english), "{french}, {english}");
    }
}

/// After `make bench`, copy the new figures into both pages.
#[test]
fn the_comparison_has_the_figures_of_the_benchmark() {
    let read = |page: &str| std::fs::read_to_string(root().join("docs").join(page)).unwrap();
    let benchmark = read("benchmarks.md");
    for page in ["en/comparison.md", "fr/comparaison.md"] {
        let text = read(page).replace(',', ".");
        let is_figure = |cell: &&str| {
            cell.ends_with(") ") && cell.chars().all(|c| c.is_ascii_digit() || " .()".contains(c))
        };
        let figures: Vec<&str> = text.split('|').filter(is_figure).collect();
        assert!(figures.len() > 20, "{page}: {figures:?}");
        let other: Vec<_> = figures.iter().filter(|cell| !benchmark.contains(&format!("|{cell}|"))).collect();
        assert!(other.is_empty(), "{page}: not in benchmarks.md: {other:?}");
    }
}

/// Typing these would build the project inside its own tests.
#[test]
fn the_targets_and_crates_that_contributors_are_told_to_use_exist() {
    let read = |file: &str| std::fs::read_to_string(root().join(file)).unwrap();
    let (makefile, lock) = (read("Makefile"), read("Cargo.lock"));
    for page in ["README.md", "README.en.md", "docs/fr/contribuer.md", "docs/en/contributing.md"] {
        for command in page_commands(&root().join(page)) {
            let exists = match command.text.split(' ').collect::<Vec<_>>()[..] {
                ["make", target, ..] => makefile.contains(&format!("\n{target}:")),
                ["cargo", "test", "-p", name, "--lib", module] => {
                    read(&format!("{name}/src/{module}.rs")).contains("#[test]")
                }
                ["cargo", "test", "-p", name] => lock.contains(&format!("name = \"{name}\"")),
                _ => true,
            };
            assert!(exists, "{}: {}", command.place, command.text);
        }
    }
}

/// The cluster, and the values that its commands have printed.
struct Stage {
    cluster: Cluster,
    plant: Plant,
    /// The last token that was shown.
    token: String,
}

impl Stage {
    /// Values for the placeholders in the pages.
    fn with_placeholders_filled(&self, line: &str) -> String {
        let (fake, second) = (&self.plant.fake, self.cluster.node(1));
        let table = [
            ("JETON", self.token.clone()),
            ("token-file FICHIER", "token-file /root/token".to_owned()),
            ("192.168.1.12", second.ip().to_string()),
            ("[NŒUD]", second.name()),
            ("NŒUD", second.name()),
            ("CLÉ", "V3DQl2JtCJhTZN0pAjLEpvyrdL1ptpZsMHdsB8xi7jM=".to_owned()),
            ("revoke ID", "revoke $(sfha mesh tokens | awk '/utilisable/ {print $2; exit}')".to_owned()),
            ("init --profile", "init --cluster prod --profile".to_owned()),
            ("init --mtu N", "init --cluster prod --mesh --ip 10.100.0.1/24 --mtu 1400".to_owned()),
            ("restore FICHIER", "restore /root/node1.backup".to_owned()),
            ("replay FICHIER", "replay $(ls /var/lib/sfha/record/* | head -n 1)".to_owned()),
            ("https://192.168.1.10:8006", fake.url()),
            ("AA:BB:…", fake.fingerprint().to_owned()),
            ("sfha@pve!fence", TOKEN_ID.to_owned()),
            ("3f2b7c1e-…", TOKEN_SECRET.to_owned()),
        ];
        let line = if line == "sfha simulate" { "sfha simulate node-lost:node2" } else { line };
        table.iter().fold(line.to_owned(), |line, (page, here)| line.replace(page, here))
    }

    /// Types a line, confirms its questions, and returns its exit status and terminal output.
    fn enter(&mut self, node: usize, line: &str) -> (i32, String) {
        let typed = format!("cd /root; export PAGER=cat EDITOR=/root/editor; {line}");
        let mut terminal = dialogue::start(self.cluster.node(node), &typed);
        let asks_for_token = line.starts_with("sfha join") && !line.contains("--token-file");
        let answer = if asks_for_token { self.token.as_str() } else { "y" };
        terminal.answer("", answer);
        let (code, screen) = terminal.end();
        // It is coloured, so escape sequences surround it.
        let words = screen.split(|letter: char| letter.is_whitespace() || letter.is_control());
        let token = |word: &str| word.find("sfha-join://").map(|at| word[at..].to_owned());
        if let Some(token) = words.rev().find_map(token).filter(|token| token.len() > 64) {
            self.token = token;
        }
        (code, screen)
    }

    fn play(&mut self, step: &Step) {
        for node in &step.nodes {
            let (line, wanted) = match step.what {
                StepKind::Typed(line, code) => (self.with_placeholders_filled(line), code),
                // The exit status of `timeout`.
                StepKind::LongRunning(line) => (
                    format!("timeout --foreground -s INT -k 30 1 {}", self.with_placeholders_filled(line)),
                    124,
                ),
                StepKind::Setup(line) => {
                    self.cluster
                        .node(*node)
                        .exec_ok(&["bash", "-ec", &self.with_placeholders_filled(line)])
                        .unwrap();
                    continue;
                }
                StepKind::InStep => return self.in_step(&step.nodes),
            };
            let (code, screen) = self.enter(*node, &line);
            // French output has no-break spaces.
            let screen = screen.replace('\u{a0}', " ");
            let said = step.wanted.iter().all(|text| screen.contains(text));
            assert!(
                code == wanted && said,
                "{}: {line}\nexit status {code}, wanted {wanted} and {:?}:\n{screen}\n{}",
                self.cluster.node(*node).name(),
                step.wanted,
                self.cluster.describe()
            );
        }
    }

    fn in_step(&self, nodes: &[usize]) {
        for node in nodes.iter().map(|node| self.cluster.node(*node)).filter(|node| !node.is_running()) {
            node.boot().unwrap();
        }
        self.cluster.wait_in_step(nodes, MAX_WAIT).unwrap();
    }
}

#[test]
#[ignore = "needs the lab"]
fn every_command_of_the_pages_does_what_it_says() {
    let cluster = Cluster::fresh(LabOptions::unique("pages")).unwrap();
    for node in cluster.lab().nodes() {
        std::fs::copy(package().unwrap(), node.disk().join("root/sfha_NOUVEAU_amd64.deb")).unwrap();
    }
    let plant = Plant::build(&cluster);
    let mut stage = Stage { cluster, plant, token: String::new() };
    for step in script() {
        stage.play(&step);
    }
    let off: Vec<usize> = stage.plant.cuts().iter().map(|cut| cut.node).collect();
    assert_eq!(off, [1], "only the intended node was fenced");
    stage.cluster.down().unwrap();
}

/// Follows the page, except for the packages, which are installed, and SSH, which is not.
#[test]
#[ignore = "needs the lab"]
fn two_servers_set_up_by_their_page_survive_a_power_cut() {
    let page = blocks(&root().join("docs/fr/deux-serveurs.md"));
    let [_, _, init, join, _, by_hand, address] = page.as_slice() else { panic!("{page:#?}") };
    let cluster = Cluster::fresh(LabOptions::unique("two")).unwrap();
    let [first, second, third] = [0, 1, 2].map(|node| cluster.node(node));
    for (node, host) in [(first, 1), (second, 2), (third, 9)] {
        node.sh(&format!("ip addr add 192.0.2.{host}/24 dev eth0")).unwrap();
    }
    cluster.lab().client().exec_ok(&["ip", "addr", "add", "192.0.2.250/24", "dev", "eth0"]).unwrap();
    third.exec_ok(&["systemctl", "start", "corosync-qnetd"]).unwrap();
    let enter = |node: &Node, lines: &[String], input: &str| {
        let typed = format!("cd /root; {}", lines.join("\n"));
        let output = node.exec_with_input(4 * MAX_WAIT, &["bash", "-ec", &typed], input).unwrap();
        output.ok().unwrap_or_else(|error| panic!("{}: {lines:?}: {error:#}", node.name()))
    };
    let copy =
        |file: &str, from: &Node, to: &Node| to.write_file(file, &from.read_file(file).unwrap()).unwrap();

    let said = enter(first, init, "");
    let token = said.split_whitespace().find(|word| word.starts_with("sfha-join://")).unwrap();
    enter(second, join, &format!("{token}\n"));
    cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();
    enter(first, &by_hand[..1], "");
    copy("/root/sign.sh", first, third);
    enter(third, &by_hand[1..2], "");
    copy("/root/qdevice.pem", third, first);
    enter(first, &by_hand[2..], "");

    let vip = "192.0.2.10".parse().unwrap();
    let watcher = cluster.lab().watch_address(vip).unwrap();
    enter(first, address, "");
    let holder = cluster.wait_active("web", &[0, 1], MAX_WAIT).unwrap();
    let prober = cluster.lab().client().probe(vip).unwrap();
    prober.wait_answered_by(holder, MAX_WAIT).unwrap();
    cluster.node(holder).cut().unwrap();
    prober.wait_answered_by(1 - holder, 2 * MAX_WAIT).unwrap();
    println!("power cut: unavailable for {:?}", prober.finish().unwrap().gap);
    assert_eq!(watcher.finish().unwrap().two_holders, Duration::ZERO);
    cluster.down().unwrap();
}
