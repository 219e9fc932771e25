//! Tells why a replica has not replayed the end of the log that it has received: half a record is harmless,
//! but damage is not.
//!
//! PostgreSQL takes both for the end of the log. The layout comes from its `xlog_internal.h` and `xlogrecord.h`.

pub const PAGE_BYTES: u64 = 8192;

const PAGE_HEADER_BYTES: u64 = 24;
const SEGMENT_HEADER_BYTES: u64 = 40;

/// The offset in a page header of the remaining length of the record that the page continues.
const REMAINING_AT: usize = 16;

/// The offset in a record of the position of the previous record. The record's own length is at offset 0.
const PREVIOUS_AT: usize = 8;

const MAX_RECORD_BYTES: u64 = 1 << 30;

/// The log from the end of the last replayed record to the end of a page.
#[derive(Clone, Copy)]
pub struct Tail<'a> {
    pub replayed: u64,
    pub received: u64,
    pub segment_bytes: u64,
    /// The page that contains `replayed`.
    pub first_page: &'a [u8],
    /// The page that ends at `received`.
    pub last_page: &'a [u8],
}

impl Tail<'_> {
    /// Whether the whole tail belongs to one record whose end has not arrived. Such a write was never acknowledged.
    pub fn is_half_a_record(self) -> bool {
        let (first, last) = (self.replayed - self.replayed % PAGE_BYTES, self.received - PAGE_BYTES);
        let start = self.replayed.max(first + self.header_bytes(first));
        let record = self.first_page.get((start - first) as usize..).unwrap_or_default();
        let Some(length) = length_at(record, 0) else { return false };
        let later_pages = (first + PAGE_BYTES..self.received).step_by(PAGE_BYTES as usize);
        let arrived = self.received - start - later_pages.map(|page| self.header_bytes(page)).sum::<u64>();
        // The length field itself may be damaged, so other fields have to confirm it.
        let is_confirmed = if first == last {
            let mut words = record.as_chunks().0.iter().map(|word| u64::from_ne_bytes(*word));
            let previous = words.nth(PREVIOUS_AT / size_of::<u64>());
            previous.is_none_or(|it| it < start) && words.all(|it| it != start)
        } else {
            let before_last = arrived - (PAGE_BYTES - self.header_bytes(last));
            length_at(self.last_page, REMAINING_AT).is_some_and(|rest| before_last + rest == length)
        };
        arrived < length && length <= MAX_RECORD_BYTES && is_confirmed
    }

    fn header_bytes(self, page: u64) -> u64 {
        if page.is_multiple_of(self.segment_bytes) { SEGMENT_HEADER_BYTES } else { PAGE_HEADER_BYTES }
    }
}

fn length_at(bytes: &[u8], offset: usize) -> Option<u64> {
    Some(u32::from_ne_bytes(*bytes.get(offset..)?.first_chunk()?).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The numbers in a log that are not zero, each with its position.
    type Numbers = &'static [(usize, u32)];

    #[test]
    fn only_a_record_that_goes_on_past_the_last_page_is_half_a_record() {
        // The second segment begins at 32 768.
        let cases: [(_, u64, u64, Numbers, _); _] = [
            ("in one page", 16_000, 16_384, &[(16_000, 385), (16_008, 15_000)], true),
            ("only its length has arrived", 16_376, 16_384, &[(16_376, 30)], true),
            ("at the start of a page", 8192, 16_384, &[(8216, 8169)], true),
            ("into the next segment", 24_000, 49_152, &[(24_000, 30_000), (40_976, 13_104)], true),
            ("it ends with the page", 16_000, 16_384, &[(16_000, 384)], false),
            ("it ends in a later page", 16_000, 24_576, &[(16_000, 500), (16_400, 116)], false),
            ("zeros", 16_000, 16_384, &[], false),
            ("an impossible length", 16_000, 16_384, &[(16_000, u32::MAX)], false),
            ("an impossible predecessor", 16_000, 16_384, &[(16_000, 999), (16_008, 17_000)], false),
            ("another record follows it", 16_000, 16_384, &[(16_000, 999), (16_056, 16_000)], false),
            ("the last page continues another", 16_000, 24_576, &[(16_000, 30_000), (16_400, 9000)], false),
        ];
        for (what, replayed, received, numbers, is_half) in cases {
            let mut log = vec![0; received as usize];
            numbers.iter().for_each(|(at, it)| log[*at..][..4].copy_from_slice(&it.to_ne_bytes()));
            let page = |at: u64| log.chunks(PAGE_BYTES as usize).nth((at / PAGE_BYTES) as usize).unwrap();
            let (first_page, last_page) = (page(replayed), page(received - 1));
            let tail = Tail { replayed, received, segment_bytes: 32_768, first_page, last_page };
            assert_eq!(tail.is_half_a_record(), is_half, "{what}");
        }
    }
}
