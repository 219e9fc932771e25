//! Runs the dashboard: takes keys and reports, draws frames, carries out effects.

use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use crossterm::event::{Event, KeyEventKind};
use jiff::Timestamp;
use sfha_proto::{ErrorCode, Failure, SOCKET_PATH};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::mpsc;
use tokio::time::{Instant, MissedTickBehavior, interval_at};

use crate::client::link::{self, LinkEvent, Request};
use crate::client::user;
use crate::demo;
use crate::jobs::Daemon;
use crate::model::fencing_setup;
use crate::model::host::{self, Need};
use crate::model::peer_config::Keys;
use crate::model::units::{Systemd, Units};
use crate::text::format;
use crate::text::problem::Problem;

mod app;
mod pace;
mod runner;
mod terminal;
mod ui;

pub use app::Look;
use app::{App, Effect, Msg, UnitAction, keymap};
use pace::{Cause, Pace};
use runner::Runner;
use terminal::Screen;
use ui::Spots;

pub enum Source {
    /// The daemon at this socket.
    Daemon(PathBuf),
    /// A simulated cluster.
    Demo(demo::Size),
}

/// Why the dashboard ended.
pub enum End {
    /// The operator left it.
    Quit,
    /// The process received this signal.
    Signal(i32),
}

/// Shows the dashboard until it ends.
pub async fn run(source: Source, look: Look) -> Result<End, Problem> {
    let demo = matches!(source, Source::Demo(_));
    let (events_tx, events) = mpsc::channel(64);
    let (requests, requests_rx) = mpsc::channel(16);
    let (answers, answers_rx) = mpsc::channel(4);
    let (calls, calls_rx) = mpsc::channel(4);
    let (socket, daemon) = match &source {
        Source::Daemon(socket) => (socket.clone(), Daemon::Socket(socket.clone())),
        Source::Demo(_) => (PathBuf::new(), Daemon::Demo(demo::Caller(calls))),
    };
    let mut jobs = Runner::new(daemon);
    let feed = tokio::spawn(async move {
        match source {
            Source::Daemon(socket) => link::run(&socket, events_tx, requests_rx).await,
            Source::Demo(size) => demo::run(size, events_tx, requests_rx, calls_rx).await,
        }
    });
    app::prepare_logs();
    let app = App::new(Timestamp::now(), format::zone(), look, demo);
    // Signals are handled before the terminal is changed, so that none can leave it changed.
    let mut signals = Signals::new().map_err(|error| Problem::program("signal", &error))?;
    let screen = Screen::enter().map_err(|error| Problem::program("terminal", &error))?;
    let end = Console { app, screen, spots: Spots::default(), events, requests, answers, answers_rx, socket }
        .run(&mut signals, &mut jobs)
        .await;
    tokio::select! {
        () = jobs.finish() => {}
        _ = signals.interrupt.recv() => {}
        // logind sends it together with the hang-up.
        _ = signals.terminate.recv(), if io::stdout().is_terminal() => {}
    }
    feed.abort();
    end.map_err(|error| Problem::program("terminal", &error))
}

struct Console {
    app: App,
    screen: Screen,
    /// The areas of the last frame that can be clicked.
    spots: Spots,
    events: mpsc::Receiver<LinkEvent>,
    requests: mpsc::Sender<Request>,
    /// Answers of the service manager and of this machine.
    answers: mpsc::Sender<Msg>,
    answers_rx: mpsc::Receiver<Msg>,
    socket: PathBuf,
}

impl Console {
    async fn run(mut self, signals: &mut Signals, jobs: &mut Runner) -> io::Result<End> {
        // The first frame is drawn before anything is waited for.
        let mut pace = Pace::new();
        self.draw(&mut pace)?;
        let mut keys = terminal::events();
        let second = Duration::from_secs(1);
        let mut seconds = interval_at(Instant::now() + second, second);
        seconds.set_missed_tick_behavior(MissedTickBehavior::Skip);
        loop {
            // Keeps the screen up to date while keys arrive without a pause.
            if pace.is_late() {
                self.draw(&mut pace)?;
            }
            let mut cause = Cause::Report;
            let effects = tokio::select! {
                // In this order, everything that has arrived is in the next frame.
                biased;
                number = signals.next() => match number {
                    libc::SIGTSTP => vec![Effect::Suspend],
                    number => return Ok(End::Signal(number)),
                },
                event = keys.recv() => match event {
                    Some(event) => {
                        cause = Cause::Operator;
                        // The next tick comes a second after the key: that is when a plan that it opened can be confirmed.
                        seconds.reset();
                        let mut effects = self.app.update(Msg::Tick(Timestamp::now()));
                        effects.extend(self.terminal_event(&event));
                        effects
                    }
                    // The terminal is gone.
                    None => return Ok(End::Quit),
                },
                Some(event) = self.events.recv() => {
                    if matches!(event, LinkEvent::Answer { .. }) {
                        cause = Cause::Operator;
                    }
                    if matches!(event, LinkEvent::Lost(_)) {
                        self.app.feed.membership = host::membership(&self.socket);
                    }
                    let is_status = matches!(event, LinkEvent::Status(_));
                    let effects = self.app.update(Msg::Received(event, Timestamp::now()));
                    if is_status && !self.app.feed.has_news && effects.is_empty() {
                        continue;
                    }
                    effects
                }
                Some(answer) = self.answers_rx.recv() => self.app.update(answer),
                Some(report) = jobs.next() => self.app.update(report),
                _ = seconds.tick() => self.app.update(Msg::Tick(Timestamp::now())),
                () = pace.due() => {
                    self.draw(&mut pace)?;
                    continue;
                }
            };
            pace.stale(cause);
            for effect in effects {
                match effect {
                    Effect::Quit => return Ok(End::Quit),
                    Effect::Suspend => self.screen.suspend()?,
                    Effect::Redraw => self.screen.clear()?,
                    Effect::Send(request) => self.send(request),
                    Effect::Run(tag, job) => jobs.start(tag, job),
                    // Wait here, so that no frame shows a join as done before the node would come back
                    // after a power cut.
                    Effect::Unit(UnitAction::Enable) => {
                        let answer = self.unit(UnitAction::Enable).await;
                        self.app.update(answer);
                    }
                    Effect::Unit(action) => {
                        let (answer, answers) = (self.unit(action), self.answers.clone());
                        // Sending fails if the console has ended.
                        tokio::spawn(async move { answers.send(answer.await).await.is_ok() });
                    }
                    Effect::ReadFencing => self.read_fencing(),
                    Effect::Check(need) => self.check(need),
                    Effect::MakeKeys => {
                        drop(self.app.update(Msg::Keys(Keys::generate(), host::own_address())))
                    }
                    Effect::Record(line) => app::record(&line),
                    Effect::Copy(text) => self.screen.copy(&text)?,
                }
            }
        }
    }

    fn draw(&mut self, pace: &mut Pace) -> io::Result<()> {
        pace.drawn();
        self.screen.draw(|frame| self.spots = ui::draw(&self.app, frame))
    }

    fn terminal_event(&mut self, event: &Event) -> Vec<Effect> {
        match event {
            Event::Key(key) if key.kind != KeyEventKind::Release => {
                keymap::dispatch(&self.app, *key).map(|msg| self.app.update(msg)).unwrap_or_default()
            }
            Event::Mouse(mouse) => {
                let under = self.spots.at(mouse.column, mouse.row);
                keymap::mouse(&self.app, *mouse, under).map(|msg| self.app.update(msg)).unwrap_or_default()
            }
            Event::Paste(text) => {
                keymap::paste(&self.app, text).into_iter().flat_map(|msg| self.app.update(msg)).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Asks systemd to start or enable the daemon, and returns the answer as a message.
    fn unit(&self, action: UnitAction) -> impl Future<Output = Msg> + use<> {
        // systemd manages only the daemon at the default socket.
        let managed = self.socket == Path::new(SOCKET_PATH);
        async move {
            let outcome = match action {
                _ if !managed => Err(Failure::new(ErrorCode::NoDaemon)),
                UnitAction::Start if !nix::unistd::geteuid().is_root() => {
                    Err(Failure::new(ErrorCode::NotPermitted).with("user", user()))
                }
                UnitAction::Start => Systemd.start().await,
                UnitAction::Enable if Systemd.enable().await => Ok(()),
                UnitAction::Enable => Err(Failure::new(ErrorCode::Internal)),
            };
            Msg::UnitAnswer(action, outcome.map_err(Problem::from))
        }
    }

    /// Looks whether this machine has what a new resource needs. A simulated cluster has it.
    fn check(&self, need: Need) {
        let (answers, is_demo) = (self.answers.clone(), self.app.demo);
        tokio::spawn(async move {
            if !is_demo && let Some(warning) = need.unmet().await {
                // Fails if the dashboard has ended.
                let _ = answers.send(Msg::Unmet(need, warning)).await;
            }
        });
    }

    /// A simulated cluster has no `config.yml`.
    fn read_fencing(&mut self) {
        if !self.app.demo {
            self.app.update(Msg::Fencing(Box::new(fencing_setup::current())));
        }
    }

    fn send(&mut self, request: Request) {
        // If the queue is full, the daemon does not answer. The request fails as if the connection was lost.
        if let Err(error) = self.requests.try_send(request) {
            let (mpsc::error::TrySendError::Full(request) | mpsc::error::TrySendError::Closed(request)) =
                error;
            let lost = LinkEvent::Answer { tag: request.tag, outcome: Err(crate::client::ClientError::Lost) };
            self.app.update(Msg::Received(lost, Timestamp::now()));
        }
    }
}

/// Signals that end or suspend the dashboard.
struct Signals {
    terminate: Signal,
    hang_up: Signal,
    interrupt: Signal,
    stop: Signal,
}

impl Signals {
    fn new() -> io::Result<Self> {
        Ok(Self {
            terminate: signal(SignalKind::terminate())?,
            hang_up: signal(SignalKind::hangup())?,
            interrupt: signal(SignalKind::interrupt())?,
            stop: signal(SignalKind::from_raw(libc::SIGTSTP))?,
        })
    }

    async fn next(&mut self) -> i32 {
        tokio::select! {
            _ = self.terminate.recv() => libc::SIGTERM,
            _ = self.hang_up.recv() => libc::SIGHUP,
            _ = self.interrupt.recv() => libc::SIGINT,
            _ = self.stop.recv() => libc::SIGTSTP,
        }
    }
}
