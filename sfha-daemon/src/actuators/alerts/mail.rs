//! Sends an alert by SMTP.

use std::error::Error as _;
use std::io;

use lettre::Transport as _;
use lettre::address::Envelope;
use lettre::message::header::ContentType;
use lettre::transport::smtp::client::{self, TlsParameters};
use lettre::transport::smtp::extension::ClientId;
use lettre::transport::smtp::{self, SmtpTransport};
use sfha_config::alerts::{Mail, Tls};
use sfha_core::alerts::Message;
use sfha_proto::status::CheckError;
use tokio::sync::oneshot;

use super::{Extent, NotSent, TIMEOUT};
use crate::actuators::probes::http::known_cause;

/// The stack of the mail thread is small, because the daemon's memory is locked.
const STACK_BYTES: usize = 512 * 1024;

/// Sends the mail from a thread of its own:
/// a slow server or resolver must not hold up the threads that write the state.
pub async fn send(server: Mail, message: Message) -> Result<(), NotSent> {
    sfha_carriers::resolver::lookup(&server.host, server.port).await.map_err(|_| CheckError::Name)?;
    let mail = compose(&server, message).ok_or(CheckError::Url)?;
    let (sender, sent) = oneshot::channel();
    let thread = std::thread::Builder::new().name("mail".to_owned()).stack_size(STACK_BYTES);
    thread.spawn(move || drop(sender.send(deliver(server, &mail)))).map_err(|_| CheckError::Killed)?;
    sent.await.map_err(|_| CheckError::Killed)?
}

fn compose(server: &Mail, message: Message) -> Option<lettre::Message> {
    // Large providers refuse a mail without an id.
    let id = format!("<{:x}.sfha@{}>", getrandom::u64().ok()?, server.from.split_once('@')?.1);
    let mut mail = lettre::Message::builder().from(server.from.parse().ok()?).message_id(Some(id));
    for to in &server.to {
        mail = mail.to(to.parse().ok()?);
    }
    mail.subject(message.title).header(ContentType::TEXT_PLAIN).body(message.text).ok()
}

/// Sends the mail. If the server refuses the message, each recipient is tried alone:
/// one dead address must not keep the mail from the others.
fn deliver(server: Mail, mail: &lettre::Message) -> Result<(), NotSent> {
    let (transport, all) = (transport(server).map_err(|error| not_sent(&error))?, mail.envelope());
    let Err(mut failed) = transport.send(mail).map_err(|error| not_sent(&error)) else { return Ok(()) };
    if failed.extent == Extent::Message && all.to().len() > 1 {
        for one in all.to().iter().flat_map(|to| Envelope::new(all.from().cloned(), vec![to.clone()])) {
            if transport.send_raw(&one, &mail.formatted()).is_ok() {
                failed.extent = Extent::SomeRecipients;
            }
        }
    }
    Err(failed)
}

fn transport(server: Mail) -> Result<SmtpTransport, smtp::Error> {
    let tls = match server.tls {
        Tls::FromTheStart => client::Tls::Wrapper(TlsParameters::new(server.host.clone())?),
        Tls::Start => client::Tls::Required(TlsParameters::new(server.host.clone())?),
        Tls::None => client::Tls::None,
    };
    let mut transport =
        SmtpTransport::builder_dangerous(server.host).port(server.port).tls(tls).timeout(Some(TIMEOUT));
    if let Some((user, password)) = server.login {
        transport = transport.credentials((user, password.reveal()).into());
    }
    // Greet with the host name: some relays refuse the default, which is the loopback address.
    // Others refuse a name without a domain.
    if let Some(name) = nix::unistd::gethostname().ok().and_then(|it| it.into_string().ok()) {
        transport = transport.hello_name(ClientId::Domain(if name.contains('.') {
            name
        } else {
            name + ".internal"
        }));
    }
    Ok(transport.build())
}

fn not_sent(error: &smtp::Error) -> NotSent {
    let code = match error.status() {
        Some(code) => CheckError::Other(format!("smtp-{code}")),
        None if let Some(code) = known_cause(error) => code,
        None if error.is_timeout() => CheckError::TimedOut,
        None if error.is_client() => CheckError::Other("smtp-unsupported".to_owned()),
        None if error.source().is_some_and(|it| it.is::<io::Error>()) => CheckError::Unreachable,
        None => CheckError::Answer,
    };
    let is_rejected = error.status().is_some_and(|it| u16::from(it) >= 550);
    NotSent { extent: if is_rejected { Extent::Message } else { Extent::Target }, ..code.into() }
}
