use tokio::sync::mpsc::unbounded_channel;

use super::*;

fn threads() -> (Threads, mpsc::Receiver<Notice>, tokio::sync::mpsc::UnboundedReceiver<CorosyncEvent>) {
    let (events, received) = unbounded_channel();
    let (notices, received_notices) = mpsc::channel();
    let gate = Arc::new(Gate { open: Mutex::new(true), events });
    (Threads { gate, stop: Arc::new(Wake::new().unwrap()), notices }, received_notices, received)
}

fn next_end(notices: &mpsc::Receiver<Notice>) -> End {
    loop {
        if let Notice::Ended(end) = notices.recv_timeout(TIMEOUT).unwrap() {
            return end;
        }
    }
}

fn some_event() -> CorosyncEvent {
    CorosyncEvent::Message { from: Member { node: 1, pid: 2 }, payload: vec![3] }
}

const TIMEOUT: Duration = Duration::from_secs(10);

#[test]
fn a_panic_ends_the_thread_with_an_error() {
    let (threads, ends, _events) = threads();
    threads.start("test", 7, |_, _, _| panic!("out of {}", "luck"), |handle| Some(*handle)).unwrap();
    let end = next_end(&ends);
    assert_eq!(end.result.unwrap_err().to_string(), "the test thread panicked: out of luck");
    assert_eq!(end.undelivered, Some(7));
}

#[test]
fn events_of_a_thread_that_outlives_its_session_are_discarded() {
    let (threads, ends, mut events) = threads();
    let run = |_: &mut (), emit: Emit<'_>, stop: &Wake| {
        emit(some_event());
        wait::wait(&[stop], TIMEOUT).map_err(Lost::poll)?;
        emit(some_event());
        Ok(())
    };
    threads.start("test", (), run, |()| None).unwrap();
    assert_eq!(events.blocking_recv(), Some(some_event()));
    threads.gate.close();
    threads.stop.wake();
    next_end(&ends).result.unwrap();
    drop(threads);
    assert_eq!(events.blocking_recv(), None);
}

#[test]
fn a_request_without_reply_ends_the_session_after_the_deadline() {
    let (threads, ends, _events) = threads();
    let outbox = Outbox::new().unwrap();
    outbox.set_answer_deadline(Duration::from_millis(10));
    let liveness = Arc::new(Liveness::default());
    let queried = Arc::clone(&liveness);
    let hang = move |_: &mut (), _: Emit<'_>, stop: &Wake| {
        queried.query(|| wait::wait(&[stop], TIMEOUT)).map_err(Lost::poll)
    };
    threads.start("test", (), hang, |()| None).unwrap();
    let end = first_end(&ends, &liveness, &outbox);
    assert_eq!(end.result.unwrap_err().to_string(), "corosync does not answer (votequorum)");
    threads.stop.wake();
    next_end(&ends).result.unwrap();
}
