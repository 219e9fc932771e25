//! Several devices that must all switch a node off, such as the outlets of its two power supplies.

use futures_util::future::join_all;
use sfha_core::fencing::{Power, PowerCall};
use sfha_proto::Failure;

use super::{Answer, Driver, Limit};

/// A device of the group.
pub struct Member {
    /// Switches this device.
    pub driver: Box<dyn Driver>,
    /// Its success to switch the node off counts as proof, because it cannot be asked for the status.
    pub answer_is_proof: bool,
}

/// Calls all devices at the same time.
pub struct GroupDriver(pub Vec<Member>);

/// The power state of a node with several supplies: it is off only if all of them are.
fn combined(states: &[Power]) -> Power {
    if states.contains(&Power::On) {
        Power::On
    } else if !states.is_empty() && states.iter().all(|state| *state == Power::Off) {
        Power::Off
    } else {
        Power::Unknown
    }
}

impl Driver for GroupDriver {
    fn call<'a>(&'a self, node: &'a str, call: PowerCall) -> Answer<'a> {
        Box::pin(async move {
            let calls = self.0.iter().map(async |member| {
                // The status is only asked for once every device has succeeded to switch the node off.
                if call == PowerCall::Status && member.answer_is_proof {
                    return Ok(Power::Off);
                }
                member.driver.call(node, call).await
            });
            // None is cancelled if another one fails: a device may be in the middle of a request.
            let states: Result<Vec<Power>, Failure> = join_all(calls).await.into_iter().collect();
            Ok(combined(&states?))
        })
    }

    fn limit<'a>(&'a self, node: &'a str, usual: std::time::Duration) -> Limit<'a> {
        Box::pin(async move {
            let limits = join_all(self.0.iter().map(|member| member.driver.limit(node, usual))).await;
            limits.into_iter().max().unwrap_or(usual)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_off_only_if_all_its_supplies_are() {
        use Power::{Off, On, Unknown};
        for (states, expected) in [
            (vec![Off, Off], Off),
            (vec![Off, On], On),
            (vec![On, Unknown], On),
            (vec![Off, Unknown], Unknown),
            (vec![], Unknown),
        ] {
            assert_eq!(combined(&states), expected, "{states:?}");
        }
    }
}
