//! `sfha completions`, and the answers to the scripts that it prints.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap_complete::Shell;
use serde::de::DeserializeOwned;
use serde_json::json;
use sfha_proto::mesh::{MeshStatus, TokenListed};
use sfha_proto::message::method;
use sfha_proto::status::ClusterStatus;

use crate::cli::completion::{self, Candidates, Names};
use crate::client::Connection;
use crate::text::paint;

/// A shell does not react while it waits.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// The answer that asks the shell for names of files.
const FILES: &str = ":files";

/// Prints the completion script of a shell. Those of other shells than bash, zsh and fish know no names.
pub fn script(shell: Shell) {
    let mut other = Vec::new();
    paint::out(match shell {
        Shell::Bash => include_str!("../../../../assets/completion/sfha.bash"),
        Shell::Zsh => include_str!("../../../../assets/completion/sfha.zsh"),
        Shell::Fish => include_str!("../../../../assets/completion/sfha.fish"),
        _ => {
            clap_complete::generate(shell, &mut crate::cli::command(), "sfha", &mut other);
            std::str::from_utf8(&other).unwrap_or_default()
        }
    });
}

/// Prints what the last word may become, one a line, with a description after a tab.
pub fn answer(line: &[&str]) {
    let (typed, mut words) =
        line.split_last().map_or(("", Vec::new()), |(last, words)| (*last, words.to_vec()));
    // In `--prefer=node1,no`, only `no` is completed. bash has split the word at `=` already.
    let (option, value) = typed.split_once('=').filter(|_| typed.starts_with("--")).unzip();
    words.extend(option);
    let typed = if typed == "=" { "" } else { typed };
    let begun = value.unwrap_or(typed).rsplit(',').next().unwrap_or_default();
    let kept = &typed[..typed.len() - begun.len()];
    let socket = words.iter().skip_while(|word| **word != "--socket").skip(1).find(|word| **word != "=");
    let socket = PathBuf::from(socket.unwrap_or(&sfha_proto::SOCKET_PATH));
    let found = match completion::candidates(&words, begun.starts_with('-')) {
        Candidates::Files => return paint::out(&format!("{FILES}\n")),
        Candidates::Words(found) => found,
        Candidates::Names(kind) => names(&socket, kind).into_iter().map(|it| (it, String::new())).collect(),
    };
    for (word, about) in found.iter().filter(|(word, _)| word.starts_with(begun)) {
        paint::out(&format!("{kept}{word}\t{about}\n"));
    }
}

fn names(socket: &Path, kind: Names) -> Vec<String> {
    let status = || ask::<ClusterStatus>(socket, method::STATUS).into_iter();
    let vips = |status: &ClusterStatus| status.vips.iter().map(|it| it.name.clone()).collect::<Vec<_>>();
    let services = |status: ClusterStatus| status.services.into_iter().map(|it| it.name);
    match kind {
        Names::Nodes => status().flat_map(|status| status.nodes).map(|node| node.name).collect(),
        Names::Vips => status().flat_map(|status| vips(&status)).collect(),
        Names::Services => status().flat_map(services).collect(),
        Names::Resources => {
            status().flat_map(|status| vips(&status).into_iter().chain(services(status))).collect()
        }
        Names::Peers => {
            let peers =
                ask::<MeshStatus>(socket, method::MESH_STATUS).into_iter().flat_map(|mesh| mesh.peers);
            peers.filter(|peer| !peer.member).map(|peer| peer.name).collect()
        }
        Names::Tokens => {
            let tokens = ask::<Vec<TokenListed>>(socket, method::MESH_TOKENS).into_iter().flatten();
            tokens.map(|token| token.id).collect()
        }
    }
}

/// `None` if the daemon does not answer: an error would end up in the middle of the command line.
fn ask<T: DeserializeOwned>(socket: &Path, method: &str) -> Option<T> {
    let asking =
        async { Connection::open(socket).await?.call(method, &json!({}), ANSWER_TIMEOUT, drop).await };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
    runtime.block_on(async { tokio::time::timeout(ANSWER_TIMEOUT, asking).await }).ok()?.ok()
}
