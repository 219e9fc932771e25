//! Sends an alert by SMTP.

use std::error::Error as _;
use std::io;
use std::time::Duration;

use lettre::address::Envelope;
use lettre::message::header::ContentType;
use lettre::transport::smtp;
use lettre::transport::smtp::authentication::DEFAULT_MECHANISMS;
use lettre::transport::smtp::client::{SmtpConnection, TlsParameters};
use lettre::transport::smtp::extension::ClientId;
use sfha_config::alerts::{Mail, Tls};
use sfha_core::alerts::Waiting;
use sfha_proto::status::CheckError;
use sha2::{Digest as _, Sha256};
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::{ANSWER_TIMEOUT, CONNECT_TIMEOUT, Extent, NotSent};
use crate::actuators::probes::http::known_cause;

/// The stack of the mail thread is small, because the daemon's memory is locked.
const STACK_BYTES: usize = 512 * 1024;

const QUIT_TIMEOUT: Duration = Duration::from_secs(2);

/// Sends the mail from a thread of its own:
/// a slow server or resolver must not hold up the threads that write the state.
pub async fn send(server: Mail, cluster: &str, alert: &Waiting) -> Result<(), NotSent> {
    let found = timeout(CONNECT_TIMEOUT, sfha_carriers::resolver::lookup(&server.host, server.port)).await;
    found.ok().and_then(Result::ok).ok_or(CheckError::Name)?;
    let mail = compose(&server, cluster, alert).ok_or(CheckError::Url)?;
    let (sender, sent) = oneshot::channel();
    let thread = std::thread::Builder::new().name("mail".to_owned()).stack_size(STACK_BYTES);
    thread.spawn(move || drop(sender.send(deliver(&server, &mail)))).map_err(|_| CheckError::Killed)?;
    sent.await.map_err(|_| CheckError::Killed)?
}

fn compose(server: &Mail, cluster: &str, alert: &Waiting) -> Option<lettre::Message> {
    // Each node gives a mail the same id at each attempt, so that a mailbox can drop the copies.
    let named = format!("{cluster} {} {:?} {}:{}", alert.id, alert.occasion, server.host, server.port);
    let digest: String = Sha256::digest(named).iter().take(16).map(|byte| format!("{byte:02x}")).collect();
    let id = format!("<{digest}.sfha@{}>", server.from.split_once('@')?.1);
    let mut mail = lettre::Message::builder().from(server.from.parse().ok()?).message_id(Some(id));
    for to in &server.to {
        mail = mail.to(to.parse().ok()?);
    }
    mail.subject(&alert.message.title).header(ContentType::TEXT_PLAIN).body(alert.message.text.clone()).ok()
}

/// Sends the mail. If the server refuses the message, each recipient is tried alone:
/// one dead address must not keep the mail from the others.
fn deliver(server: &Mail, mail: &lettre::Message) -> Result<(), NotSent> {
    let (all, text) = (mail.envelope(), mail.formatted());
    let Err(mut failed) = hand_over(server, all, &text) else { return Ok(()) };
    if failed.extent == Extent::Message && all.to().len() > 1 {
        for one in all.to().iter().flat_map(|to| Envelope::new(all.from().cloned(), vec![to.clone()])) {
            failed.extent = match (hand_over(server, &one, &text).map_err(|it| it.extent), failed.extent) {
                (Ok(()), _) => Extent::Address,
                (Err(Extent::Answer), Extent::Message) => Extent::Answer,
                (Err(_), so_far) => so_far,
            };
        }
    }
    Err(failed)
}

fn hand_over(server: &Mail, envelope: &Envelope, text: &[u8]) -> Result<(), NotSent> {
    let mut connection = open(server).map_err(|error| not_sent(&error))?;
    connection.send(envelope, text).map_err(|error| match error.status().is_some() || error.is_client() {
        true => not_sent(&error),
        false => NotSent::unanswered(not_sent(&error).error),
    })?;
    // The server has the mail, whatever it answers to QUIT.
    let _ = connection.set_timeout(Some(QUIT_TIMEOUT));
    connection.abort();
    Ok(())
}

/// Connects and logs in.
fn open(server: &Mail) -> Result<SmtpConnection, smtp::Error> {
    let tls = (server.tls != Tls::None).then(|| TlsParameters::new(server.host.clone())).transpose()?;
    let (name, wrapper) = (own_name(), tls.as_ref().filter(|_| server.tls == Tls::FromTheStart));
    let address = (server.host.as_str(), server.port);
    let connect = |limit| SmtpConnection::connect(address, Some(limit), &name, wrapper, None);
    // lettre has one limit for the connection and the greeting. A node without its line has to give up soon, so only a
    // server that has accepted the connection gets the long limit.
    let mut connection = match connect(CONNECT_TIMEOUT) {
        Err(error) if is_silent(&error) => connect(ANSWER_TIMEOUT)?,
        other => other?,
    };
    let _ = connection.set_timeout(Some(ANSWER_TIMEOUT));
    if let (Tls::Start, Some(tls)) = (server.tls, &tls) {
        connection.starttls(tls, &name)?;
    }
    if let Some((user, password)) = &server.login {
        connection.auth(DEFAULT_MECHANISMS, &(user.as_str(), password.reveal()).into())?;
    }
    Ok(connection)
}

/// The name to greet with: some relays refuse the default, which is the loopback address.
/// Others refuse a name without a domain.
fn own_name() -> ClientId {
    match nix::unistd::gethostname().ok().and_then(|it| it.into_string().ok()) {
        Some(name) if name.contains('.') => ClientId::Domain(name),
        Some(name) => ClientId::Domain(name + ".internal"),
        None => ClientId::default(),
    }
}

/// Whether the time limit of an open connection has passed, which gives `EAGAIN` (socket(7), `SO_RCVTIMEO`).
fn is_silent(error: &smtp::Error) -> bool {
    let cause = error.source().and_then(|it| it.downcast_ref::<io::Error>());
    cause.is_some_and(|it| it.kind() == io::ErrorKind::WouldBlock)
}

fn not_sent(error: &smtp::Error) -> NotSent {
    let code = match error.status() {
        Some(code) => CheckError::Other(format!("smtp-{code}")),
        None if let Some(code) = known_cause(error) => code,
        None if error.is_timeout() || is_silent(error) => CheckError::TimedOut,
        None if error.is_client() => CheckError::Other("smtp-unsupported".to_owned()),
        None if error.source().is_some_and(|it| it.is::<io::Error>()) => CheckError::Unreachable,
        None => CheckError::Answer,
    };
    let is_rejected = error.status().is_some_and(|it| u16::from(it) >= 550);
    NotSent { extent: if is_rejected { Extent::Message } else { Extent::Target }, ..code.into() }
}

#[cfg(test)]
mod tests {
    use sfha_config::alerts::Target;
    use sfha_proto::alert::Occasion;
    use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
    use tokio::net::TcpListener;

    use super::super::tests::alert;
    use super::*;

    fn server(address: &str) -> Mail {
        let Ok(Target::Mail(server)) = Target::parse(&format!("smtp://{address}?to=a@b.test&tls=no")) else {
            panic!()
        };
        server
    }

    #[test]
    fn each_copy_of_a_message_has_the_same_id_and_no_other_message_has_it() {
        let id = |cluster, alert: Waiting| {
            let mail = compose(&server("mail.test"), cluster, &alert).unwrap();
            mail.headers().get_raw("Message-ID").unwrap().to_owned()
        };
        let first = id("prod", alert(Occasion::Begin));
        assert_eq!(first, id("prod", alert(Occasion::Begin)));
        assert_ne!(first, id("prod", alert(Occasion::End)));
        assert_ne!(first, id("test", alert(Occasion::Begin)));
        assert_ne!(first, id("prod", Waiting { id: "18-node1".into(), ..alert(Occasion::Begin) }));
    }

    #[tokio::test]
    async fn only_a_mail_that_the_server_has_neither_accepted_nor_refused_may_have_arrived() {
        let before = ["220 hello", "250 hello", "250 sender", "250 recipient", "354 go on"];
        for (answers, last, expected) in [
            (1, None, Err(Extent::Target)),
            (5, None, Err(Extent::Answer)),
            (5, Some("451 later"), Err(Extent::Target)),
            (5, Some("554 spam"), Err(Extent::Message)),
            (5, Some("250 queued"), Ok(())),
        ] {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let (server, alert) =
                (server(&listener.local_addr().unwrap().to_string()), alert(Occasion::Begin));
            let receiver = async {
                let mut lines = BufReader::new(listener.accept().await.unwrap().0).lines();
                for answer in before.into_iter().take(answers).chain(last) {
                    lines.get_mut().write_all(format!("{answer}\r\n").as_bytes()).await.unwrap();
                    while lines
                        .next_line()
                        .await
                        .unwrap()
                        .is_some_and(|it| answer.starts_with("354") && it != ".")
                    {}
                }
            };
            let sent = tokio::join!(send(server, "prod", &alert), receiver).0;
            assert_eq!(sent.map_err(|it| it.extent), expected, "{answers} {last:?}");
        }
    }
}
