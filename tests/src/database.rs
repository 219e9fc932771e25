//! PostgreSQL in the lab, and its clients.

mod clients;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result};
use sfha_proto::replication::CopyState;
use sfha_proto::status::{ServiceState, ServiceStatus};

use crate::cluster::{Cluster, MAX_WAIT, VIP};
use crate::lab::{Node, wait_for};

pub use clients::{Batch, Primaries, Writer};

/// The unit of Debian 12's default cluster.
pub const UNIT: &str = "postgresql@15-main.service";

/// Its data directory.
pub const DATA: &str = "/var/lib/postgresql/15/main";

/// For a node's shell: the version of its PostgreSQL.
const VERSION: &str = "$(ls /usr/lib/postgresql | head -n 1)";

/// The table of a [`Writer`].
pub const TABLE: &str = "create table writes (id bigint)";

/// A program of PostgreSQL, without Debian's wrapper.
pub fn program(name: &str) -> PathBuf {
    ["/usr/lib/postgresql/15/bin", name].iter().collect()
}

/// Gives a node a new, running cluster, as the package's installation does. `options` are those of initdb.
pub fn install(node: &Node, options: &str) -> Result<()> {
    let script = format!(
        "rm -rf /etc/postgresql/*/main /var/lib/postgresql/*/main; install -d -o postgres -g postgres /run/postgresql /var/lib/postgresql
         pg_createcluster {VERSION} main -- --no-sync {options}; systemctl start postgresql@{VERSION}-main"
    );
    node.sh(&script)?;
    node.sync_disk()
}

/// Lets the lab's client write to the server of this node.
pub fn admit_client(node: &Node) -> Result<()> {
    node.sh("echo 'host all postgres 10.77.0.250/32 trust' | tee -a /etc/postgresql/*/main/pg_hba.conf")?;
    node.sync_disk()?;
    sql(node, TABLE).map(drop)
}

/// Runs statements on the server of a node.
pub fn sql(node: &Node, statements: &str) -> Result<String> {
    node.exec_ok(&["runuser", "-u", "postgres", "--", "psql", "-XqAtp5432", "-c", statements])
        .map(|rows| rows.trim_end().to_owned())
}

/// Makes the server of the first node the service `db`, with the VIP `sql`.
pub fn replicate(cluster: &Cluster, options: &str) -> Result<()> {
    cluster.vip_add(0, "sql", VIP)?;
    let add = format!("sfha service add db postgresql:{VERSION}/main --with sql --yes {options}");
    cluster.node(0).exec_within(10 * MAX_WAIT, &["sh", "-c", &add])?.ok().map(drop)
}

/// How much longer a full copy may take if `SFHA_DATABASE_MB` asks for a large database.
pub fn copy_time() -> Duration {
    let megabytes = std::env::var("SFHA_DATABASE_MB").ok().and_then(|it| it.parse::<u32>().ok());
    MAX_WAIT * (megabytes.unwrap_or(0) >> 10)
}

/// Waits until a node shows that of the cluster's only service.
pub fn wait_service(
    cluster: &Cluster,
    node: usize,
    what: &str,
    is_so: impl Fn(&ServiceStatus) -> bool,
) -> Result<ServiceStatus> {
    let look = || cluster.look(node)?.services.pop();
    wait_for(what, 2 * MAX_WAIT + copy_time(), || look().filter(&is_so))
        .with_context(|| format!("{:#?}", look()))
}

/// Waits until exactly these nodes are in sync, and returns the primary.
pub fn wait_in_sync(cluster: &Cluster, nodes: &[usize]) -> Result<usize> {
    let names: Vec<String> = nodes.iter().map(|node| cluster.node(*node).name()).collect();
    let is_so = |service: &ServiceStatus| {
        let mut copies = service.copies.iter().filter(|copy| names.contains(&copy.node));
        let all_work = copies.all(|copy| matches!(copy.state, CopyState::Primary | CopyState::Following));
        service.state == ServiceState::Active && service.in_sync.as_ref() == Some(&names) && all_work
    };
    let mut holder = None;
    for node in nodes {
        holder = wait_service(cluster, *node, &format!("{names:?} in sync"), is_so)?.holder;
    }
    Ok(cluster.lab().find_node(&holder.unwrap_or_default())?.index())
}

/// The configuration of Patroni with its built-in Raft, as in its documentation. `settings` are those of the cluster.
pub fn patroni(node: &Node, nodes: &[Node], settings: &str) -> String {
    let (name, ip) = (node.name(), node.ip());
    let others: Vec<String> =
        nodes.iter().filter(|other| other.ip() != ip).map(|other| format!("'{}:2222'", other.ip())).collect();
    format!(
        "scope: lab\nname: {name}\n\
         raft: {{data_dir: /var/lib/postgresql/raft, self_addr: '{ip}:2222', partner_addrs: [{}]}}\n\
         restapi: {{listen: '0.0.0.0:8008', connect_address: '{ip}:8008'}}\n\
         bootstrap:\n  dcs: {{{settings}}}\n  initdb: [{{encoding: UTF8}}, no-sync]\n  \
         pg_hba: [host all all 0.0.0.0/0 trust, host replication all 0.0.0.0/0 trust]\n\
         postgresql:\n  listen: '0.0.0.0:5432'\n  connect_address: '{ip}:5432'\n  \
         data_dir: /var/lib/postgresql/lab\n  bin_dir: {}\n  \
         authentication: {{superuser: {{username: postgres, password: x}}, replication: {{username: copy, password: x}}}}\n",
        others.join(", "),
        program("").display()
    )
}
