use super::*;

async fn receiver() -> tokio::net::UdpSocket {
    tokio::net::UdpSocket::bind("127.0.0.1:0").await.unwrap()
}

fn params(port: u16) -> UdpTransportFactoryParams {
    UdpTransportFactoryParams { addr: None, port, fwmark: None }
}

#[tokio::test]
#[ignore = "needs root"]
async fn the_socket_is_kept_while_the_port_stays_the_same() {
    let mut sockets = Sockets::default();
    let port = sockets.prepare(0).await.unwrap();
    assert_eq!(sockets.prepare(port).await.unwrap(), port);
    let (first, receiver) = sockets.bind(&params(port)).await.unwrap();
    // When the key changes, gotatun opens the socket again while the old one is in use.
    let mut again = tokio::spawn({
        let mut sockets = sockets.clone();
        async move { sockets.bind(&params(port)).await.unwrap() }
    });
    let early = tokio::time::timeout(RECEIVER_TIMEOUT / 5, &mut again).await;
    assert!(early.is_err(), "two receivers at the same time");
    drop(receiver);
    let (second, _other_receiver) = again.await.unwrap();
    let ports = [&first, &second].map(|sender| sender.local_addr().unwrap().unwrap().port());
    assert_eq!(ports, [port, port]);

    let other = sockets.prepare(0).await.unwrap();
    assert_ne!(other, port);
    let (third, _third_receiver) = sockets.bind(&params(other)).await.unwrap();
    assert_eq!(third.local_addr().unwrap().unwrap().port(), other);
}

#[tokio::test]
async fn a_port_in_use_is_an_error_and_the_socket_is_kept() {
    let other = std::net::UdpSocket::bind("0.0.0.0:0").unwrap();
    let busy = other.local_addr().unwrap().port();
    let sockets = Sockets::default();
    let port = sockets.prepare(0).await.unwrap();
    let started = Instant::now();
    let error = sockets.prepare(busy).await.unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::AddrInUse);
    assert!(started.elapsed() >= BIND_TIMEOUT);
    assert_eq!(sockets.port(), Some(port));
}

#[tokio::test]
async fn a_port_that_becomes_free_in_time_is_used() {
    let other = std::net::UdpSocket::bind("0.0.0.0:0").unwrap();
    let port = other.local_addr().unwrap().port();
    tokio::spawn(async move {
        sleep(BIND_TIMEOUT / 4).await;
        drop(other);
    });
    assert_eq!(Sockets::default().prepare(port).await.unwrap(), port);
}

#[tokio::test]
#[ignore = "needs root"]
async fn an_unreachable_peer_does_not_affect_the_others() {
    let near = receiver().await;
    let near_address = near.local_addr().unwrap();
    // The first datagram of the batch fails with EINVAL or ENETUNREACH.
    let far = SocketAddr::from(([255, 255, 255, 255], 9));
    let (sender, _receiver) = Sockets::default().bind(&params(0)).await.unwrap();
    let pool = PacketBufPool::<4096>::new(4);
    let packet = |text: &[u8]| {
        let mut packet = pool.get();
        packet.truncate(text.len());
        packet.copy_from_slice(text);
        packet
    };
    let mut batch =
        vec![(packet(b"far"), far), (packet(b"one"), near_address), (packet(b"two"), near_address)];
    sender.send_many_to(&mut Default::default(), &mut batch).await.unwrap();
    assert!(batch.is_empty());
    let mut buffer = [0; 8];
    for text in [b"one", b"two"] {
        let received = tokio::time::timeout(Duration::from_secs(5), near.recv(&mut buffer)).await;
        let length = received.expect("the datagram").unwrap();
        assert_eq!(&buffer[..length], text);
    }
}

#[tokio::test]
#[ignore = "needs root"]
async fn runs_arrive_as_the_datagrams_that_were_sent_also_if_the_kernel_refuses_them() {
    for refused in [false, true] {
        let (sender, first) = Sockets::default().bind(&params(0)).await.unwrap();
        let (_, second) = Sockets::default().bind(&params(0)).await.unwrap();
        let mut receivers = [first, second];
        let addresses = receivers
            .each_ref()
            .map(|receiver| SocketAddr::from(([127, 0, 0, 1], receiver.socket.local_addr().unwrap().port())));
        // The kernel segments nothing without checksums.
        let (fd, no_check) = (std::os::fd::AsRawFd::as_raw_fd(sender.0.socket()), i32::from(refused));
        // SAFETY: the socket is open, and the pointer is valid for four bytes.
        assert_eq!(
            unsafe {
                libc::setsockopt(fd, libc::SOL_SOCKET, libc::SO_NO_CHECK, (&raw const no_check).cast(), 4)
            },
            0
        );
        let runs: [(usize, &[usize]); 8] = [
            (0, &[1400; 46]),
            (0, &[1400, 1400, 90]),
            (0, &[1250]),
            (0, &[1250]),
            (0, &[1350]),
            (0, &[1400]),
            (1, &[1216; 12]),
            (1, &[1400; 2]),
        ];
        let packet = |size: usize| Packet::copy_from(&vec![size as u8; size][..]);
        let batch =
            runs.iter().flat_map(|(to, sizes)| sizes.iter().map(|size| (packet(*size), addresses[*to])));
        sender.send_many_to(&mut (), &mut batch.collect()).await.unwrap();
        let (mut reader, mut pool) = (offload::Reader::default(), PacketBufPool::new(0));
        for (to, run) in runs {
            for sizes in run.chunks(if refused { 1 } else { run.len() }) {
                let mut received = Vec::new();
                let read = receivers[to].recv_many_from(&mut reader, &mut pool, &mut received);
                timeout(Duration::from_secs(5), read).await.unwrap().unwrap();
                assert_eq!(received.len(), sizes.len());
                for ((datagram, source), size) in received.iter().zip(sizes) {
                    assert_eq!((&datagram[..], *source), (&packet(*size)[..], addresses[0]));
                }
            }
        }
    }
}

#[tokio::test]
#[ignore = "needs root"]
async fn the_receiver_skips_empty_datagrams_and_does_not_run_ahead_of_other_tasks() {
    let (_, mut receiver) = Sockets::default().bind(&params(0)).await.unwrap();
    let to = ("127.0.0.1", receiver.socket.local_addr().unwrap().port());
    let sender = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    for size in 0..=64 {
        sender.send_to(&vec![0; size], to).unwrap();
    }
    receiver.socket.socket().readable().await.unwrap();
    let other = tokio::spawn(async {});
    let (mut reader, mut pool, mut received) =
        (offload::Reader::default(), PacketBufPool::new(0), Vec::new());
    while received.len() < 64 {
        receiver.recv_many_from(&mut reader, &mut pool, &mut received).await.unwrap();
    }
    assert_eq!(received[0].0.len(), 1);
    assert!(other.is_finished());
}
