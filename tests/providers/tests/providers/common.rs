use std::net::{IpAddr, TcpListener};
use std::sync::Arc;

use sfha_carriers::{Carrier, Memory, Setup, open};
pub use sfha_proto::carrier::{CarrierError, CarrierErrorKind as Kind, Options, Progress, Routed, Via};
use sfha_providers::{NETWORK, ROUTE_TABLES, StandIn, record_of};

/// Every way to move an address: the carrier, then words for its variant.
pub const CASES: [&str; 26] = [
    "hetzner-cloud",
    "hetzner-cloud v6",
    "hetzner-cloud detach",
    "hetzner-cloud alias",
    "hetzner-robot",
    "hetzner-robot v6",
    "ovh",
    "ovh block",
    "ovh-cloud",
    "scaleway",
    "scaleway v6 detach",
    "scaleway metal",
    "scaleway metal v6",
    "aws",
    "aws role",
    "aws secondary",
    "aws secondary v6",
    "aws route",
    "aws route v6",
    "outscale",
    "digitalocean",
    "openstack",
    "cloudflare",
    "route53",
    "route53 role",
    "webhook",
];

/// The settings of a VIP.
#[derive(Clone)]
pub struct Vip {
    pub via: Via,
    pub address: IpAddr,
    pub rivals: Vec<IpAddr>,
    pub options: Options,
    pub secret: Option<String>,
    pub memory: Memory,
    pub may_change: Arc<dyn Fn() -> bool + Send + Sync>,
}

impl Vip {
    pub fn new(via: Via, secret: Option<String>) -> Self {
        let (address, options) = ([0; 4].into(), Options::new());
        Self {
            via,
            address,
            rivals: Vec::new(),
            options,
            secret,
            memory: Memory::default(),
            may_change: Arc::new(|| true),
        }
    }

    pub fn with(&self, key: &str, value: &str) -> Self {
        let mut vip = self.clone();
        vip.options.insert(key.into(), value.into());
        vip
    }

    pub fn with_secret(&self, secret: &str) -> Self {
        Self { secret: Some(secret.into()), ..self.clone() }
    }

    pub fn try_open(&self) -> Result<Box<dyn Carrier>, CarrierError> {
        let Self { via, address, rivals, options, secret, memory, may_change } = self.clone();
        let secret = secret.map(Into::into);
        open(Setup { via, name: "web".into(), address, rivals, options, secret, memory, may_change })
    }

    pub fn open(&self) -> Box<dyn Carrier> {
        self.try_open().unwrap()
    }

    pub async fn routed(&self) -> Result<Routed, Kind> {
        kind(self.open().routed().await)
    }

    /// Without what earlier calls have left in the memory.
    pub fn afresh(&self) -> Self {
        Self { memory: self.memory.afresh(), ..self.clone() }
    }

    pub async fn test(&self, server: &str) -> Result<Routed, Kind> {
        let driver = self.afresh().open();
        kind(driver.check_server(server).await)?;
        kind(driver.routed().await)
    }

    /// Assigns and polls a few times. Like the daemon, it opens a driver for each call.
    pub async fn move_to(&self, server: &str) -> Result<Progress, Kind> {
        let compares = matches!(self.via, Via::Openstack | Via::Cloudflare | Via::Route53);
        let seen = if compares { self.routed().await? } else { Routed::Nowhere };
        let mut progress = kind(self.open().assign(server, &seen).await)?;
        for _ in 0..4 {
            let Progress::Running(ticket) = progress else { break };
            progress = kind(self.open().poll(&ticket).await)?;
        }
        Ok(progress)
    }
}

pub fn kind<T>(result: Result<T, CarrierError>) -> Result<T, Kind> {
    result.map_err(|error| error.kind)
}

pub fn at(server: &str) -> Result<Routed, Kind> {
    Ok(Routed::To(server.into()))
}

pub fn listener() -> TcpListener {
    TcpListener::bind("127.0.0.1:0").unwrap()
}

/// A stand-in with two servers, and an address that is routed nowhere.
pub struct Account {
    pub case: &'static str,
    pub api: StandIn,
    pub vip: Vip,
    pub old: String,
    pub new: String,
}

impl Account {
    pub fn new(case: &'static str) -> Self {
        // Names the case in the output of a test that fails.
        println!("{case}");
        let mut words = case.split(' ');
        let via = words.next().unwrap().parse().unwrap();
        let api = StandIn::start(via, listener());
        let (address, options, secret) = ([10, 1, 0, 5].into(), api.options(), Some(api.secret()));
        let mut vip = Vip { address, options, ..Vip::new(via, secret) };
        for word in words {
            match word {
                "v6" => vip.address = "2001:db8:f::5".parse().unwrap(),
                "detach" => api.require_detach(),
                "role" => vip.secret = None,
                "alias" => vip = vip.with("network", &NETWORK.to_string()),
                "block" => vip = vip.with("block", "10.1.0.0/29"),
                "route" => vip = vip.with("kind", word).with("route_tables", &ROUTE_TABLES.join(", ")),
                _ => vip = vip.with("kind", word),
            }
        }
        if via.is_record() {
            vip = vip.with("record", &record_of(vip.address));
        }
        // The VIP is not on the first page of any list.
        (0..100).for_each(|host| api.add_address([10, 2, 0, host].into()));
        api.add_address(vip.address);
        Self { case, old: api.add_server(0), new: api.add_server(1), api, vip }
    }

    /// Whether a server can ask the metadata service for its id.
    pub fn has_metadata(&self) -> bool {
        self.vip.options.contains_key("metadata_url")
            && !self.case.contains("metal")
            && !self.vip.via.is_record()
    }

    /// With the address on the old server.
    pub fn held(case: &'static str) -> Self {
        let account = Self::new(case);
        account.api.route(account.vip.address, Some(&account.old));
        account
    }
}
