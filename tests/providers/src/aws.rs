//! AWS EC2: Elastic IPs, secondary addresses and routes; IMDSv2 with a role.

use ipnet::IpNet;
use serde_json::json;

use crate::http::{Request, Response};
use crate::sigv4::Verifier;
use crate::world::{Address, World};
use crate::{ACCESS_KEY, Provider, ROUTE_TABLES, Refusal, SECRET};

const REGION: &str = "eu-west-3";
const VERIFIER: Verifier =
    Verifier { prefix: "AWS4", date_header: "x-amz-date", scope: [REGION, "ec2", "aws4_request"] };
const ROLE_KEY: &str = "STANDINROLEKEY";
const SESSION_TOKEN: &str = "stand/in+session==";
const METADATA_TOKEN: &str = "stand-in-metadata==";
const MAC: &str = "02:00:00:00:00:01";
const VPC: &str = "vpc-00000001";

pub struct Aws;

pub fn tag(name: &str, content: impl std::fmt::Display) -> String {
    format!("<{name}>{content}</{name}>\n")
}

fn set(name: &str, items: impl IntoIterator<Item = String>) -> String {
    let items: String = items.into_iter().map(|item| tag("item", item)).collect();
    if items.is_empty() { format!("<{name}/>") } else { tag(name, items) }
}

pub fn xml(status: u16, root: &str) -> Response {
    Response::new(status, "text/xml", format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{root}"))
}

fn error(status: u16, code: &str) -> Response {
    let error = tag("Error", tag("Code", code) + &tag("Message", "the request can&apos;t be done"));
    xml(status, &tag("Response", tag("Errors", error) + &tag("RequestID", 1)))
}

fn invalid() -> Response {
    error(400, "InvalidParameterValue")
}

fn target(server: &Option<String>) -> String {
    server.as_ref().map(|id| tag("networkInterfaceId", id)).unwrap_or_default()
}

fn allocation(address: &Address) -> String {
    format!("eipalloc-{:08}", address.id)
}

fn interface(world: &World, id: &str) -> Result<String, Response> {
    world.server(id).ok_or_else(|| error(400, "InvalidNetworkInterfaceID.NotFound"))
}

fn private_ip(interface: &str, is_second: bool) -> String {
    format!(
        "10.9.{}.{}",
        interface.trim_start_matches("eni-").trim_start_matches('0'),
        1 + u8::from(is_second)
    )
}

fn elastic_ip_at(world: &World, interface: &str, is_second: bool) -> Option<Address> {
    world.find(|address| address.is_at(interface) && address.is_on_second == is_second)
}

fn private_ips(world: &World, interface: &str) -> String {
    let item = |is_second: bool| {
        let association = match elastic_ip_at(world, interface, is_second) {
            Some(address) => tag("publicIp", address.ip) + &tag("allocationId", allocation(&address)),
            None => tag("publicIp", "192.0.2.200") + &tag("ipOwnerId", "amazon"),
        };
        tag("privateIpAddress", private_ip(interface, is_second))
            + &tag("primary", !is_second)
            + &tag("association", association)
    };
    set("privateIpAddressesSet", [true, false].map(item))
}

fn is_first_table(id: &str) -> Result<bool, Response> {
    if ROUTE_TABLES.contains(&id) {
        Ok(id == ROUTE_TABLES[0])
    } else {
        Err(error(400, "InvalidRouteTableID.NotFound"))
    }
}

fn cidr_block(address: &Address) -> &'static str {
    if address.ip.is_ipv4() { "CidrBlock" } else { "Ipv6CidrBlock" }
}

fn describe(request: &Request, world: &World, what: &str) -> Result<String, Response> {
    Ok(match what {
        "Addresses" => {
            let address = world.address(&request.form("PublicIp.1"));
            let address = address.ok_or_else(|| error(400, "InvalidAddress.NotFound"))?;
            let item = tag("publicIp", address.ip) + &tag("allocationId", allocation(&address));
            set("addressesSet", [item + &target(&address.server)])
        }
        "NetworkInterfaces" => {
            let value = request.form("Filter.1.Value.1");
            let found = match (request.form("Filter.1.Name").as_str(), value.contains(':')) {
                ("", _) => Some(interface(world, &request.form("NetworkInterfaceId.1"))?),
                ("addresses.private-ip-address", false) | ("ipv6-addresses.ipv6-address", true) => {
                    world.address(&value).and_then(|address| address.server)
                }
                _ => return Err(invalid()),
            };
            let rest =
                tag("vpcId", VPC) + &tag("subnetId", "subnet-00000001") + &tag("sourceDestCheck", false);
            set(
                "networkInterfaceSet",
                found.map(|id| tag("networkInterfaceId", &id) + &rest + &private_ips(world, &id)),
            )
        }
        "RouteTables" => {
            let table = request.form("RouteTableId.1");
            let first = is_first_table(&table)?;
            let default = tag("destinationCidrBlock", "0.0.0.0/0") + &tag("gatewayId", "igw-00000001");
            let routes = world.addresses.iter().map(|address| {
                tag(&format!("destination{}", cidr_block(address)), IpNet::from(address.ip))
                    + &target(if first { &address.server } else { &address.second_route })
            });
            set(
                "routeTableSet",
                [tag("routeTableId", table) + &set("routeSet", [default].into_iter().chain(routes))],
            )
        }
        _ => return Err(error(400, "InvalidAction")),
    })
}

fn change(request: &Request, world: &mut World, action: &str) -> Result<(), Response> {
    let server = interface(world, &request.form("NetworkInterfaceId"))?;
    let named = |key: &str| world.address(&request.form(key)).ok_or_else(invalid);
    let (address, may_take_over) = match action {
        "AssociateAddress" => {
            let address = world.find(|address| allocation(address) == request.form("AllocationId"));
            let address = address.ok_or_else(|| error(400, "InvalidAllocationID.NotFound"))?;
            let is_second = match request.form("PrivateIpAddress") {
                own if own == private_ip(&server, true) => true,
                own if own.is_empty() || own == private_ip(&server, false) => false,
                _ => return Err(invalid()),
            };
            if let Some(other) = elastic_ip_at(world, &server, is_second).filter(|it| it.ip != address.ip) {
                world.route(other.ip, None);
            }
            world.entry(address.ip).is_on_second = is_second;
            (address, request.form("AllowReassociation") == "true")
        }
        "AssignPrivateIpAddresses" => {
            (named("PrivateIpAddress.1")?, request.form("AllowReassignment") == "true")
        }
        "AssignIpv6Addresses" => (named("Ipv6Addresses.1")?, false),
        "UnassignIpv6Addresses" => {
            let address = Some(named("Ipv6Addresses.1")?).filter(|address| address.is_at(&server));
            world.accept(address.ok_or_else(invalid)?.ip, None);
            return Ok(());
        }
        "ReplaceRoute" => {
            let destination = |it: &Address| request.form(&format!("Destination{}", cidr_block(it)));
            let address =
                world.find(|it| destination(it).parse() == Ok(IpNet::from(it.ip))).ok_or_else(invalid)?;
            if !is_first_table(&request.form("RouteTableId"))? {
                if !world.is_stuck() {
                    world.entry(address.ip).second_route = Some(server);
                }
                return Ok(());
            }
            (address, true)
        }
        _ => return Err(error(400, "InvalidAction")),
    };
    if address.server.is_some() && !may_take_over {
        return Err(invalid());
    }
    world.accept(address.ip, Some(&server));
    Ok(())
}

fn metadata(path: &[&str], caller: Option<&str>) -> Option<String> {
    Some(match path {
        ["mac"] => MAC.into(),
        ["network", "interfaces", "macs", MAC, "interface-id"] => caller?.into(),
        ["network", "interfaces", "macs", MAC, "vpc-id"] => VPC.into(),
        ["iam", "security-credentials"] => "sfha".into(),
        ["iam", "security-credentials", "sfha"] => json!({
            "Code": "Success", "AccessKeyId": ROLE_KEY, "SecretAccessKey": SECRET, "Token": SESSION_TOKEN,
            "Expiration": "2099-01-01T00:00:00Z",
        })
        .to_string(),
        _ => return None,
    })
}

/// With the keys of the file or those of the role.
pub fn is_signed(verifier: &Verifier, request: &Request) -> bool {
    matches!(
        (verifier.signer(request, request.header("host")), request.header("x-amz-security-token")),
        (Some(ACCESS_KEY), "") | (Some(ROLE_KEY), SESSION_TOKEN)
    )
}

impl Provider for Aws {
    fn options(&self, origin: &str) -> Vec<(&'static str, String)> {
        vec![("api_url", format!("{origin}/")), ("metadata_url", origin.into()), ("region", REGION.into())]
    }

    fn secret(&self) -> String {
        format!("[default]\naws_access_key_id = {ACCESS_KEY}\naws_secret_access_key = {SECRET}")
    }

    fn server_id(&self, index: usize) -> String {
        format!("eni-{:017}", 101 + index)
    }

    fn public(&self, request: &Request, caller: Option<&str>) -> Option<Response> {
        let has_lifetime = !request.header("x-aws-ec2-metadata-token-ttl-seconds").is_empty();
        let has_token = request.header("x-aws-ec2-metadata-token") == METADATA_TOKEN;
        Some(match &request.route()[..] {
            ["PUT", "latest", "api", "token"] if has_lifetime => Response::found(Some(METADATA_TOKEN)),
            ["GET", "latest", "meta-data", path @ ..] if has_token => Response::found(metadata(path, caller)),
            [_, "latest", ..] => Response::new(401, "text/plain", String::new()),
            _ => return None,
        })
    }

    fn is_authentic(&self, request: &Request) -> bool {
        is_signed(&VERIFIER, request)
    }

    fn is_change(&self, request: &Request) -> bool {
        !request.form("Action").starts_with("Describe")
    }

    fn is_dry_run(&self, request: &Request) -> bool {
        request.form("DryRun") == "true"
    }

    fn refuse(&self, refusal: Refusal) -> Response {
        match refusal {
            Refusal::Unauthorized => error(401, "AuthFailure"),
            Refusal::RateLimited => error(503, "RequestLimitExceeded"),
            Refusal::Locked => error(400, "IncorrectState"),
        }
    }

    fn answer(&self, request: &Request, world: &mut World) -> Result<Response, Response> {
        if request.target != "/" || request.form("Version") != "2016-11-15" {
            return Err(invalid());
        }
        let action = request.form("Action");
        let content = match action.strip_prefix("Describe") {
            Some(what) => describe(request, world, what)?,
            None if self.is_dry_run(request) => {
                let has_one = matches!(action.as_str(), "AssociateAddress" | "ReplaceRoute");
                return Err(if has_one {
                    error(412, "DryRunOperation")
                } else {
                    error(400, "UnknownParameter")
                });
            }
            None => change(request, world, &action).map(|()| tag("return", true))?,
        };
        let namespace = "http://ec2.amazonaws.com/doc/2016-11-15/";
        Ok(xml(200, &format!("<{action}Response xmlns=\"{namespace}\">{content}</{action}Response>")))
    }
}
