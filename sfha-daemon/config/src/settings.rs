//! Reads and changes single settings of services, VIPs and health checks, within the limits of the file.
//!
//! A refused change leaves the configuration as it was. The core checks what depends on nodes and other resources.

use std::ops::RangeInclusive;

use sfha_core::config::resources::Configured;
use sfha_core::refusal::invalid;
use sfha_proto::Failure;
use sfha_proto::settings::Settings;

use crate::values::duration_text;

mod checks;
mod services;
mod vips;

pub use checks::{probe, remove_check, set_check, with_target};
pub use services::{add_service, set_service};
pub use vips::set_vip;

#[must_use]
pub fn read(configured: &Configured) -> Settings {
    let Configured { services, vips, checks, .. } = configured;
    let target = |name: &str| checks::own_target(configured, name);
    Settings {
        services: services
            .iter()
            .map(|(name, it)| (name.clone(), services::read(it, target(name))))
            .collect(),
        vips: vips.iter().map(|(name, it)| (name.clone(), vips::read(it, target(name)))).collect(),
        checks: checks.iter().map(|(name, it)| (name.clone(), checks::read(it))).collect(),
    }
}

/// Without empty names and repetitions, which the file refuses.
fn set_names(field: &mut Vec<String>, asked: Option<&[String]>) {
    let Some(asked) = asked else { return };
    field.clear();
    for name in asked.iter().map(|name| name.trim().to_owned()) {
        if !name.is_empty() && !field.contains(&name) {
            field.push(name);
        }
    }
}

fn set_duration(
    key: &str,
    field: &mut u64,
    asked: Option<u64>,
    range: RangeInclusive<u64>,
) -> Result<(), Failure> {
    check_range(key, asked, range, duration_text)?;
    *field = asked.unwrap_or(*field);
    Ok(())
}

fn set_count(
    key: &str,
    field: &mut u32,
    asked: Option<u32>,
    range: RangeInclusive<u64>,
) -> Result<(), Failure> {
    check_range(key, asked.map(u64::from), range, |count| count.to_string())?;
    *field = asked.unwrap_or(*field);
    Ok(())
}

fn check_range(
    key: &str,
    asked: Option<u64>,
    range: RangeInclusive<u64>,
    text: fn(u64) -> String,
) -> Result<(), Failure> {
    let Some(value) = asked.filter(|value| !range.contains(value)) else { return Ok(()) };
    Err(invalid(key, &text(value), "range")
        .with("least", text(*range.start()))
        .with("most", text(*range.end())))
}
