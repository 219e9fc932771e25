//! The table of leases: a file that daemon and guard map into their memory. It outlives both.
//!
//! The first pages have the ends of all leases, each further page the unit and the control groups of one lease. Only one
//! process writes leases: the daemon, or `sfhad release` after its death.

use std::ffi::OsStr;
use std::fs::{File, OpenOptions};
use std::io;
use std::os::fd::AsRawFd as _;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::ptr::NonNull;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};
use std::time::Duration;

use crate::lease::End;

/// Identifies the file and its format. Any change of [`Layout`] needs another last byte.
const MAGIC: u64 = u64::from_be_bytes(*b"sfhalea2");

/// One for each service of a cluster, and one more: a lease that changes moves to a free slot.
pub const MAX_LEASES: usize = 257;

const PAGE_BYTES: usize = 4096;

/// The processes of the guard: either can end a service.
pub const GUARD_PROCESSES: usize = 2;

/// Time between two heartbeats of a guard.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(500);

/// After this time without a beat, a guard counts as lost.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_millis(1500);

#[repr(C)]
struct Layout {
    magic: AtomicU64,
    /// When each guard last ran.
    beats: [AtomicU64; GUARD_PROCESSES],
    slots: [Slot; MAX_LEASES],
    texts: [Text; MAX_LEASES],
}

#[repr(C)]
struct Slot {
    end: AtomicU64,
    /// In nanoseconds.
    length: AtomicU64,
}

/// The unit, then its control groups, each with a zero byte after it.
#[repr(C, align(4096))]
struct Text([AtomicU8; PAGE_BYTES]);

impl Text {
    fn write(&self, bytes: &[u8]) {
        for (to, from) in self.0.iter().zip(bytes.iter().chain(std::iter::once(&0))) {
            to.store(*from, Ordering::Relaxed);
        }
    }

    fn bytes(&self) -> impl Iterator<Item = u8> {
        self.0.iter().map(|byte| byte.load(Ordering::Relaxed))
    }

    fn leased(&self) -> Option<Leased> {
        let mut last = 0;
        let bytes: Vec<u8> =
            self.bytes().take_while(|byte| (std::mem::replace(&mut last, *byte), *byte) != (0, 0)).collect();
        let mut parts = bytes.split(|byte| *byte == 0).take_while(|part| !part.is_empty());
        let unit = String::from_utf8(parts.next()?.to_vec()).ok()?;
        Some(Leased { unit, groups: parts.map(|path| PathBuf::from(OsStr::from_bytes(path))).collect() })
    }
}

/// A unit and the control groups that end with its lease.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Leased {
    /// The unit that systemd has to stop.
    pub unit: String,
    /// The folders of the control groups.
    pub groups: Vec<PathBuf>,
}

/// The table, mapped into memory.
#[derive(Debug)]
pub struct Table(NonNull<Layout>);

// SAFETY: the mapping lives as long as the value, and all of its content is atomic.
unsafe impl Send for Table {}
// SAFETY: as above.
unsafe impl Sync for Table {}

impl Drop for Table {
    fn drop(&mut self) {
        // SAFETY: the mapping was made by `map`, with this size.
        unsafe { libc::munmap(self.0.as_ptr().cast(), size_of::<Layout>()) };
    }
}

impl Table {
    fn data(&self) -> &Layout {
        // SAFETY: the mapping has the size of a `Layout`, for which any bytes are valid.
        unsafe { self.0.as_ref() }
    }

    /// Opens the table for the guard.
    ///
    /// # Errors
    /// If there is no table, or one of another version.
    pub fn open(path: &Path) -> io::Result<Self> {
        let file = OpenOptions::new().read(true).write(true).open(path)?;
        if file.metadata()?.len() != size_of::<Layout>() as u64 {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "not a table of this version"));
        }
        let table = Self::map(&file)?;
        if table.data().magic.load(Ordering::Acquire) != MAGIC {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "not a table of this version"));
        }
        Ok(table)
    }

    /// Opens the table, or replaces one that is missing, damaged or of another version.
    ///
    /// # Errors
    /// If the file cannot be written or mapped.
    pub fn create(path: &Path) -> io::Result<Self> {
        if let Ok(table) = Self::open(path) {
            return Ok(table);
        }
        let new = path.with_extension("new");
        let _ = std::fs::remove_file(&new);
        let file = OpenOptions::new().read(true).write(true).create_new(true).mode(0o600).open(&new)?;
        file.set_len(size_of::<Layout>() as u64)?;
        let table = Self::map(&file)?;
        table.data().magic.store(MAGIC, Ordering::Release);
        std::fs::rename(&new, path)?;
        Ok(table)
    }

    fn map(file: &File) -> io::Result<Self> {
        // SAFETY: a new mapping at an address of the kernel's choice.
        let address = unsafe {
            libc::mmap(
                std::ptr::null_mut(),
                size_of::<Layout>(),
                libc::PROT_READ | libc::PROT_WRITE,
                libc::MAP_SHARED,
                file.as_raw_fd(),
                0,
            )
        };
        if address == libc::MAP_FAILED {
            return Err(io::Error::last_os_error());
        }
        NonNull::new(address.cast()).map(Self).ok_or_else(|| io::Error::other("mapped at address 0"))
    }

    /// Grants a lease to a unit, in place of any earlier one of this unit. Only a `renewable` one is renewed.
    ///
    /// # Errors
    /// If the table is full, or the names of the groups are too long.
    pub fn grant(&self, leased: &Leased, length: Duration, now: Duration, renewable: bool) -> io::Result<()> {
        let end = End::after(now, length);
        self.put(leased, if renewable { end } else { end.finally() }, length)
    }

    fn put(&self, leased: &Leased, end: End, length: Duration) -> io::Result<()> {
        let groups = leased.groups.iter().map(|group| group.as_os_str().as_bytes());
        let parts: Vec<&[u8]> = std::iter::once(leased.unit.as_bytes()).chain(groups).collect();
        let mut text = parts.join(&0);
        text.push(0);
        if text.len() >= PAGE_BYTES {
            return Err(io::Error::other("too many control groups"));
        }
        let Layout { slots, texts, .. } = self.data();
        let earlier = self.slots_of(&leased.unit);
        // A new slot: the guard may be reading the earlier one.
        let free = slots.iter().position(|slot| slot.end.load(Ordering::Acquire) == End::NONE.0);
        let free = free.ok_or_else(|| io::Error::other("too many services"))?;
        texts[free].write(&text);
        slots[free].length.store(nanos(length), Ordering::Relaxed);
        slots[free].end.store(end.0, Ordering::Release);
        for slot in earlier {
            slots[slot].end.store(End::NONE.0, Ordering::Release);
        }
        Ok(())
    }

    /// Changes the control groups of a lease, and nothing else. Returns whether there is one.
    pub fn set_groups(&self, leased: &Leased) -> bool {
        let Some(slot) = self.slots_of(&leased.unit).into_iter().next() else { return false };
        if self.data().texts[slot].leased().as_ref() == Some(leased) {
            return true;
        }
        let end = End(self.data().slots[slot].end.load(Ordering::Acquire));
        let length = Duration::from_nanos(self.data().slots[slot].length.load(Ordering::Relaxed));
        self.put(leased, end, length).is_ok()
    }

    /// Renews all leases that are not over, for their length and `extra`.
    pub fn renew(&self, now: Duration, extra: Duration) {
        for slot in &self.data().slots {
            let length = Duration::from_nanos(slot.length.load(Ordering::Relaxed)) + extra;
            let renewed = |end| End(end).renewed(now, length).map(|end| end.0);
            // Fails for what is over, and if another process has ended the lease meanwhile.
            let _ = slot.end.try_update(Ordering::AcqRel, Ordering::Acquire, renewed);
        }
    }

    /// Takes back what renewals have added to the lengths of the leases.
    pub fn end_extras(&self, now: Duration) {
        for slot in &self.data().slots {
            let length = Duration::from_nanos(slot.length.load(Ordering::Relaxed));
            let shortened = |end| End(end).renewed(now, length).map(|new| new.0.min(end));
            let _ = slot.end.try_update(Ordering::AcqRel, Ordering::Acquire, shortened);
        }
    }

    /// Lets all leases run out: from now on none of them is renewed.
    pub fn end_all(&self) {
        for slot in &self.data().slots {
            let finally = |end| Some(End(end).finally().0);
            let _ = slot.end.try_update(Ordering::AcqRel, Ordering::Acquire, finally);
        }
    }

    /// Removes the lease of a unit that has certainly stopped.
    pub fn clear(&self, unit: &str) {
        for slot in self.slots_of(unit) {
            self.data().slots[slot].end.store(End::NONE.0, Ordering::Release);
        }
    }

    fn slots_of(&self, unit: &str) -> Vec<usize> {
        let has_unit = |slot: &usize| {
            let used = self.data().slots[*slot].end.load(Ordering::Acquire) != End::NONE.0;
            used && self.data().texts[*slot].bytes().take_while(|byte| *byte != 0).eq(unit.bytes())
        };
        (0..MAX_LEASES).filter(has_unit).collect()
    }

    /// Everything whose lease is over. From now on it cannot be renewed, by a daemon that was just about to either.
    #[must_use]
    pub fn over(&self, now: Duration) -> Vec<Leased> {
        let over = |(slot, text): (&Slot, &Text)| {
            let take = |end| End(end).is_over(now).then(|| End(end).finally().0);
            let end = End(slot.end.try_update(Ordering::AcqRel, Ordering::Acquire, take).ok()?).finally().0;
            let leased = text.leased()?;
            // Otherwise the daemon has cleared the lease, and may have changed the text since.
            (slot.end.load(Ordering::Acquire) == end).then_some(leased)
        };
        self.data().slots.iter().zip(&self.data().texts).filter_map(over).collect()
    }

    /// The end of the lease that ends first.
    #[must_use]
    pub fn first_end(&self) -> Option<Duration> {
        self.data().slots.iter().filter_map(|slot| End(slot.end.load(Ordering::Acquire)).time()).min()
    }

    /// Shows that a guard runs.
    pub fn beat(&self, guard: usize, now: Duration) {
        self.data().beats[guard].store(nanos(now), Ordering::Release);
    }

    /// Whether a guard runs.
    #[must_use]
    pub fn is_guarded(&self, now: Duration) -> bool {
        let last = self.data().beats.iter().map(|beat| beat.load(Ordering::Acquire)).max().unwrap_or(0);
        last != 0 && now.saturating_sub(Duration::from_nanos(last)) < HEARTBEAT_TIMEOUT
    }
}

fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const LENGTH: Duration = Duration::from_millis(1500);

    fn ms(time: u64) -> Duration {
        Duration::from_millis(time)
    }

    fn leased(unit: &str) -> Leased {
        Leased { unit: unit.to_owned(), groups: vec![format!("/g/{unit}").into(), "/g/other".into()] }
    }

    fn table() -> (tempfile::TempDir, PathBuf, Table) {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("leases");
        let table = Table::create(&path).unwrap();
        (folder, path, table)
    }

    #[test]
    fn a_lease_ends_unless_it_is_renewed_in_time() {
        let (_folder, path, daemon) = table();
        let guard = Table::open(&path).unwrap();
        daemon.grant(&leased("a"), LENGTH, ms(1000), true).unwrap();
        daemon.grant(&leased("b"), LENGTH * 2, ms(1000), true).unwrap();
        assert_eq!(guard.first_end(), Some(ms(2500)));
        daemon.renew(ms(2000), Duration::ZERO);
        assert_eq!(guard.over(ms(3499)), []);
        assert_eq!(guard.over(ms(3500)), [leased("a")]);
        // Too late for the one, in time for the other.
        daemon.renew(ms(3600), Duration::ZERO);
        assert_eq!(guard.over(ms(6000)), [leased("a")]);
        daemon.clear("a");
        assert_eq!(guard.over(ms(6000)), []);
        assert_eq!(guard.over(ms(6600)), [leased("b")]);
    }

    #[test]
    fn a_lease_can_be_extended_and_shortened_again() {
        let (_folder, _, table) = table();
        table.grant(&leased("a"), LENGTH, ms(1000), true).unwrap();
        table.renew(ms(1100), ms(60_000));
        assert_eq!(table.first_end(), Some(ms(62_600)));
        table.renew(ms(50_000), Duration::ZERO);
        assert_eq!(table.first_end(), Some(ms(51_500)));
        table.renew(ms(51_000), ms(2000));
        for now in [51_100, 51_200] {
            table.end_extras(ms(now));
            assert_eq!(table.first_end(), Some(ms(52_600)));
        }
    }

    #[test]
    fn after_the_loss_of_quorum_only_new_leases_are_renewed() {
        let (_folder, _, table) = table();
        table.grant(&leased("old"), LENGTH, ms(1000), true).unwrap();
        table.end_all();
        table.grant(&leased("new"), LENGTH, ms(1000), true).unwrap();
        table.grant(&leased("late"), LENGTH, ms(1000), false).unwrap();
        table.renew(ms(2000), Duration::ZERO);
        assert_eq!(table.over(ms(2500)), [leased("old"), leased("late")]);
        assert_eq!(table.over(ms(3500)).len(), 3);
    }

    #[test]
    fn a_unit_has_one_lease() {
        let (_folder, path, table) = table();
        table.grant(&leased("a"), LENGTH, ms(1000), true).unwrap();
        let other = Leased { groups: vec!["/g/real".into()], ..leased("a") };
        // By another process, as after the death of the daemon.
        Table::create(&path).unwrap().grant(&other, LENGTH, ms(1000), true).unwrap();
        assert_eq!(table.over(ms(9000)), [other]);
    }

    #[test]
    fn a_lease_that_does_not_fit_is_refused() {
        let (_folder, _, table) = table();
        let long = Leased { unit: "a".to_owned(), groups: vec!["/long".repeat(PAGE_BYTES / 5).into()] };
        assert!(table.grant(&long, LENGTH, ms(1), true).is_err());
        for number in 0..MAX_LEASES {
            table.grant(&leased(&number.to_string()), LENGTH, ms(1), true).unwrap();
        }
        assert!(table.grant(&leased("one more"), LENGTH, ms(1), true).is_err());
        table.clear("17");
        table.grant(&leased("one more"), LENGTH, ms(1), true).unwrap();
        assert_eq!(table.over(ms(9000)).len(), MAX_LEASES);
    }

    #[test]
    fn a_table_of_another_version_is_replaced_by_the_daemon_alone() {
        let (_folder, path, table) = table();
        table.grant(&leased("a"), LENGTH, ms(1), true).unwrap();
        table.data().magic.store(MAGIC + 1, Ordering::Release);
        assert!(Table::open(&path).is_err());
        let new = Table::create(&path).unwrap();
        assert_eq!(new.over(ms(9000)), []);
        assert!(Table::open(&path).is_ok());
        std::fs::write(&path, "short").unwrap();
        assert!(Table::open(&path).is_err());
        assert!(Table::create(&path).is_ok());
    }

    #[test]
    fn one_of_two_guards_is_enough() {
        let (_folder, _, table) = table();
        assert!(!table.is_guarded(ms(100)));
        table.beat(0, ms(1000));
        table.beat(1, ms(2000));
        assert!(table.is_guarded(ms(3000)));
        assert!(!table.is_guarded(ms(3500)));
    }

    #[test]
    fn a_lease_is_either_renewed_or_seen_over() {
        let (_folder, path, daemon) = table();
        let guard = Table::open(&path).unwrap();
        for _ in 0..2000 {
            daemon.grant(&leased("a"), ms(1000), ms(0), true).unwrap();
            let seen = std::thread::scope(|scope| {
                let seen = scope.spawn(|| !guard.over(ms(1000)).is_empty());
                // A daemon that looked at the clock just before the end.
                daemon.renew(ms(999), Duration::ZERO);
                seen.join().unwrap()
            });
            assert_eq!(seen, !guard.over(ms(1000)).is_empty());
        }
    }
}
