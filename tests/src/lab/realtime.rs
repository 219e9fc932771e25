//! Real-time priority for the threads that measure: a busy machine must not look like a cluster that does not answer.

/// Asks for the highest real-time priority for this thread, which the Corosyncs of the nodes have, too: several of them
/// share a processor with what measures. Without the permission, measurements are less precise;
/// [`ProbeReport::longest_send_pause`](super::ProbeReport) shows by how much.
pub(crate) fn prioritise_this_thread() {
    let parameters = libc::sched_param { sched_priority: 99 };
    // SAFETY: the call only reads the structure, which lives until it returns.
    unsafe { libc::sched_setscheduler(0, libc::SCHED_FIFO | libc::SCHED_RESET_ON_FORK, &parameters) };
}
