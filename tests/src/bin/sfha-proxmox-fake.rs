//! `sfha-proxmox-fake`: the Proxmox VE stand-in by hand. Prints where it is, its fingerprint and its token; a program
//! per guest can carry out the power changes.

use std::io::Write as _;
use std::net::SocketAddr;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use clap::Parser;
use sfha_providers::proxmox::{Condition, Fake, Kind, PASSWORD, TOKEN_ID, TOKEN_SECRET, USER};

/// A stand-in for Proxmox VE's API, for tests of fencing
#[derive(Debug, Parser)]
#[command(version)]
struct Arguments {
    /// Where to listen
    #[arg(long, default_value = "127.0.0.1:8006")]
    listen: SocketAddr,
    /// Guests, `qemu/101@pve1` or `lxc/102@pve2`
    #[arg(required = true)]
    guests: Vec<String>,
    /// Run with `on` or `off` and the number of the guest when its power is switched
    #[arg(long)]
    power: Option<String>,
    /// Another host's API, `pve2=127.0.0.1:8007`
    #[arg(long, value_name = "HOST=ADDRESS")]
    api: Vec<String>,
    /// A host that is down
    #[arg(long, value_name = "HOST")]
    dead: Vec<String>,
    /// A host that accepts connections and never answers
    #[arg(long, value_name = "HOST")]
    hangs: Vec<String>,
    /// A guest that is locked, `101=backup`
    #[arg(long, value_name = "VMID=OPERATION")]
    lock: Vec<String>,
    /// A guest that the HA manager manages, and the seconds that it takes: `101=15`
    #[arg(long, value_name = "VMID=SECONDS")]
    ha: Vec<String>,
    /// File for the authority's certificate, PEM
    #[arg(long)]
    authority: Option<std::path::PathBuf>,
}

fn parse(text: &str) -> Result<(Kind, u32, String)> {
    let (guest, host) = text.split_once('@').context("a guest is TYPE/VMID@HOST")?;
    let (kind, vmid) = guest.split_once('/').context("a guest is TYPE/VMID@HOST")?;
    let kind = match kind {
        "qemu" => Kind::Qemu,
        "lxc" => Kind::Lxc,
        _ => bail!("{kind} is neither qemu nor lxc"),
    };
    Ok((kind, vmid.parse().context("VMID is a number")?, host.to_owned()))
}

fn pair(text: &str) -> Result<(&str, &str)> {
    text.split_once('=').with_context(|| format!("{text} is not NAME=VALUE"))
}

/// Sets what is wrong with hosts and guests.
fn trouble(fake: &Fake, arguments: &Arguments) -> Result<()> {
    for host in &arguments.dead {
        fake.set_host(host, Condition::Dead);
    }
    for host in &arguments.hangs {
        fake.set_host(host, Condition::Hangs);
    }
    for (vmid, by) in arguments.lock.iter().map(|text| pair(text)).collect::<Result<Vec<_>>>()? {
        fake.lock(vmid.parse().context("VMID is a number")?, Some(by));
    }
    for (vmid, seconds) in arguments.ha.iter().map(|text| pair(text)).collect::<Result<Vec<_>>>()? {
        let delay = Duration::from_secs(seconds.parse().context("SECONDS is a number")?);
        fake.manage(vmid.parse().context("VMID is a number")?, delay);
    }
    Ok(())
}

fn main() -> Result<()> {
    let arguments = Arguments::parse();
    let guests = arguments.guests.iter().map(|text| parse(text)).collect::<Result<Vec<_>>>()?;
    let mut hosts: Vec<&str> = guests.iter().map(|(_, _, host)| host.as_str()).collect();
    hosts.sort_unstable();
    hosts.dedup();
    let mut fake = Fake::start_on(arguments.listen, &hosts)?;
    for (kind, vmid, host) in &guests {
        fake.add_guest(*kind, *vmid, host);
        if let Some(program) = arguments.power.clone() {
            let vmid = *vmid;
            fake.on_power(vmid, move |on| {
                let word = if on { "on" } else { "off" };
                let status = Command::new(&program).args([word, &vmid.to_string()]).status();
                match status {
                    Ok(status) if status.success() => Ok(()),
                    Ok(status) => Err(format!("{program}: {status}")),
                    Err(error) => Err(format!("{program}: {error}")),
                }
            });
        }
    }
    trouble(&fake, &arguments)?;
    if let Some(path) = &arguments.authority {
        std::fs::write(path, fake.authority())?;
    }
    let mut out = std::io::stdout();
    writeln!(out, "url {}", fake.url())?;
    writeln!(out, "fingerprint {}", fake.fingerprint())?;
    writeln!(out, "token {TOKEN_ID} {TOKEN_SECRET}")?;
    writeln!(out, "user {USER} {PASSWORD}")?;
    for text in &arguments.api {
        let (host, address) = pair(text)?;
        let (url, fingerprint) = fake.answer_at(address.parse().context("ADDRESS is IP:PORT")?, host)?;
        writeln!(out, "{host} {url} {fingerprint}")?;
    }
    out.flush()?;
    loop {
        std::thread::park();
    }
}
