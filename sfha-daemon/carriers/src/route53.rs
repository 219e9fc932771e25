//! Amazon Route 53: the [records](crate::record) of a name. The ticket is the id of the change.
//!
//! One batch deletes the old records and creates the new one. It fails as a whole if they have changed.

use std::net::{IpAddr, Ipv4Addr};

use reqwest::Method;

use crate::aws::account::Account;
use crate::context::{Context, plain_id, unexpected};
use crate::http::{Request, encode};
use crate::xml::Element;
use crate::{Answer, Carrier, Kind, Progress, Result, Routed, record};

const VERSION: &str = "2013-04-01";
const DEFAULT_TTL_SECONDS: u32 = 30;

/// The service is global, and signs with this region outside China and GovCloud.
const DEFAULT_REGION: &str = "us-east-1";

/// All records of one type.
struct Set {
    kind: &'static str,
    ttl: u32,
    /// With their spelling, which a deletion has to repeat.
    values: Vec<(IpAddr, String)>,
}

pub struct Route53 {
    account: Account,
    url: String,
    zone: String,
    /// With its last dot.
    name: String,
    ttl: u32,
}

impl Set {
    fn of(address: IpAddr, ttl: u32) -> Self {
        Self { kind: record::type_of(address), ttl, values: vec![(address, address.to_string())] }
    }

    fn read(kind: &'static str, set: &Element) -> Option<Self> {
        let values = set.items("ResourceRecords").ok()?.iter().map(|record| record.text("Value"));
        let values =
            values.map(|value| Some((value.parse().ok()?, value.to_owned()))).collect::<Option<_>>()?;
        Some(Self { kind, ttl: set.text("TTL").parse().ok()?, values })
    }
}

fn routed(sets: &[Set]) -> Routed {
    record::routed(sets.iter().flat_map(|set| &set.values).map(|(address, _)| *address))
}

fn progress(answer: &Element) -> Result<Progress> {
    match answer.text("ChangeInfo/Status") {
        "PENDING" => {
            plain_id(answer.text("ChangeInfo/Id").trim_start_matches("/change/")).map(Progress::Running)
        }
        "INSYNC" => Ok(Progress::Done),
        _ => Err(unexpected()),
    }
}

/// Most errors have the status 400.
fn error_kind(code: &str, message: &str) -> Option<Kind> {
    Some(match code {
        "Throttling" | "ThrottlingException" => Kind::RateLimited,
        "InvalidChangeBatch" if message.contains("not permitted in zone") => Kind::NoSuchAddress,
        "InvalidChangeBatch" | "PriorRequestNotComplete" => Kind::Locked,
        "NoSuchChange" => Kind::NotDone,
        "ExpiredToken" | "RequestExpired" => Kind::Denied,
        _ => return None,
    })
}

impl Route53 {
    pub fn new(cx: Context) -> Result<Self> {
        let region = cx.optional("region").map_or(Ok(DEFAULT_REGION.to_owned()), |_| cx.word("region"))?;
        Ok(Self {
            url: format!("{}/{VERSION}", cx.base_url("api_url")?),
            zone: cx.word("zone_id")?,
            name: cx.domain("record")? + ".",
            ttl: cx.ttl(DEFAULT_TTL_SECONDS)?,
            account: Account::new(cx, "route53", region)?,
        })
    }

    async fn call(&self, request: Request) -> Result<Element> {
        let reply = self.account.send(request).await?;
        let root = Element::parse(&reply.text).unwrap_or_default();
        if reply.is_success() {
            return Ok(root);
        }
        let (code, message) = match root.name() {
            code @ "InvalidChangeBatch" => (code, root.text("Messages/Message")),
            _ => (root.text("Error/Code"), root.text("Error/Message")),
        };
        let kind = error_kind(code, message).unwrap_or(reply.kind(Kind::NoSuchAddress));
        Err(self.account.cx.failure(&reply, kind, code, message))
    }

    async fn sets(&self) -> Result<Vec<Set>> {
        // The list begins at the name, in the order of the types. The signature needs the parameters sorted.
        let url = format!("{}/hostedzone/{}/rrset?maxitems=20&name={}", self.url, self.zone, self.name);
        let answer = self.call(Request::new(Method::GET, url)).await?;
        let mut sets = Vec::new();
        for set in answer.items("ResourceRecordSets")?.iter().filter(|set| set.text("Name") == self.name) {
            let kind = match set.text("Type") {
                "CNAME" => return Err(record::is_an_alias()),
                "A" => "A",
                "AAAA" => "AAAA",
                _ => continue,
            };
            if !set.text("SetIdentifier").is_empty() || !set.text("AliasTarget/DNSName").is_empty() {
                return Err(self
                    .account
                    .cx
                    .error(Kind::Refused, "the name is an alias or has a routing policy"));
            }
            sets.push(Set::read(kind, set).ok_or_else(unexpected)?);
        }
        Ok(sets)
    }

    /// Names and addresses have no characters that XML escapes.
    fn batch<'a>(&self, changes: impl Iterator<Item = (&'a str, &'a Set)>) -> Request {
        let change = |(action, Set { kind, ttl, values }): (&str, &Set)| {
            let value = |(_, text): &(IpAddr, String)| {
                format!("<ResourceRecord><Value>{text}</Value></ResourceRecord>")
            };
            format!(
                "<Change><Action>{action}</Action><ResourceRecordSet><Name>{}</Name><Type>{kind}</Type>\
                 <TTL>{ttl}</TTL><ResourceRecords>{}</ResourceRecords></ResourceRecordSet></Change>",
                self.name,
                values.iter().map(value).collect::<String>(),
            )
        };
        let body = format!(
            "<ChangeResourceRecordSetsRequest xmlns=\"https://route53.amazonaws.com/doc/{VERSION}/\">\
             <ChangeBatch><Changes>{}</Changes></ChangeBatch></ChangeResourceRecordSetsRequest>",
            changes.map(change).collect::<String>(),
        );
        let url = format!("{}/hostedzone/{}/rrset/", self.url, self.zone);
        Request::new(Method::POST, url).body("application/xml", body)
    }
}

impl Carrier for Route53 {
    fn check_server<'a>(&'a self, server: &'a str) -> Answer<'a, ()> {
        Box::pin(async move {
            self.account.cx.server_address(server)?;
            // Deleting an address that no host can have fails, but only after the right and the name are checked.
            let absent = Set::of(Ipv4Addr::BROADCAST.into(), self.ttl);
            match self.call(self.batch([("DELETE", &absent)].into_iter()).changes(false)).await {
                Err(error) if !matches!(error.kind, Kind::Locked | Kind::Refused) => Err(error),
                _ => Ok(()),
            }
        })
    }

    fn routed(&self) -> Answer<'_, Routed> {
        Box::pin(async { Ok(routed(&self.sets().await?)) })
    }

    fn assign<'a>(&'a self, server: &'a str, seen: &'a Routed) -> Answer<'a, Progress> {
        Box::pin(async move {
            let new = Set::of(self.account.cx.server_address(server)?, self.ttl);
            let old = self.sets().await?;
            record::check_unchanged(&routed(&old), seen)?;
            let request = self.batch(old.iter().map(|set| ("DELETE", set)).chain([("CREATE", &new)]));
            progress(&self.call(request).await?)
        })
    }

    fn poll<'a>(&'a self, ticket: &'a str) -> Answer<'a, Progress> {
        Box::pin(async move {
            match self
                .call(Request::new(Method::GET, format!("{}/change/{}", self.url, encode(ticket))))
                .await
            {
                // A fresh change may not be found yet.
                Err(error) if error.kind == Kind::NotDone => Ok(Progress::Running(ticket.to_owned())),
                answer => progress(&answer?),
            }
        })
    }
}
