//! `sfha` on a terminal of its own.

use std::fs::File;
use std::process::{Child, Command};
use std::sync::Mutex;

use nix::fcntl::{FcntlArg, FdFlag, fcntl};
use nix::pty::{Winsize, openpty};

use crate::common::{Fake, dialogue};

pub type Dialogue = dialogue::Dialogue<File>;

/// The command, and the other end of its terminal.
pub fn spawn(fake: &Fake, line: &str) -> (Child, File) {
    static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());
    let _one = ONE_AT_A_TIME.lock();
    let size = Winsize { ws_row: 24, ws_col: 80, ws_xpixel: 0, ws_ypixel: 0 };
    let pty = openpty(&size, None).unwrap();
    for end in [&pty.master, &pty.slave] {
        fcntl(end, FcntlArg::F_SETFD(FdFlag::FD_CLOEXEC)).unwrap();
    }
    let slave = || pty.slave.try_clone().unwrap();
    let child = Command::new(env!("CARGO_BIN_EXE_sfha"))
        .arg("--socket")
        .arg(fake.socket())
        .args(line.split(' '))
        .env_remove("SFHA_LANG")
        .env("TERM", "xterm-256color")
        .env("NO_COLOR", "1")
        .env("LC_ALL", "fr_FR.UTF-8")
        .stdin(slave())
        .stdout(slave())
        .stderr(slave())
        .spawn()
        .unwrap();
    (child, File::from(pty.master))
}

/// The same, with questions to answer.
pub fn start(fake: &Fake, line: &str) -> Dialogue {
    let (child, keyboard) = spawn(fake, line);
    let screen = keyboard.try_clone().unwrap();
    Dialogue::new(child, keyboard, screen)
}
