//! A dashboard with a simulated cluster behind it: takes keys, carries out effects, lets time pass.

use std::time::Duration;

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use ratatui::buffer::Buffer;
use sfha_proto::status::ClusterStatus;
use sfha_proto::{ErrorCode, Failure};

use super::input::READ_ONLY_METHODS;
use crate::client::link::{LinkEvent, Request};
use crate::console::app::keymap;
use crate::console::app::{App, Effect, Look, Msg, Palette, View, record};
use crate::console::ui;
use crate::demo::{Caller, Size, World};
pub use crate::fixtures::fixture;
use crate::jobs::{Daemon, Job, Session};
use crate::model::peer_config::Keys;

/// The private and the public key that a new peer gets.
const PEER_KEYS: [&str; 2] =
    ["cHJpdmF0ZS1rZXktb2YtYS1wZWVyLWluLWEtdGVzdCE=", "cHVibGljLWtleS1vZi1hLXBlZXItaW4tYS10ZXN0ISE="];

const START: &str = "2026-11-22T18:00:00Z";

/// That many seconds after the start.
pub fn at(second: i64) -> Timestamp {
    millis(second * 1000)
}

fn millis(ms: i64) -> Timestamp {
    START.parse::<Timestamp>().unwrap() + SignedDuration::from_millis(ms)
}

pub fn look() -> Look {
    Look { palette: Palette::Sixteen, utf8: true }
}

pub struct Stage {
    pub app: App,
    pub world: Option<World>,
    /// Methods and unit actions that the dashboard has requested.
    pub requested: Vec<String>,
    /// The requests that no simulated cluster has taken.
    pub unanswered: Vec<Request>,
    ms: i64,
}

impl Stage {
    /// Connected, without any report yet.
    pub fn empty(look: Look) -> Self {
        let mut stage = Self {
            app: App::new(at(0), TimeZone::UTC, look, false),
            world: None,
            requested: Vec::new(),
            unanswered: Vec::new(),
            ms: 0,
        };
        stage.receive(LinkEvent::Connected { right: sfha_proto::message::Right::Root });
        stage
    }

    /// No daemon is running.
    pub fn without_daemon(look: Look) -> Self {
        let mut stage = Self::empty(look);
        let failure = Failure::new(ErrorCode::NoDaemon).with("socket", "/run/sfha/sfhad.sock");
        stage.receive(LinkEvent::Lost(failure.into()));
        stage
    }

    /// A server on which sfha was just installed.
    pub fn new_server(look: Look) -> Self {
        let mut stage = Self::without_daemon(look);
        stage.app.feed.membership = crate::model::host::Membership::None;
        stage
    }

    /// Twenty seconds of this status, with some traffic.
    pub fn of(status: &ClusterStatus, look: Look) -> Self {
        let mut stage = Self::empty(look);
        for second in 0..20 {
            stage.ms = second * 1000;
            let mut now = status.clone();
            for (at, peer) in now.mesh_detail.iter_mut().flat_map(|mesh| &mut mesh.peers).enumerate() {
                let wave = u64::try_from(second % 5).unwrap() * 1000 + 400;
                peer.rx_bytes += u64::try_from(second).unwrap() * wave * (at as u64 + 1);
                peer.tx_bytes += u64::try_from(second).unwrap() * 9_300;
            }
            stage.receive(LinkEvent::Status(Box::new(now)));
        }
        stage
    }

    /// The simulated cluster after that many seconds.
    pub fn demo(world: World, look: Look, seconds: i64) -> Self {
        crate::console::app::prepare_logs();
        let mut stage = Self::empty(look);
        stage.world = Some(world);
        stage.wait(seconds);
        stage
    }

    pub fn receive(&mut self, event: LinkEvent) {
        let effects = self.app.update(Msg::Received(event, millis(self.ms)));
        self.effects(effects);
    }

    fn effects(&mut self, effects: Vec<Effect>) {
        for effect in effects {
            match &effect {
                Effect::Send(request) => self.requested.push(request.method.to_owned()),
                Effect::Run(_, job) if !job.is_read_only() => self.requested.push("job".to_owned()),
                Effect::Unit(action) => self.requested.push(format!("{action:?}")),
                _ => {}
            }
            match (effect, &mut self.world) {
                (Effect::Send(request), Some(world)) => world.take(request),
                (Effect::Send(request), None) => self.unanswered.push(request),
                (Effect::Run(tag, job), Some(_)) => self.run(tag, job),
                (Effect::Record(line), _) => record(&line),
                (Effect::MakeKeys, _) => {
                    let keys = Keys { private: PEER_KEYS[0].into(), public: PEER_KEYS[1].to_owned() };
                    self.app.update(Msg::Keys(keys, Some([203, 0, 113, 10].into())));
                }
                _ => {}
            }
        }
        let messages = self.world.as_mut().map(|world| world.messages(false)).unwrap_or_default();
        messages.into_iter().for_each(|event| self.receive(event));
    }

    /// Runs a job to its end, in simulated time.
    pub fn run(&mut self, tag: u64, job: Job) {
        let (caller, mut calls) = tokio::sync::mpsc::channel(1);
        let (session, is_read_only) = (Session::new(Daemon::Demo(Caller(caller)), drop), job.is_read_only());
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
        let outcome = runtime.unwrap().block_on(async {
            let (mut work, mut steps) =
                (Box::pin(job.run(&session)), tokio::time::interval(Duration::from_millis(500)));
            steps.reset();
            loop {
                tokio::select! {
                    biased;
                    outcome = &mut work => return outcome,
                    Some(call) = calls.recv() => {
                        if call.request.params["dry_run"] != true {
                            let method = call.request.method;
                            assert!(!is_read_only || READ_ONLY_METHODS.contains(&method), "{method}");
                            self.requested.push(method.to_owned());
                        }
                        self.world.as_mut().unwrap().serve(call);
                    }
                    _ = steps.tick() => self.wait_half(),
                }
            }
        });
        self.app.update(Msg::JobEnded(tag, outcome));
    }

    /// Chooses an operation in the menu.
    fn pick(&mut self, name: &str) {
        self.press("w");
        let line = self.app.offered().iter().position(|kind| format!("{kind:?}") == name);
        self.app.update(Msg::Point(line.unwrap_or_else(|| panic!("{name} is not offered"))));
        self.press("<enter>");
    }

    pub fn wait(&mut self, seconds: i64) {
        for _ in 0..seconds * 2 {
            self.wait_half();
        }
    }

    pub fn wait_half(&mut self) {
        self.ms += 500;
        let now = millis(self.ms);
        let effects = self.app.update(Msg::Tick(now));
        self.effects(effects);
        let Some(world) = &mut self.world else { return };
        let changed = world.step(now);
        for event in world.messages(changed) {
            self.receive(event);
        }
    }

    /// Types keys: `<enter>` and the like, `<5s>` to wait, `<yes>` to wait and confirm, any other character as it is.
    /// `<do:Rotate>` chooses in the menu, and `<plan>` accepts the rest of a form.
    pub fn press(&mut self, keys: &str) {
        let mut rest = keys;
        while let Some(c) = rest.chars().next() {
            let named = rest.strip_prefix('<').and_then(|rest| rest.split_once('>'));
            let (code, left) = match named {
                Some((name, left)) => {
                    if let Some(seconds) = name.strip_suffix('s').and_then(|n| n.parse().ok()) {
                        self.wait(seconds);
                        rest = left;
                        continue;
                    }
                    if let Some(kind) = name.strip_prefix("do:") {
                        self.pick(kind);
                        rest = left;
                        continue;
                    }

                    let code = match name {
                        "plan" => KeyCode::Char('s'),
                        "clear" => KeyCode::Char('u'),
                        "down" => KeyCode::Down,
                        "tab" => KeyCode::Tab,
                        "enter" => KeyCode::Enter,
                        "esc" => KeyCode::Esc,
                        "left" => KeyCode::Left,
                        "right" => KeyCode::Right,
                        "pageup" => KeyCode::PageUp,
                        "f1" => KeyCode::F(1),
                        "yes" => {
                            self.wait(1);
                            KeyCode::Char('y')
                        }
                        other => panic!("{other}"),
                    };
                    (code, left)
                }
                None => (KeyCode::Char(c), &rest[c.len_utf8()..]),
            };
            let ctrl = named.is_some() && matches!(code, KeyCode::Char(_));
            let modifiers = if ctrl { KeyModifiers::CONTROL } else { KeyModifiers::NONE };
            rest = left;
            if let Some(msg) = keymap::dispatch(&self.app, KeyEvent::new(code, modifiers)) {
                let effects = self.app.update(msg);
                self.effects(effects);
                if self.app.nav.view == View::Logs {
                    // tui-logger handles its keys when it draws the next frame.
                    self.buffer(120, 40);
                }
            }
        }
    }

    pub fn buffer(&self, width: u16, height: u16) -> Buffer {
        let mut terminal = Terminal::new(TestBackend::new(width, height)).unwrap();
        terminal.draw(|frame| drop(ui::draw(&self.app, frame))).unwrap();
        // The widgets of the log know their size only after the first frame.
        terminal.draw(|frame| drop(ui::draw(&self.app, frame))).unwrap();
        terminal.backend().buffer().clone()
    }

    /// The screen as text. The last line is a hash of the styles, so that a change of colour shows, too.
    pub fn screen(&self, width: u16, height: u16) -> String {
        let buffer = self.buffer(width, height);
        let mut text = String::new();
        let mut hash: u64 = 0xcbf2_9ce4_8422_2325;
        for y in 0..height {
            let mut line = String::new();
            for x in 0..width {
                let cell = &buffer[(x, y)];
                line.push_str(cell.symbol());
                for byte in format!("{:?}{:?}{:?}", cell.fg, cell.bg, cell.modifier).bytes() {
                    hash = (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
                }
            }
            text.push_str(line.trim_end_matches(' '));
            text.push('\n');
        }
        format!("{text}styles {hash:016x}\n")
    }
}

/// Three nodes.
pub fn small() -> World {
    World::new(Size::Small, at(0))
}

/// Sixteen nodes, a hundred VIPs, two hundred services.
pub fn large() -> World {
    World::new(Size::Large, at(0))
}
