//! Follows a recipe of the French documentation: files and commands on every node, those of `sfha` on the first one,
//! unless a comment on the line names other nodes.

use std::thread;

use anyhow::{Context, Result, anyhow};

use crate::cluster::{Cluster, MAX_WAIT};
use crate::lab::Node;
use crate::pages::typed;

/// The page, from the root of the project.
pub const PAGE: &str = "docs/fr/recettes.md";

const CONFIG: &str = "/etc/sfha/config.yml";

/// Runs the recipe below that heading.
pub fn follow(cluster: &Cluster, page: &str, heading: &str) -> Result<()> {
    let (_, rest) = page.split_once(&format!("\n## {heading}\n")).with_context(|| format!("no {heading}"))?;
    let section = rest.split("\n## ").next().unwrap_or(rest);
    let (all, first) = (cluster.lab().nodes(), &cluster.lab().nodes()[..1]);
    for block in section.split("```").skip(1).step_by(2) {
        let (_, body) = block.split_once('\n').context("an empty block")?;
        // A comment in the first line names the file. In a script, that comment follows the `#!` line.
        let script = body.split_once('\n').filter(|_| body.starts_with("#!")).map(|(_, rest)| rest);
        match script.unwrap_or(body).strip_prefix("# ").and_then(|file| file.split_once('\n')) {
            Some((CONFIG, text)) => {
                // Hooks are not shared.
                let nodes = if text.starts_with("hooks:") { all } else { first };
                on_each(nodes, |node| {
                    node.write_file(CONFIG, &format!("{}\n{text}", node.read_file(CONFIG)?))
                })?;
            }
            Some((path, text)) if path.starts_with('/') => {
                anyhow::ensure!(!text.starts_with("#!"), "{path} would not run as a reader pastes it");
                on_each(all, |node| node.write_file(path, script.map_or(text, |_| body)))?;
            }
            _ => {
                for (number, line) in typed(block) {
                    let nodes = match block.lines().nth(number).and_then(|line| line.split_once(" # ")) {
                        Some((_, "sur chaque nœud")) => all,
                        Some((_, "sur un seul nœud" | "sur ce nœud" | "sur le primaire")) => first,
                        _ if line.starts_with("sfha ") => first,
                        _ => all,
                    };
                    on_each(nodes, |node| enter(node, &line))?;
                }
            }
        }
    }
    Ok(())
}

/// Works on these nodes at the same time.
pub fn on_each(nodes: &[Node], work: impl Fn(&Node) -> Result<()> + Sync) -> Result<()> {
    thread::scope(|scope| {
        let threads: Vec<_> = nodes.iter().map(|node| scope.spawn(|| work(node))).collect();
        threads.into_iter().try_for_each(|thread| thread.join().map_err(|_| anyhow!("a thread panicked"))?)
    })
}

/// Runs a line in a root shell, and confirms its prompts.
fn enter(node: &Node, line: &str) -> Result<()> {
    let output = node.exec_with_input(4 * MAX_WAIT, &["bash", "-ec", line], "y\n")?;
    output.ok().map(drop).with_context(|| format!("{}: {line}", node.name()))
}
