//! When a volume grows by itself, and how far.

use sfha_core::config::volume::{SIZE_RANGE, Size};

/// The room that btrfs needs for a file besides its data.
pub const BYTES_PER_ENTRY: u64 = 1024;

/// A volume grows when less than this is free. A fast disk takes a few seconds to fill this much.
const MIN_FREE_BYTES: u64 = 1 << 30;

/// Returns the size that the volume should have. A volume grows just before the status would warn, as far as the
/// `limit` of its smallest host allows.
pub fn grown(size: u64, used: u64, free: u64, limit: u64) -> u64 {
    if free >= MIN_FREE_BYTES.max(used / 100 * 27) {
        return size;
    }
    size.max(Size::with_margin(used + used / 20).0.min(limit >> 30 << 30).min(*SIZE_RANGE.end()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_volume_starts_with_a_modest_margin_and_grows_within_its_smallest_host() {
        assert_eq!([0, 3, 200].map(|data| Size::with_margin(data << 30).0 >> 30), [2, 5, 269]);
        for (used, limit, size) in [(200, 999, 269), (212, 999, 299), (212, 280, 280), (260, 100, 269)] {
            assert_eq!(grown(269 << 30, used << 30, (267 - used) << 30, limit << 30) >> 30, size);
        }
    }
}
