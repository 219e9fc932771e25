//! The containers of a service, as the status and the console list them.

use sfha_proto::inspect::{Container, ContainerState};

use super::Tone;
use crate::text::escape::visible;
use crate::text::{format, t};

const MAX_PORTS: usize = 3;

/// The project of the container at that place of the list. Only its first container names it.
pub fn project(all: &[Container], at: usize) -> String {
    let is_first = at == 0 || all[at - 1].project != all[at].project;
    all[at].project.as_deref().filter(|_| is_first).map(visible).unwrap_or_default()
}

pub fn usage(container: &Container) -> String {
    let ports = container.ports.iter().take(MAX_PORTS).map(|port| format!(":{port}"));
    let cpu = container.cpu_ms.map(|ms| t!("screen-container-cpu", time = format::span(ms / 1000)));
    Vec::from_iter(ports.chain(cpu).chain(container.memory_bytes.map(format::size))).join("  ")
}

/// Never red: the state of the service tells whether to act.
pub fn state(container: &Container) -> (Tone, String) {
    match (&container.state, container.exit_code) {
        (ContainerState::Exited, Some(0)) => (Tone::Dim, t!("screen-container-done")),
        (ContainerState::Exited, Some(code)) => (Tone::Warn, t!("screen-container-exit", code = code)),
        (state, _) => {
            let tone = if *state == ContainerState::Running { Tone::Good } else { Tone::Warn };
            (tone, t!("screen-container-state", state = visible(state.as_str())))
        }
    }
}
