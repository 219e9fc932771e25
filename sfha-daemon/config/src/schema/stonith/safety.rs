//! `stonith.safety:`, limits and delays.

use std::sync::LazyLock;

use sfha_core::config::fencing_settings::{DEFAULT_DELAY_MS, Safety};

use crate::reference::Kind;
use crate::render::Written;
use crate::schema::common::{DAY_MS, warn_about_quorum};
use crate::table::value::{duration, flag, number};
use crate::table::{Key, Table};

type Row = Key<Safety>;

pub static KEYS: LazyLock<Table<Safety>> = LazyLock::new(|| {
    let (delay, non_zero) = (|| duration(0..=DAY_MS), || duration(100..=DAY_MS));
    let keys = [
        Row::custom("require_quorum", Kind::Bool)
            .default("true")
            .reads(|_, fields, reader| warn_about_quorum(fields, "require_quorum", reader)),
        Row::field("min_delay_between_fence", delay(), |it| &mut it.min_delay_between_fence_ms),
        Row::field("max_fences_per_5min", number(1..=100), |it| &mut it.max_fences_per_5min),
        Row::field("startup_grace_period", delay(), |it| &mut it.startup_grace_ms),
        // Set to its default, it means more than an absent key. Any other value shows by itself that it was set.
        Row::field("fence_delay_on_node_left", delay(), |it| &mut it.delay_ms)
            .reads(|it, fields, _| {
                it.always_delay =
                    it.delay_ms == DEFAULT_DELAY_MS && fields.get("fence_delay_on_node_left").is_some();
            })
            .writes(|it| {
                (it.delay_ms != DEFAULT_DELAY_MS || it.always_delay).then(|| Written::duration(it.delay_ms))
            }),
        Row::field("head_start", delay(), |it| &mut it.head_start_ms),
        Row::field("attempts", number(1..=100), |it| &mut it.attempts),
        Row::field("retry_delay", delay(), |it| &mut it.retry_ms),
        Row::field("backoff", non_zero(), |it| &mut it.backoff_ms),
        Row::field("backoff_max", delay(), |it| &mut it.backoff_max_ms),
        Row::field("call_timeout", non_zero(), |it| &mut it.call_ms),
        Row::field("verify_timeout", delay(), |it| &mut it.verify_ms),
        Row::field("verify_interval", non_zero(), |it| &mut it.verify_every_ms),
        Row::field("watchdog_margin", delay(), |it| &mut it.watchdog_margin_ms),
        Row::field("power_on", flag(), |it| &mut it.power_on),
    ];
    // The durations are written first.
    Table::new(Safety::default(), keys)
        .written_by_rank(|(_, value)| usize::from(matches!(value, Written::Bare(_))))
});
