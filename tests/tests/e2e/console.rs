//! The console on a node with a real daemon: keys are typed, and the 80 x 24 screen is checked, in French.

#[path = "console/protect.rs"]
pub mod protect;
#[path = "console/settings.rs"]
mod settings;

use sfha_tests::cluster::{Cluster, MAX_WAIT};
use sfha_tests::lab::LabOptions;
use sfha_tests::terminal::Terminal;

const ENTER: &str = "\r";
const ESC: &str = "\x1b";
const DOWN: &str = "\x1b[B";
const CTRL_S: &str = "\x13";
const CTRL_U: &str = "\x15";
const CTRL_Y: &str = "\x19";

/// `sfha` on a terminal in a node.
struct Console(Terminal);

impl Console {
    fn open(cluster: &Cluster, node: usize) -> Self {
        Self::with(cluster, node, &["--lang", "fr"])
    }

    fn with(cluster: &Cluster, node: usize, options: &[&str]) -> Self {
        // It is noon in this zone. A time on another day is shown with its date, which changes the layout.
        let hour = sfha_tests::cluster::now() / 3_600_000_000_000 % 24;
        let zone = format!("TZ=NOON{}", i128::try_from(hour).unwrap() - 12);
        let command = cluster.node(node).command(&[&["env", &zone, "sfha"], options].concat()).unwrap();
        Self(Terminal::start(command, 80, 24).unwrap())
    }

    fn see(&mut self, wanted: &[&str]) {
        self.0.see(wanted, MAX_WAIT).unwrap_or_else(|error| panic!("{error:#}"));
    }

    fn press(&mut self, keys: &str) {
        self.0.press(keys).unwrap();
    }

    /// Confirms a change, once the question has been on the screen for long enough.
    fn confirm(&mut self) {
        self.see(&["Ctrl-Y confirmer"]);
        self.press(CTRL_Y);
    }

    /// For what copies data, or starts containers.
    fn see_later(&mut self, wanted: &[&str]) {
        self.0.see(wanted, 3 * MAX_WAIT).unwrap_or_else(|error| panic!("{error:#}"));
    }

    /// Scrolls a long plan down, line by line, until it shows the text.
    fn scroll_to(&mut self, wanted: &str) {
        let below = |shown: &str| Some(shown.split_once("▼ + ")?.1.split_once(' ')?.0.to_owned());
        while !self.0.shown().contains(wanted) {
            let before = below(&self.0.shown());
            self.press(DOWN);
            let moved = self.0.wait(MAX_WAIT, |shown| below(shown) != before);
            moved.unwrap_or_else(|error| panic!("{wanted:?} is not in the plan: {error:#}"));
        }
    }

    fn close(&mut self) {
        self.press(ESC);
        self.0.wait(MAX_WAIT, |shown| !shown.contains('╭')).unwrap();
    }

    fn finish_form(&mut self, plan: &[&str]) {
        self.press(CTRL_S);
        self.see(plan);
        self.confirm();
    }

    /// Chooses from the menu.
    fn pick(&mut self, title: &str) {
        self.press(&format!("w/{title}"));
        self.see(&[&format!("▸ {title}")]);
        self.press(ENTER);
    }

    /// The token on the screen, which spans several lines inside a box.
    fn token(&self) -> String {
        let shown = self.0.shown();
        let inside = shown.lines().map(|line| line.split('│').nth(1).unwrap_or_default().trim());
        let token = inside.skip_while(|line| !line.starts_with("sfha-join://"));
        token.take_while(|line| !line.contains(' ')).collect()
    }

    fn quit(mut self) {
        self.press("\x03");
        assert_eq!(self.0.end(MAX_WAIT).unwrap(), Some(0));
    }
}

#[test]
#[ignore = "needs the lab"]
fn an_operator_adds_an_address_moves_it_and_takes_a_node_out_of_service() {
    let cluster = Cluster::formed("console", 3).unwrap();
    let mut console = Console::open(&cluster, 0);
    console.see(&["sfha prod vu de node1", "● en direct", "Nœuds 3/3", "Aucune VIP"]);

    // Adding a VIP: name, address, then the simulated plan before any change.
    console.press("3n");
    console.see(&["Ajouter une VIP", "Saisie"]);
    console.press("web");
    console.press(ENTER);
    console.press("10.77.0.100/24");
    console.press(ENTER);
    console.press(ENTER);
    console.see(&["10.77.0.100/24 est activée", "1 ressource sera activée sur node1 en", "web."]);
    assert!(cluster.status(0).unwrap().vips.is_empty(), "nothing changes before the confirmation");
    console.confirm();
    console.see(&["VIP web (10.77.0.100/24) ajoutée", "web est active sur node1"]);
    let holder = cluster.wait_active("web", &cluster.all(), MAX_WAIT).unwrap();
    assert_eq!(holder, 0);
    console.press(ENTER);
    console.see(&["VIP 1/1", "● web", "active", "node1"]);

    // An impossible change is refused in the plan, and on the command line.
    console.press("nfar\r198.51.100.7\r\r");
    console.see(&["198.51.100.7 n’est dans aucun réseau de ce nœud"]);
    console.press("\x1b");
    console.see(&["▸ Nom"]);
    console.press("\x1b");
    for (add, remedy) in
        [("vip add far 198.51.100.7", "name the interface"), ("service add far far", "Install far")]
    {
        let words: Vec<&str> = add.split(' ').collect();
        let added = cluster.sfha(1, &[&["--lang", "en"], words.as_slice()].concat()).unwrap();
        assert!(added.code == 1 && added.stdout.is_empty() && added.stderr.contains(remedy), "{added:?}");
        let _: serde_json::Value = cluster.ask(1, &[words[0], "remove", "far"]).unwrap();
    }
    console.see(&["VIP 1/1"]);

    // Failover to a chosen node: the result matches the plan.
    console.press("f");
    console.see(&["Basculer", "le mieux placé"]);
    console.press("\x1b[C\x1b[C\x1b[C");
    console.see(&["◂ node3"]);
    console.press(ENTER);
    console.see(&["◂ web"]);
    console.press(ENTER);
    console.see(&["1 ressource bascule de node1 à node3 en", "web."]);
    console.confirm();
    console.see(&["1 ressource basculée vers node3 en"]);
    assert_eq!(cluster.wait_active("web", &cluster.all(), MAX_WAIT).unwrap(), 2);
    console.press(ENTER);

    // Standby, and back: node3 is the third line of the overview.
    console.press("1gjjs");
    console.see(&["Mettre un nœud en veille", "bascule de node3 à node"]);
    console.confirm();
    console.see(&["node3 est en veille", "▸○ node3"]);
    let holder = cluster.wait_active("web", &cluster.all(), MAX_WAIT).unwrap();
    assert_ne!(holder, 2);
    console.press("S");
    console.see(&["Aucune bascule."]);
    console.confirm();
    console.see(&["node3 est de nouveau en service"]);
    assert_eq!(cluster.wait_active("web", &cluster.all(), MAX_WAIT).unwrap(), holder, "nothing moves back");

    // The events view shows all of it, including events from before the console was opened.
    console.press("6");
    console.see(&["VIP web ajoutée", "VIP web basculée de node1 à node3", "node3 a été mis en veille"]);
    console.quit();

    // A second console gets the history from the daemon.
    let mut console = Console::open(&cluster, 1);
    console.see(&["Nœuds 3/3"]);
    console.press("6");
    console.see(&["VIP web basculée de node1 à node3", "node3 a été remis en service"]);
    console.quit();
    cluster.check_journals(&cluster.all()).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_cluster_is_founded_and_joined_from_the_console_alone() {
    let cluster = Cluster::fresh(LabOptions::unique("console-init").nodes(2)).unwrap();
    let mut first = Console::open(&cluster, 0);
    first.see(&["nouveau serveur", "Bienvenue", "i  Créer un cluster"]);
    first.press("i");
    first.see(&["Nom du cluster"]);
    first.press("prod");
    first.press(&ENTER.repeat(5));
    first.see(&["Le cluster prod est créé avec ce seul nœud"]);
    first.confirm();
    // The wizard continues with the first invitation.
    first.see(&["node1 en est le premier nœud", "En attente du nouveau nœud", "sfha-join://", "OSC 52"]);
    let token = first.token();

    let mut second = Console::open(&cluster, 1);
    second.see(&["Bienvenue", "j  Rejoindre un cluster"]);
    second.press("j");
    second.see(&["Saisie", "Jeton"]);
    second.press(&token);
    second.press(&ENTER.repeat(4));
    second.see(&["Connexion au tunnel"]);
    second.confirm();
    second.see(&["node2 a rejoint le cluster prod"]);
    // The inviting console shows the new node.
    first.see(&["Utilisé par node2", "node2\u{a0}: en ligne", "connecté"]);
    second.press(ENTER);
    second.see(&["sfha prod vu de node2", "Nœuds 2/2"]);
    cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();

    // New keys for both.
    first.press(ENTER);
    first.pick("Changer les clés");
    first.press(ENTER);
    first.see(&["Tous les nœuds changent de clé"]);
    first.confirm();
    first.see(&["node1 a changé de clé", "node2 a changé de clé"]);
    first.quit();
    second.quit();
    cluster.check_journals(&cluster.all()).unwrap();
}
