//! Network namespaces for tests that need a kernel but no whole node. They need root.
//!
//! A namespace has no name and belongs to one thread. It ends with that thread, so there is nothing to clean up, and
//! tests can run in parallel. Every function panics if it fails.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};

/// Longest wait of [`wait_for`].
const WAIT_TIMEOUT: Duration = Duration::from_secs(10);

type Job = Box<dyn FnOnce() + Send>;

/// A network namespace and its thread. Dropping it removes both.
pub struct Namespace {
    jobs: Option<mpsc::Sender<Job>>,
    thread: Option<JoinHandle<()>>,
    /// Thread id, for `ip link set … netns TASK`.
    pub task: i32,
}

impl Namespace {
    /// Creates one whose only interface is the loopback.
    #[allow(clippy::new_without_default, reason = "starts a thread and needs root")]
    pub fn new() -> Self {
        Self::with_empty_folders(&[])
    }

    /// The same with a private tmpfs on each of these folders.
    pub fn with_empty_folders(folders: &'static [&'static str]) -> Self {
        let (jobs, queue) = mpsc::channel::<Job>();
        let (started, task) = mpsc::channel();
        let thread = std::thread::spawn(move || {
            enter();
            if !folders.is_empty() {
                mount_empty(folders);
            }
            started.send(nix::unistd::gettid().as_raw()).expect("the caller waits");
            queue.into_iter().for_each(|job| job());
        });
        let task = task.recv().expect("a new network namespace");
        Self { jobs: Some(jobs), thread: Some(thread), task }
    }

    /// Runs `job` on the namespace's thread. Processes that it starts are in the namespace too.
    pub fn run<T: Send + 'static>(&self, job: impl FnOnce() -> T + Send + 'static) -> T {
        let (done, result) = mpsc::channel();
        let job: Job = Box::new(move || drop(done.send(catch_unwind(AssertUnwindSafe(job)))));
        self.jobs.as_ref().and_then(|jobs| jobs.send(job).ok()).expect("the namespace's thread runs");
        result.recv().expect("the job's result").unwrap_or_else(|panic| resume_unwind(panic))
    }

    /// Runs [`ip`] in the namespace.
    pub fn ip(&self, arguments: &str) -> String {
        let arguments = arguments.to_owned();
        self.run(move || ip(&arguments))
    }

    /// Converts a path in the namespace to one that is valid outside.
    pub fn path(&self, path: &str) -> String {
        format!("/proc/{}/root{path}", self.task)
    }
}

impl Drop for Namespace {
    fn drop(&mut self) {
        drop(self.jobs.take());
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

/// A bridge in a namespace of its own.
pub struct Switch(Namespace);

impl Switch {
    /// Creates one without ports.
    #[allow(clippy::new_without_default, reason = "starts a thread and needs root")]
    pub fn new() -> Self {
        let namespace = Namespace::new();
        namespace.ip("link add br0 type bridge mcast_snooping 0");
        namespace.ip("link set br0 up");
        Self(namespace)
    }

    /// Connects a new port to a new interface `eth0` of `node`, which gets this address (`IP/PREFIX`).
    pub fn connect(&self, port: u32, node: &Namespace, address: &str) {
        self.0.ip(&format!("link add port{port} type veth peer name eth0 netns {}", node.task));
        self.0.ip(&format!("link set port{port} master br0 up"));
        node.ip(&format!("address add {address} dev eth0"));
        node.ip("link set eth0 up");
    }

    /// Plugs or unplugs the cable of a port.
    pub fn set_cable(&self, port: u32, plugged: bool) {
        self.0.ip(&format!("link set port{port} {}", if plugged { "up" } else { "down" }));
    }

    /// Limits what a port sends to its node; the rest waits in a queue. `None` lifts the limit.
    pub fn set_rate(&self, port: u32, kbit: Option<u32>) {
        let queue =
            kbit.map_or("pfifo".into(), |kbit| format!("tbf rate {kbit}kbit burst 1600 limit 100000"));
        self.0.run(move || run("tc", &format!("qdisc replace dev port{port} root {queue}")));
    }
}

/// Runs an async test in a namespace of its own.
pub fn in_namespace<F: Future<Output = ()>>(test: impl FnOnce() -> F + Send) {
    blocking_in_namespace(|| block_on(test()));
}

/// Runs a test in a namespace of its own.
pub fn blocking_in_namespace(test: impl FnOnce() + Send) {
    std::thread::scope(|scope| {
        let thread = scope.spawn(|| {
            enter();
            test();
        });
        thread.join().unwrap_or_else(|panic| resume_unwind(panic));
    });
}

/// Runs a future on the current thread, and so in its namespace.
pub fn block_on<T>(future: impl Future<Output = T>) -> T {
    runtime().block_on(future)
}

/// A runtime that runs its tasks on the current thread.
pub fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime")
}

fn enter() {
    assert!(nix::unistd::geteuid().is_root(), "this test needs root to create network namespaces");
    unshare(CloneFlags::CLONE_NEWNET).expect("a new network namespace");
    ip("link set lo up");
}

fn mount_empty(folders: &[&str]) {
    let none: Option<&str> = None;
    unshare(CloneFlags::CLONE_NEWNS).expect("a new mount namespace");
    mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_PRIVATE, none).expect("private mounts");
    for folder in folders {
        mount(Some("tmpfs"), *folder, Some("tmpfs"), MsFlags::empty(), none).expect(folder);
    }
}

/// Runs a program in the namespace of the current thread. Returns its output, or its error output if it fails.
pub fn try_run(program: &str, arguments: &str) -> Result<String, String> {
    let output = Command::new(program).args(arguments.split_whitespace()).stdin(Stdio::null()).output();
    let output = output.expect(program);
    let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
    if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
}

/// [`try_run`] for a program that must succeed.
pub fn run(program: &str, arguments: &str) -> String {
    try_run(program, arguments).unwrap_or_else(|message| panic!("{program} {arguments}: {message}"))
}

/// Runs `ip`, which must succeed.
pub fn ip(arguments: &str) -> String {
    run("ip", arguments)
}

/// Creates a pair of connected interfaces in the namespace of the current thread, both up.
pub fn veth(one: &str, other: &str) {
    ip(&format!("link add {one} type veth peer name {other}"));
    for interface in [one, other] {
        // No link-local addresses, because tests compare all addresses.
        ip(&format!("link set {interface} addrgenmode none"));
        ip(&format!("link set {interface} up"));
    }
    for interface in [one, other] {
        wait_carrier(interface);
    }
}

/// Waits until an interface can send. After the peer has come up, the kernel still drops frames for a moment.
pub fn wait_carrier(interface: &str) {
    let is_up = || ip(&format!("-o link show dev {interface}")).contains("state UP");
    wait_for(&format!("the carrier of {interface}"), is_up);
}

/// Polls until `condition` holds. `what` names it in the panic.
pub fn wait_for(what: &str, mut condition: impl FnMut() -> bool) {
    let deadline = Instant::now() + WAIT_TIMEOUT;
    while !condition() {
        assert!(Instant::now() < deadline, "timeout while waiting for {what}");
        std::thread::sleep(Duration::from_millis(5));
    }
}
