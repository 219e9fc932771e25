//! The TCP server of all stand-ins: one thread for each connection.

use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

/// Ends the thread of a client that has lost its power.
const READ_TIMEOUT: Duration = Duration::from_secs(60);

/// Accepts connections until it is dropped.
#[derive(Debug)]
pub struct Server {
    listener: Arc<TcpListener>,
    thread: Option<JoinHandle<()>>,
}

impl Server {
    pub fn start(listener: TcpListener, serve: impl Fn(&TcpStream) + Send + Sync + 'static) -> Self {
        listener.set_nonblocking(false).expect("a usable listener");
        let (listener, serve) = (Arc::new(listener), Arc::new(serve));
        let accepting = Arc::clone(&listener);
        let thread = thread::spawn(move || {
            while let Ok((stream, _)) = accepting.accept() {
                let serve = Arc::clone(&serve);
                thread::spawn(move || stream.set_read_timeout(Some(READ_TIMEOUT)).map(|()| serve(&stream)));
            }
        });
        Self { listener, thread: Some(thread) }
    }

    pub fn address(&self) -> SocketAddr {
        self.listener.local_addr().expect("a bound listener")
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // Ends `accept` without connecting: the listener may be in another network namespace.
        let _ = socket2::SockRef::from(&*self.listener).shutdown(Shutdown::Both);
        let _ = self.thread.take().map(JoinHandle::join);
    }
}
