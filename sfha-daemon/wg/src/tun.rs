//! The TUN interface. Errors that would end gotatun's tasks are handled here.

mod offload;

use std::io;
use std::os::fd::AsRawFd;
use std::sync::Arc;
use std::time::Duration;

use gotatun::packet::{Ip, Packet, PacketBufPool};
use gotatun::tun::{IpRecv, IpSend, MtuWatcher};
use tokio::sync::{Mutex, mpsc, watch};
use tokio::time::sleep;
use tun_rs::{AsyncDevice, DeviceBuilder};

use crate::mtu::{self, LinkEvents};

/// How often to check whether the interface still exists. Tests showed that a reader is not woken up when the
/// interface is deleted, because the kernel reports `EPOLLERR` without `EPOLLIN`.
const DELETION_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// A TUN interface. It is deleted when this value and its clones are dropped.
#[derive(Clone)]
pub struct Tun {
    device: Arc<AsyncDevice>,
    reader: Arc<Mutex<offload::Reader>>,
    writer: mpsc::Sender<Packet<Ip>>,
    /// The interface's MTU, in bytes.
    mtu: Arc<watch::Sender<u16>>,
}

/// Why the interface could not be created.
#[derive(Debug, thiserror::Error)]
pub enum TunError {
    /// An interface of this name exists already.
    #[error("interface {interface} already exists")]
    Exists {
        /// The interface.
        interface: String,
    },
    /// The kernel returned an error: no `/dev/net/tun`, no `CAP_NET_ADMIN`, or an invalid name.
    #[error("cannot create interface {interface}")]
    Create {
        /// The interface.
        interface: String,
        /// The error.
        #[source]
        source: io::Error,
    },
}

impl Tun {
    /// Creates `interface`, which is down and has no addresses.
    ///
    /// # Errors
    /// [`TunError::Exists`] before anything is changed: `TUNSETIFF` would silently attach to an existing persistent
    /// TUN interface.
    pub fn create(interface: &str, mtu: u16) -> Result<Self, TunError> {
        if nix::net::if_::if_nametoindex(interface).is_ok() {
            return Err(TunError::Exists { interface: interface.to_owned() });
        }
        let create = |offload| {
            DeviceBuilder::new()
                .name(interface)
                .mtu(mtu)
                .offload(offload)
                .inherit_enable_state()
                .build_async()
        };
        let device = create(true)
            .or_else(|error| {
                create(false).inspect(|_| tracing::info!(%error, "the interface has no offloads"))
            })
            .map(Arc::new)
            .map_err(|source| TunError::Create { interface: interface.to_owned(), source })?;
        let writer = offload::start_writer(Arc::clone(&device));
        disable_link_local_address(interface);
        Ok(Self { device, reader: Arc::default(), writer, mtu: Arc::new(watch::Sender::new(mtu)) })
    }

    /// Follows the MTU of this interface, called `interface`, until it is deleted.
    pub async fn follow(&self, interface: &str) {
        let events = LinkEvents::open();
        if let Err(error) = &events {
            tracing::warn!(%error, "cannot watch the interface, changes of its MTU are noticed late");
        }
        while self.exists() {
            if let Some(now) = mtu::of(interface) {
                self.mtu.send_if_modified(|before| std::mem::replace(before, now) != now);
            }
            let changed = async {
                match &events {
                    Ok(events) => events.changed().await.is_ok(),
                    Err(_) => std::future::pending().await,
                }
            };
            tokio::select! {
                _ = changed => {}
                () = sleep(DELETION_CHECK_INTERVAL) => {}
            }
        }
    }

    /// Also true if the interface was renamed or moved to another network namespace.
    fn exists(&self) -> bool {
        // SAFETY: all zeros is a valid ifreq, and TUNGETIFF writes only to it.
        let mut request: libc::ifreq = unsafe { std::mem::zeroed() };
        // SAFETY: the descriptor is open, and the pointer is valid for the call.
        let answer = unsafe { libc::ioctl(self.device.as_raw_fd(), libc::TUNGETIFF as _, &raw mut request) };
        answer == 0 || std::io::Error::last_os_error().raw_os_error() != Some(libc::EBADFD)
    }
}

/// Prevents the kernel from adding a link-local address and sending from it; the kernel's WireGuard does the same
/// (`addr_gen_mode` 1: none; `Documentation/networking/ip-sysctl.rst`). An error does no harm.
fn disable_link_local_address(interface: &str) {
    let path = format!("/proc/sys/net/ipv6/conf/{interface}/addr_gen_mode");
    if let Err(error) = std::fs::write(&path, "1") {
        tracing::debug!(%error, path, "cannot disable the link-local address");
    }
}

impl IpSend for Tun {
    async fn send(&mut self, packet: Packet<Ip>) -> io::Result<()> {
        self.writer.send(packet).await.map_err(|_| io::ErrorKind::BrokenPipe.into())
    }
}

impl IpRecv for Tun {
    async fn recv<'a>(
        &'a mut self,
        _: &mut PacketBufPool,
    ) -> io::Result<impl Iterator<Item = Packet<Ip>> + Send + 'a> {
        let mut reader = self.reader.lock().await;
        loop {
            match reader.read(&self.device).await {
                Ok(packets) => {
                    crate::keep_pace(packets.len()).await;
                    return Ok(packets.into_iter());
                }
                Err(error) if is_gone(&error) => return Err(error),
                // The packet cannot be split, or the interface is down.
                Err(error) => {
                    tracing::trace!(%error, "cannot read a packet from the interface");
                    tokio::task::yield_now().await;
                }
            }
        }
    }

    fn mtu(&self) -> MtuWatcher {
        self.mtu.subscribe().into()
    }
}

fn is_gone(error: &io::Error) -> bool {
    matches!(error.raw_os_error(), Some(libc::EBADFD | libc::EBADF | libc::ENODEV | libc::EFAULT))
}
