//! AWS EC2: an Elastic IP, a secondary address, or a route. A server's id is that of its network interface.

pub mod account;

use ipnet::IpNet;
use reqwest::Method;
use sfha_core::config::provider::PRIVATE_IPS;

use self::account::Account;
use crate::context::{Context, plain_id, setting, unexpected};
use crate::http::{FORM, Request, encode};
use crate::xml::Element;
use crate::{Answer, Carrier, Kind, Progress, Result, Routed};

const INTERFACE: &str = "NetworkInterfaceId";

/// With this parameter, a change only checks the right to make it.
const DRY_RUN: (&str, &str) = ("DryRun", "true");

type Parameters<'a> = [(&'a str, &'a str)];

enum Mode {
    Elastic,
    Secondary,
    Route(Vec<String>),
}

pub struct Aws {
    account: Account,
    url: String,
    address: String,
    mode: Mode,
}

fn mode(cx: &Context) -> Result<Mode> {
    match cx.optional("kind") {
        None | Some("elastic") => cx.require_ipv4().map(|()| Mode::Elastic),
        Some("secondary") => Ok(Mode::Secondary),
        Some("route") => {
            let tables = cx.required("route_tables")?.split(',').map(str::trim);
            let tables: Vec<String> = tables.filter(|table| !table.is_empty()).map(str::to_owned).collect();
            if tables.is_empty() { Err(setting("route_tables")) } else { Ok(Mode::Route(tables)) }
        }
        Some(_) => Err(setting("kind")),
    }
}

fn error_kind(code: &str) -> Option<Kind> {
    Some(match code.split('.').next()? {
        "RequestLimitExceeded" | "Throttling" => Kind::RateLimited,
        "AuthFailure" | "UnauthorizedOperation" | "RequestExpired" | "ExpiredToken" => Kind::Denied,
        "InvalidNetworkInterfaceID" | "InvalidNetworkInterfaceId" => Kind::NoSuchServer,
        "InvalidAllocationID" | "InvalidAddress" | "InvalidRoute" | "InvalidRouteTableID" => {
            Kind::NoSuchAddress
        }
        "IncorrectState" | "IncorrectInstanceState" => Kind::Locked,
        _ => return None,
    })
}

fn holder(element: &Element) -> Result<Routed> {
    match element.text("networkInterfaceId") {
        "" => Ok(Routed::Nowhere),
        interface => plain_id(interface).map(Routed::To),
    }
}

impl Aws {
    pub fn new(cx: Context) -> Result<Self> {
        let (region, url) = (cx.word("region")?, cx.base_url("api_url")? + "/");
        let (address, mode) = (cx.setup.address.to_string(), mode(&cx)?);
        Ok(Self { account: Account::new(cx, "ec2", region)?, url, address, mode })
    }

    async fn call(&self, action: &str, parameters: &Parameters<'_>) -> Result<Element> {
        let mut body = format!("Action={action}&Version=2016-11-15");
        body.extend(parameters.iter().map(|(key, value)| format!("&{key}={}", encode(value))));
        let is_dry_run = parameters.contains(&DRY_RUN);
        let request = Request::new(Method::POST, self.url.clone()).body(FORM, body);
        let reply =
            self.account.send(request.changes(!action.starts_with("Describe") && !is_dry_run)).await?;
        let root = Element::parse(&reply.text).unwrap_or_default();
        if reply.is_success() {
            return if root.name().starts_with(action) { Ok(root) } else { Err(unexpected()) };
        }
        let code = root.text("Errors/Error/Code");
        if is_dry_run && code == "DryRunOperation" {
            return Ok(root);
        }
        let kind = error_kind(code).unwrap_or(reply.kind(Kind::Unreachable));
        Err(self.account.cx.failure(&reply, kind, code, root.text("Errors/Error/Message")))
    }

    fn by_family(&self, v4: &'static str, v6: &'static str) -> &'static str {
        if self.account.cx.setup.address.is_ipv4() { v4 } else { v6 }
    }

    async fn interface(&self, server: &str) -> Result<Element> {
        let answer = self.call("DescribeNetworkInterfaces", &[("NetworkInterfaceId.1", server)]).await?;
        let found =
            answer.items("networkInterfaceSet")?.iter().find(|it| it.text("networkInterfaceId") == server);
        found.cloned().ok_or_else(|| self.account.cx.no_such_server(server))
    }

    async fn elastic_ip(&self) -> Result<Element> {
        let answer = self.call("DescribeAddresses", &[("PublicIp.1", &self.address)]).await?;
        answer.items("addressesSet")?.first().cloned().ok_or_else(|| self.account.cx.no_such_address())
    }

    /// The private address of an interface that the Elastic IP goes to.
    fn place<'a>(&self, interface: &'a Element) -> Result<&'a Element> {
        let wanted = self.account.cx.optional(PRIVATE_IPS);
        let is_it = |own: &&Element| match wanted {
            Some(list) => list.split(',').any(|address| address.trim() == own.text("privateIpAddress")),
            None => own.text("primary") == "true",
        };
        interface.items("privateIpAddressesSet")?.iter().find(is_it).ok_or_else(|| setting(PRIVATE_IPS))
    }

    /// AWS would replace an Elastic IP without a word, and nothing would bring one back that is no VIP.
    fn check_place(&self, interface: &Element) -> Result<()> {
        let (cx, place) = (&self.account.cx, self.place(interface)?);
        // An address that AWS has assigned by itself has no allocation.
        let is_elastic = !place.text("association/allocationId").is_empty();
        match place.text("association/publicIp").parse() {
            Ok(other) if is_elastic && other != cx.setup.address && !cx.setup.rivals.contains(&other) => {
                Err(cx.error(
                    Kind::Refused,
                    &format!("it would replace the Elastic IP {other}: set {PRIVATE_IPS}"),
                ))
            }
            _ => Ok(()),
        }
    }

    async fn assign_elastic(&self, server: &str, more: &Parameters<'_>) -> Result<()> {
        let (ip, interface) = (self.elastic_ip().await?, self.interface(server).await?);
        self.check_place(&interface)?;
        let parameters = [
            ("AllocationId", ip.text("allocationId")),
            (INTERFACE, server),
            ("PrivateIpAddress", self.place(&interface)?.text("privateIpAddress")),
            ("AllowReassociation", "true"),
        ];
        self.call("AssociateAddress", &[&parameters, more].concat()).await.map(drop)
    }

    async fn interfaces_with_vip(&self) -> Result<Vec<Element>> {
        let filter = self.by_family("addresses.private-ip-address", "ipv6-addresses.ipv6-address");
        let parameters = [("Filter.1.Name", filter), ("Filter.1.Value.1", &self.address)];
        Ok(self.call("DescribeNetworkInterfaces", &parameters).await?.items("networkInterfaceSet")?.to_vec())
    }

    async fn routed_secondary(&self) -> Result<Routed> {
        let mut found = self.interfaces_with_vip().await?;
        // Other VPCs of the account may use the same private address.
        if found.windows(2).any(|pair| pair[0].text("vpcId") != pair[1].text("vpcId")) {
            let own = self.account.own("vpc-id").await?;
            found.retain(|interface| interface.text("vpcId") == own);
        }
        match found.as_slice() {
            [] => Ok(Routed::Nowhere),
            [interface] => holder(interface),
            _ => Ok(Routed::Busy),
        }
    }

    async fn assign_secondary(&self, server: &str) -> Result<()> {
        let address = self.address.as_str();
        if self.account.cx.setup.address.is_ipv4() {
            let parameters =
                [(INTERFACE, server), ("PrivateIpAddress.1", address), ("AllowReassignment", "true")];
            return self.call("AssignPrivateIpAddresses", &parameters).await.map(drop);
        }
        // An IPv6 address cannot be taken over. It is only freed for a target that can have it.
        let target = self.interface(server).await?;
        let holders = self.interfaces_with_vip().await?;
        if let Some(old) = holders.iter().find(|old| old.text("subnetId") == target.text("subnetId")) {
            let old = old.text("networkInterfaceId");
            if old == server {
                return Ok(());
            }
            self.call("UnassignIpv6Addresses", &[(INTERFACE, old), ("Ipv6Addresses.1", address)]).await?;
        }
        self.call("AssignIpv6Addresses", &[(INTERFACE, server), ("Ipv6Addresses.1", address)]).await.map(drop)
    }

    async fn routed_in(&self, tables: &[String]) -> Result<Routed> {
        let key = self.by_family("destinationCidrBlock", "destinationIpv6CidrBlock");
        let destination = IpNet::from(self.account.cx.setup.address);
        let mut targets = Vec::new();
        for table in tables {
            let answer = self.call("DescribeRouteTables", &[("RouteTableId.1", table)]).await?;
            let routes = answer.items("routeTableSet/item/routeSet")?;
            let route = routes.iter().find(|route| route.text(key).parse() == Ok(destination));
            let missing = || {
                self.account.cx.error(Kind::NoSuchAddress, &format!("no route to {destination} in {table}"))
            };
            targets.push(holder(route.ok_or_else(missing)?)?);
        }
        targets.dedup();
        // Tables that disagree are not `Busy`: they stay so until the next move.
        Ok(if targets.len() == 1 { targets.remove(0) } else { Routed::Nowhere })
    }

    async fn replace_routes(&self, tables: &[String], server: &str, more: &Parameters<'_>) -> Result<()> {
        let key = self.by_family("DestinationCidrBlock", "DestinationIpv6CidrBlock");
        let destination = IpNet::from(self.account.cx.setup.address).to_string();
        for table in tables {
            let parameters = [("RouteTableId", table.as_str()), (key, &destination), (INTERFACE, server)];
            self.call("ReplaceRoute", &[&parameters, more].concat()).await?;
        }
        Ok(())
    }
}

impl Carrier for Aws {
    fn own_server(&self) -> Answer<'_, String> {
        Box::pin(self.account.own("interface-id"))
    }

    fn check_server<'a>(&'a self, server: &'a str) -> Answer<'a, ()> {
        Box::pin(async move {
            let tables = match &self.mode {
                Mode::Elastic => return self.assign_elastic(server, &[DRY_RUN]).await,
                // These actions have no dry run.
                Mode::Secondary => return self.interface(server).await.map(drop),
                Mode::Route(tables) => tables,
            };
            // AWS would accept the route and drop its traffic.
            if self.interface(server).await?.text("sourceDestCheck") == "true" {
                let why = format!("source/destination check is on for {server}");
                return Err(self.account.cx.error(Kind::Refused, &why));
            }
            self.replace_routes(tables, server, &[DRY_RUN]).await
        })
    }

    fn routed(&self) -> Answer<'_, Routed> {
        match &self.mode {
            Mode::Elastic => Box::pin(async { holder(&self.elastic_ip().await?) }),
            Mode::Secondary => Box::pin(self.routed_secondary()),
            Mode::Route(tables) => Box::pin(self.routed_in(tables)),
        }
    }

    fn assign<'a>(&'a self, server: &'a str, _seen: &'a Routed) -> Answer<'a, Progress> {
        Box::pin(async move {
            match &self.mode {
                Mode::Elastic => self.assign_elastic(server, &[]).await?,
                Mode::Secondary => self.assign_secondary(server).await?,
                Mode::Route(tables) => self.replace_routes(tables, server, &[]).await?,
            }
            Ok(Progress::Done)
        })
    }
}
