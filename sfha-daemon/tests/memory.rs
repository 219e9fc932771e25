//! The memory that a request takes.

#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

use std::alloc::{GlobalAlloc, Layout, System};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use sfha_daemon::control::control_socket::{listen, serve};
use sfha_daemon::control::daemon::Daemon;
use sfha_daemon::control::log_feed::LogFeed;
use sfha_daemon::io::systemd::Systemd;
use sfha_daemon::storage::paths::Paths;
use sfha_proto::MAX_LINE;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::UnixStream;

static USED: AtomicUsize = AtomicUsize::new(0);
static MOST: AtomicUsize = AtomicUsize::new(0);

/// Counts the bytes in use.
struct Counting;

// SAFETY: passes everything on to the system's allocator.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let used = USED.fetch_add(layout.size(), Relaxed) + layout.size();
        MOST.fetch_max(used, Relaxed);
        // SAFETY: the caller keeps to the same contract.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        USED.fetch_sub(layout.size(), Relaxed);
        // SAFETY: the caller keeps to the same contract.
        unsafe { System.dealloc(block, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

#[tokio::test]
#[ignore = "needs root"]
async fn a_request_takes_little_more_memory_than_its_line() {
    let root = tempfile::tempdir().unwrap();
    let paths = Paths::under(root.path());
    let listener = listen(&paths.socket()).unwrap();
    let daemon = Daemon::new(paths.clone(), Systemd::default());
    daemon.start().await;
    let _server = tokio::spawn(serve(listener, Arc::clone(&daemon), LogFeed::default()));
    let mut client = BufReader::new(UnixStream::connect(paths.socket()).await.unwrap());
    let mut answer = String::new();
    client.read_line(&mut answer).await.unwrap();

    for (number, value) in ["[]", "{}", "0", "\"\"", "{\"\":[]}"].into_iter().enumerate() {
        let head = format!(r#"{{"id":{number},"method":"history","params":{{"unknown":[0"#);
        let values = format!(",{value}").repeat((MAX_LINE - head.len() - 4) / (value.len() + 1));
        let line = format!("{head}{values}]}}}}\n");
        let before = USED.load(Relaxed);
        MOST.store(before, Relaxed);
        client.write_all(line.as_bytes()).await.unwrap();
        answer.clear();
        client.read_line(&mut answer).await.unwrap();
        assert!(answer.starts_with(&format!(r#"{{"id":{number},"error":{{"code":"not-conf"#)), "{answer}");
        let taken = MOST.load(Relaxed) - before;
        assert!((MAX_LINE..5 * MAX_LINE).contains(&taken), "{value}: {taken} bytes");
    }
}
