//! The daemon's log. tui-logger keeps the lines; the state of its widgets is here.
//!
//! tui-logger's background thread is not used: it wakes a hundred times a second.

use std::sync::Arc;

use log::{Level, Record};
use sfha_proto::message::{LogLevel, LogLine};
use tui_logger::{Drain, TuiWidgetEvent, TuiWidgetState};

/// State of the widgets: the levels shown for each target, and the position in the log.
#[derive(Clone)]
pub struct Logs {
    state: Arc<TuiWidgetState>,
    /// Lines received since the dashboard started.
    pub count: usize,
    /// Whether the log follows its end.
    pub following: bool,
    /// Whether the list of targets is hidden.
    pub bare: bool,
}

impl Default for Logs {
    fn default() -> Self {
        Self { state: Arc::new(TuiWidgetState::new()), count: 0, following: true, bare: false }
    }
}

impl std::fmt::Debug for Logs {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Logs").field("count", &self.count).finish_non_exhaustive()
    }
}

impl Logs {
    pub fn state(&self) -> &TuiWidgetState {
        &self.state
    }

    /// Handles a key.
    pub fn transition(&mut self, event: TuiWidgetEvent) {
        match event {
            TuiWidgetEvent::PrevPageKey => self.following = false,
            TuiWidgetEvent::EscapeKey => self.following = true,
            TuiWidgetEvent::HideKey => self.bare = !self.bare,
            _ => {}
        }
        self.state.transition(event);
    }
}

/// Adds a line to tui-logger's buffer. The daemon's time is stored as the name of the source file, from where
/// [`crate::console::ui`] reads it.
pub fn record(line: &LogLine) {
    let level = match line.level {
        LogLevel::Error => Level::Error,
        LogLevel::Warn => Level::Warn,
        LogLevel::Debug => Level::Debug,
        LogLevel::Trace => Level::Trace,
        LogLevel::Info | LogLevel::Other(_) => Level::Info,
    };
    let target = line.target.rsplit("::").next().unwrap_or_default();
    let text = format_args!("{}", line.message);
    Drain::new()
        .log(&Record::builder().level(level).target(target).file(Some(&line.time)).args(text).build());
    tui_logger::move_events();
}

/// Has tui-logger keep lines of every level. The dashboard filters them.
pub fn prepare() {
    tui_logger::set_default_level(log::LevelFilter::Trace);
}
