//! How btrfs divides a volume between data and metadata.
//!
//! A small volume mixes them, so that any free room serves both. A large one keeps them in separate chunks, which
//! causes far fewer writes. The data chunks can then take all the room while they are half empty, and leave none for
//! metadata. Repacking them needs room too, so a part of the image file is held back from the file system.

/// From this size on, a new volume has separate chunks.
pub const LARGE_BYTES: u64 = 1 << 30;

pub const HELD_BACK_BYTES: u64 = 512 << 20;

/// Room counts as used up when less than this is left.
const LOW_BYTES: u64 = 128 << 20;

/// The usual size of a metadata chunk. No chunk is larger than a tenth of its file system.
const METADATA_CHUNK_BYTES: u64 = 256 << 20;

#[derive(Debug, Clone, Copy, Default)]
pub struct Chunks {
    pub total: u64,
    pub used: u64,
}

#[derive(Debug, Clone, Copy, Default)]
pub struct Allocation {
    /// The size of the volume, without the part that is held back.
    pub size: u64,
    /// How many of the held-back bytes are lent to the file system.
    pub lent: u64,
    pub data: Chunks,
    pub metadata: Chunks,
}

#[derive(Debug, PartialEq, Eq)]
pub enum Repair {
    /// Merge some of the data chunks whose use is below that percentage.
    RepackData(u64),
    RepackMetadata(u64),
    TakeBack,
}

impl Chunks {
    fn free(self) -> u64 {
        self.total.saturating_sub(self.used)
    }

    fn above_average(self) -> u64 {
        50 + 50 * self.used / self.total
    }
}

impl Allocation {
    pub fn is_used_up(&self) -> bool {
        self.data.total + self.metadata.total + LOW_BYTES > self.size
    }

    pub fn has_fewer_chunks_than(&self, before: &Self) -> bool {
        self.data.total + self.metadata.total < before.data.total + before.metadata.total
    }

    /// Chooses the next repair, if any is needed. After a `futile` repacking, the next one waits until the use has
    /// changed, because repeating it would wear the disk.
    pub fn repair(&self, futile: Option<&Self>) -> Option<Repair> {
        let used = |it: &Self| it.data.used + it.metadata.used;
        let is_short = |chunks: Chunks| self.lent > 0 || chunks.free() < LOW_BYTES;
        if !self.is_used_up() {
            (self.lent > 0).then_some(Repair::TakeBack)
        } else if futile.is_some_and(|it| used(it).abs_diff(used(self)) < (self.size / 10).min(1 << 30)) {
            None
        } else if is_short(self.metadata) && self.data.free() > (self.size / 5).min(2 << 30) {
            Some(Repair::RepackData(self.data.above_average()))
        } else if is_short(self.data)
            && self.metadata.free() > (3 * METADATA_CHUNK_BYTES.min(self.size / 10)).max(self.metadata.used)
        {
            Some(Repair::RepackMetadata(self.metadata.above_average()))
        } else {
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Repair::{RepackData, RepackMetadata, TakeBack};
    use super::*;

    #[test]
    fn chunks_are_only_repacked_if_the_other_kind_needs_their_room() {
        let chunks = |(used, total): (u64, u64)| Chunks { total: total << 20, used: used << 20 };
        for (lent, data, metadata, repair) in [
            (0, (10, 5000), (990, 1000), None),
            (0, (4500, 9000), (500, 1000), None),
            (0, (8900, 9000), (990, 1000), None),
            (0, (4500, 9000), (990, 1000), Some(RepackData(75))),
            (1, (4500, 9000), (500, 1000), Some(RepackData(75))),
            (0, (8990, 9000), (100, 1000), Some(RepackMetadata(55))),
            (1, (4500, 8000), (990, 1000), Some(TakeBack)),
        ] {
            let found =
                Allocation { size: 10_000 << 20, lent, data: chunks(data), metadata: chunks(metadata) };
            assert_eq!(found.repair(None), repair);
            assert_eq!(found.repair(Some(&found)), repair.filter(|it| *it == TakeBack));
        }
        let (data, metadata) = (chunks((490, 500)), chunks((20, 500)));
        let smallest = Allocation { size: LARGE_BYTES, lent: 0, data, metadata };
        assert_eq!(smallest.repair(None), Some(RepackMetadata(52)));
    }
}
