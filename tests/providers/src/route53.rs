//! Route 53: one zone, in which each address stands for a name with at most one record.

use crate::aws::{Aws, is_signed, tag, xml};
use crate::http::{Request, Response};
use crate::sigv4::Verifier;
use crate::world::{Status, World};
use crate::{Provider, Refusal, ZONE, record_of, site};

const VERIFIER: Verifier =
    Verifier { prefix: "AWS4", date_header: "x-amz-date", scope: ["us-east-1", "route53", "aws4_request"] };
const ZONE_ID: &str = "Z0000000000000000001";
const TTL: &str = "30";

pub struct Route53;

fn error(status: u16, code: &str, message: &str) -> Response {
    xml(status, &tag("ErrorResponse", tag("Error", tag("Code", code) + &tag("Message", message))))
}

fn invalid_batch(message: &str) -> Response {
    error(400, "InvalidChangeBatch", message)
}

/// The text of the first element with this name.
fn inside<'a>(text: &'a str, name: &str) -> &'a str {
    let rest = text.split_once(&format!("<{name}>")).map_or("", |(_, rest)| rest);
    rest.split(&format!("</{name}>")).next().unwrap_or_default()
}

fn change_info(root: &str, (id, status): (usize, Status)) -> Response {
    let status = if status == Status::Running { "PENDING" } else { "INSYNC" };
    let info = tag("Id", format!("/change/{id}")) + &tag("Status", status);
    xml(200, &tag(root, tag("ChangeInfo", info + &tag("SubmittedAt", "2030-01-01T00:00:00Z"))))
}

fn list(request: &Request, world: &World) -> Response {
    let set = |name: &str, value: &str| {
        let values = tag("ResourceRecords", tag("ResourceRecord", tag("Value", value)));
        tag("ResourceRecordSet", tag("Name", name) + &tag("Type", "A") + &tag("TTL", TTL) + &values)
    };
    let name = request.parameter("name");
    let own = world.find(|address| record_of(address.ip) + "." == name).and_then(|address| address.server);
    // The list goes on with the names that follow.
    let sets =
        own.map(|own| set(&name, &own)).unwrap_or_default() + &set(&format!("z.{ZONE}."), "192.0.2.26");
    xml(
        200,
        &tag("ListResourceRecordSetsResponse", tag("ResourceRecordSets", sets) + &tag("IsTruncated", false)),
    )
}

/// All changes of a batch are for one name.
fn change(request: &Request, world: &mut World) -> Result<Response, Response> {
    let address = world.find(|address| record_of(address.ip) + "." == inside(&request.body, "Name"));
    let address = address.ok_or_else(|| invalid_batch("the name is not permitted in zone"))?;
    let mut now = address.server;
    for change in request.body.split("<Change>").skip(1) {
        let [action, ttl, value] = ["Action", "TTL", "Value"].map(|name| inside(change, name));
        now = match (action, now) {
            ("DELETE", Some(old)) if (old.as_str(), TTL) == (value, ttl) => None,
            ("CREATE", None) => Some(world.server(value).ok_or_else(|| error(400, "InvalidInput", value))?),
            _ => return Err(invalid_batch("the records are not as expected")),
        };
    }
    Ok(change_info(
        "ChangeResourceRecordSetsResponse",
        (world.accept(address.ip, now.as_deref()), Status::Running),
    ))
}

impl Provider for Route53 {
    fn options(&self, origin: &str) -> Vec<(&'static str, String)> {
        vec![("api_url", origin.into()), ("metadata_url", origin.into()), ("zone_id", ZONE_ID.into())]
    }

    fn secret(&self) -> String {
        Aws.secret()
    }

    fn server_id(&self, index: usize) -> String {
        site(index)
    }

    fn public(&self, request: &Request, caller: Option<&str>) -> Option<Response> {
        Aws.public(request, caller)
    }

    fn is_authentic(&self, request: &Request) -> bool {
        is_signed(&VERIFIER, request)
    }

    /// No record has this address.
    fn is_dry_run(&self, request: &Request) -> bool {
        inside(&request.body, "Value") == "255.255.255.255"
    }

    fn refuse(&self, refusal: Refusal) -> Response {
        match refusal {
            Refusal::Unauthorized => error(403, "SignatureDoesNotMatch", "wrong signature"),
            Refusal::RateLimited => error(400, "Throttling", "rate exceeded"),
            Refusal::Locked => error(400, "PriorRequestNotComplete", "another request is running"),
        }
    }

    fn answer(&self, request: &Request, world: &mut World) -> Result<Response, Response> {
        match request.route()[..] {
            ["GET", "2013-04-01", "hostedzone", ZONE_ID, "rrset"] => Ok(list(request, world)),
            ["POST", "2013-04-01", "hostedzone", ZONE_ID, "rrset"] => change(request, world),
            ["GET", "2013-04-01", "change", id] => {
                let task = world.task(id).ok_or_else(|| error(404, "NoSuchChange", "no such change"))?;
                Ok(change_info("GetChangeResponse", task))
            }
            _ => Err(error(404, "NoSuchHostedZone", "no such zone")),
        }
    }
}
