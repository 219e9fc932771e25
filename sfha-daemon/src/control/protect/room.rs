//! Which folder is named, and left out of the plan, when the volumes do not fit.

use serde_json::Value;
use sfha_core::config::volume::Size;
use sfha_core::refusal::invalid;
use sfha_proto::Failure;

use crate::control::volume_requests::LARGEST;

/// The index of the volume to do without when these `sizes` do not fit together. `None` if no volume owes its size to
/// its files: the operator then has to choose.
pub fn first_to_leave(sizes: &[u64], is_size_fixed: bool) -> Option<usize> {
    let large =
        sizes.iter().enumerate().filter(|(_, size)| !is_size_fixed && **size > Size::with_margin(0).0);
    large.max_by_key(|(_, size)| **size).map(|(index, _)| index)
}

pub fn too_large(folder: &str, bytes: u64, node: Value) -> Failure {
    invalid("folder", folder, "protect-large")
        .with("size", Size::at_least(bytes).to_string())
        .with("node", node)
}

/// Turns the refusal of one volume for lack of room into one that names its largest folder.
pub fn name_folder(failure: Failure) -> Failure {
    let detail = |key: &str| failure.details.get(key);
    match (detail(LARGEST).and_then(Value::as_str), detail("bytes").and_then(Value::as_u64), detail("node")) {
        (Some(folder), Some(bytes), None) => {
            invalid("folder", folder, "protect-size").with("size", Size::at_least(bytes).to_string())
        }
        (Some(folder), Some(bytes), Some(node)) if Size::with_margin(bytes) > Size::with_margin(0) => {
            too_large(folder, bytes, node.clone())
        }
        _ => failure,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_volume_is_left_out_unless_all_have_the_least_or_a_fixed_size() {
        for (gibibytes, is_size_fixed, left) in [
            ([2, 40, 3], false, Some(1)),
            ([2, 0, 3], false, Some(2)),
            ([2, 2, 2], false, None),
            ([9, 9, 9], true, None),
        ] {
            assert_eq!(
                first_to_leave(&gibibytes.map(|it: u64| it << 30), is_size_fixed),
                left,
                "{gibibytes:?}"
            );
        }
    }
}
