//! A filter in the kernel that drops ARP, neighbour solicitations and packets for VIPs once its deadline has passed.
//!
//! The kernel of a node whose processes all stand still answers for its addresses until their lifetimes end. The
//! deadline ends that sooner: moving it costs one write to memory, so that it can be moved often.
//!
//! The filter is a small eBPF program (linux/bpf.h) for the ingress of an interface. It needs Linux 6.6 (`tcx`) and
//! CAP_BPF. It ends with this process.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;
use std::os::fd::{AsRawFd as _, FromRawFd as _, OwnedFd};
use std::ptr::NonNull;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// As many as VIPs can be configured.
const MAX_ADDRESSES: u32 = 256;

/// Commands of bpf(2).
const MAP_CREATE: libc::c_long = 0;
const MAP_UPDATE_ELEM: libc::c_long = 2;
const MAP_DELETE_ELEM: libc::c_long = 3;
const PROG_LOAD: libc::c_long = 5;
const LINK_CREATE: libc::c_long = 28;

const MAP_HASH: u32 = 1;
const MAP_ARRAY: u32 = 2;
const MMAPABLE: u32 = 1 << 10;
const SCHED_CLS: u32 = 3;
const TCX_INGRESS: u32 = 46;

/// The filter. Interfaces are attached one by one.
#[derive(Debug)]
pub struct Mute {
    addresses: OwnedFd,
    deadline: Deadline,
    program: OwnedFd,
    /// The interfaces, by index. A link that is closed detaches its interface.
    links: BTreeMap<u32, OwnedFd>,
}

impl Mute {
    /// # Errors
    /// As bpf(2): `EPERM` in most containers, `ENOSYS` where the kernel has no BPF.
    pub fn new() -> io::Result<Self> {
        let addresses = create_map(MAP_HASH, 16, 1, MAX_ADDRESSES, 0)?;
        let times = create_map(MAP_ARRAY, 4, 8, 1, MMAPABLE)?;
        let program = load(&program(&addresses, &times))?;
        Ok(Self { addresses, deadline: Deadline::map(&times)?, program, links: BTreeMap::new() })
    }

    /// Time since boot after which the addresses are mute. A clone can be moved by another thread.
    #[must_use]
    pub fn deadline(&self) -> Deadline {
        self.deadline.clone()
    }

    /// Filters packets that arrive on an interface.
    ///
    /// # Errors
    /// As bpf(2): `EINVAL` before Linux 6.6.
    pub fn attach(&mut self, interface: u32) -> io::Result<()> {
        if !self.links.contains_key(&interface) {
            let words = [raw(&self.program), interface, TCX_INGRESS, 0, 0, 0, 0, 0];
            self.links.insert(interface, owned(bpf(LINK_CREATE, &words)?));
        }
        Ok(())
    }

    #[cfg(test)]
    pub(crate) fn interfaces(&self) -> Vec<u32> {
        self.links.keys().copied().collect()
    }

    /// Leaves all interfaces but these alone.
    pub fn keep(&mut self, interfaces: &[u32]) {
        self.links.retain(|index, _| interfaces.contains(index));
    }

    /// # Errors
    /// As bpf(2).
    pub fn add(&self, address: IpAddr) -> io::Result<()> {
        let (key, value) = (key(address), 1_u8);
        let [key, value] = [halves(key.as_ptr()), halves(&raw const value)];
        let words = [raw(&self.addresses), 0, key[0], key[1], value[0], value[1], 0, 0];
        bpf(MAP_UPDATE_ELEM, &words).map(drop)
    }

    /// Lets an address answer whatever the deadline.
    pub fn remove(&self, address: IpAddr) {
        let key = key(address);
        let [low, high] = halves(key.as_ptr());
        // Fails if it was not there.
        let _ = bpf(MAP_DELETE_ELEM, &[raw(&self.addresses), 0, low, high]);
    }
}

/// The deadline in memory that the kernel reads, too.
#[derive(Debug, Clone)]
pub struct Deadline(Arc<Page>);

#[derive(Debug)]
struct Page(NonNull<AtomicU64>);

// SAFETY: the page lives as long as this value, and is only accessed atomically.
unsafe impl Send for Page {}
// SAFETY: as above.
unsafe impl Sync for Page {}

impl Drop for Page {
    fn drop(&mut self) {
        // SAFETY: the page was mapped with this length, and nothing refers to it any more.
        unsafe { libc::munmap(self.0.as_ptr().cast(), PAGE_BYTES) };
    }
}

/// The kernel rounds it up to a whole page.
const PAGE_BYTES: usize = 8;

impl Deadline {
    fn map(times: &OwnedFd) -> io::Result<Self> {
        let (access, times) = (libc::PROT_READ | libc::PROT_WRITE, times.as_raw_fd());
        // SAFETY: a new mapping of the map's only page.
        let page =
            unsafe { libc::mmap(std::ptr::null_mut(), PAGE_BYTES, access, libc::MAP_SHARED, times, 0) };
        match NonNull::new(page.cast()).filter(|_| page != libc::MAP_FAILED) {
            Some(page) => Ok(Self(Arc::new(Page(page)))),
            None => Err(io::Error::last_os_error()),
        }
    }

    /// `at`: time since boot.
    pub fn set(&self, at: Duration) {
        let nanos = u64::try_from(at.as_nanos()).unwrap_or(u64::MAX);
        // SAFETY: the page is mapped, aligned and large enough.
        unsafe { self.0.0.as_ref() }.store(nanos, Ordering::Relaxed);
    }
}

/// IPv4 addresses fill the first four bytes.
fn key(address: IpAddr) -> [u8; 16] {
    match address {
        IpAddr::V6(address) => address.octets(),
        IpAddr::V4(address) => {
            let mut key = [0; 16];
            key[..4].copy_from_slice(&address.octets());
            key
        }
    }
}

fn raw(fd: &OwnedFd) -> u32 {
    fd.as_raw_fd().cast_unsigned()
}

fn owned(fd: libc::c_int) -> OwnedFd {
    // SAFETY: the kernel has just returned this descriptor, and nothing else has it.
    unsafe { OwnedFd::from_raw_fd(fd) }
}

/// A pointer in the two words of `union bpf_attr`.
fn halves<T>(pointer: *const T) -> [u32; 2] {
    let address = (pointer as u64).to_ne_bytes();
    let half =
        |at: usize| u32::from_ne_bytes([address[at], address[at + 1], address[at + 2], address[at + 3]]);
    [half(0), half(4)]
}

/// `words`: the beginning of `union bpf_attr`; the kernel takes the rest for zero.
fn bpf(command: libc::c_long, words: &[u32]) -> io::Result<libc::c_int> {
    // SAFETY: pointers among the words refer to values that outlive the call.
    let result = unsafe { libc::syscall(libc::SYS_bpf, command, words.as_ptr(), size_of_val(words)) };
    if result < 0 {
        return Err(io::Error::last_os_error());
    }
    libc::c_int::try_from(result).map_err(io::Error::other)
}

fn create_map(kind: u32, key: u32, value: u32, entries: u32, flags: u32) -> io::Result<OwnedFd> {
    bpf(MAP_CREATE, &[kind, key, value, entries, flags, 0]).map(owned)
}

fn load(program: &[u64]) -> io::Result<OwnedFd> {
    let count = u32::try_from(program.len()).map_err(io::Error::other)?;
    let (code, license) = (halves(program.as_ptr()), halves(c"MIT".as_ptr()));
    let words = [SCHED_CLS, count, code[0], code[1], license[0], license[1], 0, 0, 0, 0];
    bpf(PROG_LOAD, &words).map(owned)
}

/// Registers.
const RESULT: u8 = 0;
const CONTEXT: u8 = 6;
const KEPT: u8 = 7;
const STACK: u8 = 10;

/// Functions of the kernel.
const MAP_LOOKUP: i32 = 1;
const LOAD_BYTES: i32 = 68;
const BOOT_TIME: i32 = 125;

/// Return values.
const NEXT: i32 = -1;
const DROP: i32 = 2;

/// Offset of `protocol` in `__sk_buff`.
const PROTOCOL: i16 = 16;

/// An instruction: operation, destination, source, offset, constant.
fn instruction(code: u8, to: u8, from: u8, offset: i16, constant: i32) -> u64 {
    let [low, high] = offset.to_ne_bytes();
    let [a, b, c, d] = constant.to_ne_bytes();
    let registers = if cfg!(target_endian = "little") { from << 4 | to } else { to << 4 | from };
    u64::from_ne_bytes([code, registers, low, high, a, b, c, d])
}

fn set(to: u8, constant: i32) -> u64 {
    instruction(0xb7, to, 0, 0, constant)
}

fn copy(to: u8, from: u8) -> u64 {
    instruction(0xbf, to, from, 0, 0)
}

fn add(to: u8, constant: i32) -> u64 {
    instruction(0x07, to, 0, 0, constant)
}

fn call(function: i32) -> u64 {
    instruction(0x85, 0, 0, 0, function)
}

/// Skips `skip` instructions if the register has this value.
fn skip_if(register: u8, constant: i32, skip: i16) -> u64 {
    instruction(0x15, register, 0, skip, constant)
}

fn skip_unless(register: u8, constant: i32, skip: i16) -> u64 {
    instruction(0x55, register, 0, skip, constant)
}

fn skip(skip: i16) -> u64 {
    instruction(0x05, 0, 0, skip, 0)
}

fn exit(result: i32) -> [u64; 2] {
    [set(RESULT, result), instruction(0x95, 0, 0, 0, 0)]
}

/// A map as the first argument of a function.
fn map(fd: &OwnedFd) -> [u64; 2] {
    [instruction(0x18, 1, 1, 0, fd.as_raw_fd()), 0]
}

/// Copies bytes from the network header on to `stack`, or goes to the next program if the packet is too short.
fn load_bytes(offset: i32, stack: i32, length: i32) -> Vec<u64> {
    let network_header = 1;
    let mut code = vec![copy(1, CONTEXT), set(2, offset), copy(3, STACK), add(3, stack), set(4, length)];
    code.extend([set(5, network_header), call(LOAD_BYTES), skip_if(RESULT, 0, 2)]);
    code.extend(exit(NEXT));
    code
}

/// ```text
/// key = the address that an ARP request, a neighbour solicitation or any other packet is for
/// if addresses[key] exists and the time since boot is later than times[0]: drop
/// ```
fn program(addresses: &OwnedFd, times: &OwnedFd) -> Vec<u64> {
    let protocol = |number: u16| i32::from(number.to_be());
    let (key, word) = (-16, -24);
    let skip_all = |code: &[u64]| i16::try_from(code.len()).unwrap_or(i16::MAX);
    let byte = |offset| [load_bytes(offset, word, 1), vec![instruction(0x71, KEPT, STACK, -24, 0)]].concat();

    let arp = load_bytes(24, key, 4);
    let ipv4 = load_bytes(16, key, 4);
    let solicited = load_bytes(48, key, 16);
    let ipv6 = load_bytes(24, key, 16);
    // ICMPv6 (58), neighbour solicitation (135).
    let solicitation = [
        byte(40),
        vec![skip_unless(KEPT, 135, skip_all(&solicited) + 1)],
        solicited,
        vec![skip(skip_all(&ipv6))],
    ]
    .concat();
    let ipv6 = [byte(6), vec![skip_unless(KEPT, 58, skip_all(&solicitation))], solicitation, ipv6].concat();

    // Each part ends at the lookup that follows the last one.
    let ipv6 = [vec![skip_if(KEPT, protocol(0x86dd), 2)], exit(NEXT).to_vec(), ipv6].concat();
    let part = |number, code: Vec<u64>, later: &[u64]| {
        let other = skip_unless(KEPT, protocol(number), skip_all(&code) + 1);
        [vec![other], code, vec![skip(skip_all(later))], later.to_vec()].concat()
    };
    let parts = part(0x0806, arp, &part(0x0800, ipv4, &ipv6));

    let mut code = vec![copy(CONTEXT, 1), instruction(0x61, KEPT, CONTEXT, PROTOCOL, 0), set(RESULT, 0)];
    // Without CAP_PERFMON, the verifier may refuse to read stack that only a function of the kernel has written.
    code.extend([-24, -16, -8].map(|offset| instruction(0x7b, STACK, RESULT, offset, 0)));
    code.extend(parts);
    code.extend(map(addresses));
    code.extend([copy(2, STACK), add(2, key), call(MAP_LOOKUP), skip_unless(RESULT, 0, 2)]);
    code.extend(exit(NEXT));
    code.extend([set(RESULT, 0), instruction(0x63, STACK, RESULT, -24, 0)]);
    code.extend(map(times));
    code.extend([copy(2, STACK), add(2, word), call(MAP_LOOKUP), skip_unless(RESULT, 0, 2)]);
    code.extend(exit(NEXT));
    // Greater than: unsigned comparison of registers.
    code.extend([
        instruction(0x79, KEPT, RESULT, 0, 0),
        call(BOOT_TIME),
        instruction(0x2d, RESULT, KEPT, 2, 0),
    ]);
    code.extend(exit(NEXT));
    code.extend(exit(DROP));
    code
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock::since_boot;
    use sfha_netns::{Namespace, blocking_in_namespace, ip, try_run, veth, wait_carrier};

    /// Whether an address answers a neighbour that has not asked before.
    fn answers(neighbour: &Namespace, address: &str) -> bool {
        let address = address.to_owned();
        neighbour.run(move || {
            ip("neigh flush all");
            let ping = ["-c", "1", "-W", "1", &address];
            std::process::Command::new("ping").args(ping).output().unwrap().status.success()
        })
    }

    #[test]
    #[ignore = "needs root"]
    fn an_address_is_mute_after_its_deadline_and_no_other_is() {
        blocking_in_namespace(|| {
            veth("v0", "v1");
            let neighbour = Namespace::new();
            ip(&format!("link set v1 netns {}", neighbour.task));
            neighbour.run(|| {
                ip("link set v1 up");
                ip("addr add 192.0.2.9/24 dev v1");
                ip("addr add 2001:db8::9/64 dev v1 nodad");
            });
            wait_carrier("v0");
            let (vips, others) = (["192.0.2.100", "2001:db8::100"], ["192.0.2.1", "2001:db8::1"]);
            for address in vips.iter().chain(&others) {
                let length = if address.contains(':') { "64 dev v0 nodad" } else { "24 dev v0" };
                ip(&format!("addr add {address}/{length}"));
            }
            let mut mute = Mute::new().unwrap();
            let index = nix::net::if_::if_nametoindex("v0").unwrap();
            mute.attach(index).unwrap();
            vips.iter().for_each(|address| mute.add(address.parse().unwrap()).unwrap());
            let state =
                || [vips, others].map(|addresses| addresses.map(|address| answers(&neighbour, address)));

            mute.deadline().set(since_boot() + Duration::from_secs(60));
            assert_eq!(state(), [[true; 2]; 2]);
            mute.deadline().set(since_boot());
            assert_eq!(state(), [[false; 2], [true; 2]]);
            mute.remove(vips[0].parse().unwrap());
            assert_eq!(state(), [[true, false], [true; 2]]);
            // Without the process there is no filter.
            drop(mute);
            assert_eq!(state(), [[true; 2]; 2]);
            assert!(try_run("ip", "link show v0").is_ok());
        });
    }
}
