//! Sets the terminal up, and always restores it: at the end, on a panic, on a signal, on Ctrl-Z.

use std::io::{self, Stdout, Write};
use std::mem::ManuallyDrop;
use std::sync::Once;
use std::sync::atomic::{AtomicBool, Ordering};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use crossterm::cursor::{Hide, Show};
use crossterm::event::Event;
use crossterm::terminal::{
    Clear, ClearType, EnterAlternateScreen, LeaveAlternateScreen, disable_raw_mode, enable_raw_mode,
};
use crossterm::{ExecutableCommand, QueueableCommand};
use nix::sys::signal::{Signal, raise};
use ratatui::backend::CrosstermBackend;
use ratatui::{Frame, Terminal};
use tokio::sync::mpsc::{Receiver, channel};

/// Reports clicks and the wheel, with positions beyond column 223, but not every movement. Pasted text is marked as
/// such, so that its letters do not act as keys.
const INPUT_ON: &str = "\x1b[?1000h\x1b[?1006h\x1b[?2004h";
const INPUT_OFF: &str = "\x1b[?2004l\x1b[?1006l\x1b[?1000l";

/// Whether the terminal is set up.
static IS_SET_UP: AtomicBool = AtomicBool::new(false);

pub struct Screen {
    /// Never dropped: ratatui would panic if the terminal is gone, and end the jobs that are still running.
    terminal: ManuallyDrop<Terminal<CrosstermBackend<Stdout>>>,
}

impl Screen {
    /// Sets the terminal up.
    pub fn enter() -> io::Result<Self> {
        static HOOK: Once = Once::new();
        HOOK.call_once(|| {
            let before = std::panic::take_hook();
            std::panic::set_hook(Box::new(move |info| {
                restore();
                before(info);
            }));
        });
        set_up()?;
        match Terminal::new(CrosstermBackend::new(io::stdout())) {
            Ok(terminal) => Ok(Self { terminal: ManuallyDrop::new(terminal) }),
            Err(error) => {
                restore();
                Err(error)
            }
        }
    }

    /// Draws a frame. Fails if a panic in another task has restored the terminal: its message must stay visible.
    pub fn draw(&mut self, draw: impl FnOnce(&mut Frame<'_>)) -> io::Result<()> {
        if !IS_SET_UP.load(Ordering::SeqCst) {
            return Err(io::Error::other("a part of the dashboard has panicked"));
        }
        self.terminal.draw(draw).map(drop)
    }

    /// Forgets the last frame, so that the next one is drawn in full.
    pub fn clear(&mut self) -> io::Result<()> {
        // `Terminal::clear` would ask the terminal for the position of the cursor, and the thread that reads keys may
        // take the answer.
        io::stdout().execute(Clear(ClearType::All))?;
        *self.terminal = Terminal::new(CrosstermBackend::new(io::stdout()))?;
        Ok(())
    }

    /// Copies a text to the terminal's clipboard (OSC 52). Terminals without support ignore it.
    pub fn copy(&mut self, text: &str) -> io::Result<()> {
        let mut stdout = io::stdout();
        write!(stdout, "\x1b]52;c;{}\x07", STANDARD.encode(text))?;
        stdout.flush()
    }

    /// Restores the terminal, stops the process, and sets the terminal up again when it continues.
    pub fn suspend(&mut self) -> io::Result<()> {
        restore();
        // SIGTSTP is handled by the console, so it would not stop the process.
        raise(Signal::SIGSTOP)?;
        set_up()?;
        self.clear()
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        restore();
    }
}

/// Keys, clicks and pasted text, until the terminal is gone.
///
/// A thread reads them. crossterm's event stream takes a lock whenever it is polled, which its own thread holds; on a
/// busy machine, that delayed every frame by 50 ms.
pub fn events() -> Receiver<Event> {
    let (sender, events) = channel(64);
    std::thread::spawn(move || {
        while let Ok(event) = crossterm::event::read() {
            if sender.blocking_send(event).is_err() {
                break;
            }
        }
    });
    events
}

fn set_up() -> io::Result<()> {
    enable_raw_mode()?;
    IS_SET_UP.store(true, Ordering::SeqCst);
    let mut stdout = io::stdout();
    stdout.execute(EnterAlternateScreen)?.execute(Hide)?;
    stdout.write_all(INPUT_ON.as_bytes())?;
    stdout.flush()
}

/// Restores the terminal. Can be called at any time and more than once, even if the terminal is gone.
fn restore() {
    if !IS_SET_UP.swap(false, Ordering::SeqCst) {
        return;
    }
    let mut stdout = io::stdout();
    let _ = stdout.write_all(INPUT_OFF.as_bytes());
    let _ = stdout.queue(LeaveAlternateScreen).and_then(|out| out.queue(Show)).and_then(|out| out.flush());
    let _ = disable_raw_mode();
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;
    use std::os::fd::AsFd as _;
    use std::process::Command;

    use nix::pty::openpty;
    use nix::sys::termios::{LocalFlags, tcgetattr};

    use super::*;

    /// Run by the next test, in a process with a terminal.
    #[test]
    #[ignore = "run by the test below"]
    fn takes_the_terminal_and_panics() {
        let mut screen = Screen::enter().unwrap();
        screen.draw(|_| {}).unwrap();
        // As another task of the dashboard would.
        let _ = std::thread::spawn(|| panic!("on purpose")).join();
        assert!(screen.draw(|_| panic!("drawn over it")).is_err());
        panic!("on purpose, too");
    }

    #[test]
    fn a_panic_restores_the_terminal_before_it_is_printed() {
        let pty = openpty(None, None).unwrap();
        let slave = || pty.slave.try_clone().unwrap();
        let mut child = Command::new(std::env::current_exe().unwrap())
            .args([
                "--exact",
                "console::terminal::tests::takes_the_terminal_and_panics",
                "--ignored",
                "--nocapture",
            ])
            .stdin(slave())
            .stdout(slave())
            .stderr(slave())
            .spawn()
            .unwrap();
        let mut master = std::fs::File::from(pty.master);
        // The other end stays open, so that everything written can be read.
        let (mut written, mut chunk) = (Vec::new(), [0; 4096]);
        let text = |written: &[u8]| String::from_utf8_lossy(written).into_owned();
        while !text(&written).contains("1 failed") {
            let count = master.read(&mut chunk).unwrap();
            assert!(count > 0, "{}", text(&written));
            written.extend_from_slice(&chunk[..count]);
        }
        assert!(!child.wait().unwrap().success());
        let text = text(&written);
        let (taken, rest) = text.split_once("\x1b[?1049h").unwrap();
        assert!(!taken.contains("on purpose"));
        let (before, after) = rest.split_once("\x1b[?1049l").unwrap();
        assert!(!before.contains("on purpose") && after.contains("on purpose, too"), "{text:?}");
        assert!(!after.contains("drawn over it"), "{text:?}");
        assert!(before.contains("\x1b[?1000l") && after.contains("\x1b[?25h"), "{text:?}");
        let flags = tcgetattr(pty.slave.as_fd()).unwrap().local_flags;
        assert!(flags.contains(LocalFlags::ECHO | LocalFlags::ICANON), "the terminal was left raw");
    }
}
