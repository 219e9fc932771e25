//! Dumps that may be long, such as the routes of a router with a full BGP table. They do not block other tasks.

use std::io;
use std::time::Duration;

use futures_util::StreamExt as _;
use netlink_packet_core::{NLM_F_DUMP, NLM_F_REQUEST, NetlinkMessage, NetlinkPayload};
use netlink_packet_route::link::LinkMessage;
use netlink_packet_route::route::RouteMessage;
use netlink_packet_route::{AddressFamily, RouteNetlinkMessage};
use rtnetlink::proto::NetlinkProtoError;
use rtnetlink::{Error, Handle};
use tokio::time::{sleep, timeout};

use super::{ANSWER_TIMEOUT, NetlinkError, Route, message};

/// How often to repeat a dump that was interrupted by a change, or that failed because the dump of a cancelled caller
/// is still running.
const DUMP_ATTEMPTS: usize = 20;
const DUMP_RETRY_DELAY: Duration = Duration::from_millis(5);

/// An rtnetlink socket. The owner must send one request at a time.
pub(super) struct Connection {
    handle: Handle,
}

impl Connection {
    pub fn open() -> io::Result<Self> {
        let (connection, handle, _) = rtnetlink::new_connection()?;
        tokio::spawn(connection);
        Ok(Self { handle })
    }

    pub async fn link_messages(&self) -> Result<Vec<LinkMessage>, NetlinkError> {
        let request = RouteNetlinkMessage::GetLink(LinkMessage::default());
        let answers = self.ask("list links", request, NLM_F_DUMP).await?;
        let links = answers.into_iter().filter_map(|answer| match answer {
            RouteNetlinkMessage::NewLink(message) => Some(message),
            _ => None,
        });
        Ok(links.collect())
    }

    pub async fn routes(&self) -> Result<Vec<Route>, NetlinkError> {
        let routes = self.route_messages(AddressFamily::Unspec).await?;
        Ok(routes.iter().filter_map(message::route).collect())
    }

    /// The routes of all tables.
    pub async fn route_messages(&self, family: AddressFamily) -> Result<Vec<RouteMessage>, NetlinkError> {
        let mut request = RouteMessage::default();
        request.header.address_family = family;
        let answers = self.ask("list routes", RouteNetlinkMessage::GetRoute(request), NLM_F_DUMP).await?;
        let routes = answers.into_iter().filter_map(|answer| match answer {
            RouteNetlinkMessage::NewRoute(message) => Some(message),
            _ => None,
        });
        Ok(routes.collect())
    }

    pub async fn ask(
        &self,
        operation: &'static str,
        request: RouteNetlinkMessage,
        flags: u16,
    ) -> Result<Vec<RouteNetlinkMessage>, NetlinkError> {
        for _ in 0..DUMP_ATTEMPTS {
            let answers = timeout(ANSWER_TIMEOUT, self.ask_once(request.clone(), flags)).await;
            match answers.map_err(|_| NetlinkError::NoAnswer { operation })? {
                Ok(Some(answers)) => return Ok(answers),
                Ok(None) => {}
                Err(error)
                    if error.raw_os_error() == Some(libc::EBUSY) && flags & NLM_F_DUMP == NLM_F_DUMP => {}
                Err(source) => return Err(NetlinkError::Request { operation, source }),
            }
            sleep(DUMP_RETRY_DELAY).await;
        }
        Err(NetlinkError::Request { operation, source: io::Error::from_raw_os_error(libc::EBUSY) })
    }

    /// `None` if a dump was interrupted by a change.
    async fn ask_once(
        &self,
        request: RouteNetlinkMessage,
        flags: u16,
    ) -> io::Result<Option<Vec<RouteNetlinkMessage>>> {
        let mut request = NetlinkMessage::from(request);
        request.header.flags = NLM_F_REQUEST | flags;
        let mut stream = self.handle.request(request).map_err(io::Error::other)?;
        let mut answers = Vec::new();
        while let Some(answer) = stream.next().await {
            match answer.map(|answer| answer.payload) {
                Ok(NetlinkPayload::InnerMessage(message)) => answers.push(message),
                Ok(NetlinkPayload::Error(error)) | Err(Error::NetlinkError(error)) => {
                    return Err(error.to_io());
                }
                Ok(_) => {}
                Err(Error::IncompleteDump) => return Ok(None),
                // An interface or a route of an exotic kind must not hide all others.
                Err(Error::NetlinkProtoError(error @ NetlinkProtoError::MalformedMessage { .. })) => {
                    tracing::debug!(%error, "cannot parse a netlink answer");
                }
                Err(error) => return Err(io::Error::other(error)),
            }
        }
        Ok(Some(answers))
    }
}
