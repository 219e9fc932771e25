//! The command line. Its structure is derived from [`Task`], its texts come from the catalogues.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::builder::styling::AnsiColor;
use clap::builder::{StyledStr, Styles};
use clap::error::ErrorKind;
use clap::{Arg, ArgAction, Args, Command, CommandFactory as _, FromArgMatches as _, Parser};

use crate::console::Look;
use crate::demo::Size;
use crate::text::i18n::loader;
use crate::text::problem::Problem;
use crate::text::t;

pub mod commands;
pub mod completion;
mod help;
mod set_args;
pub mod spelling;
mod table;
mod tasks;
#[cfg(test)]
mod tests;
mod usage;

pub use set_args::*;
pub use tasks::*;

#[derive(Parser)]
#[command(name = "sfha", version, after_help = t!("after-help"), styles = styles(), max_term_width = 100)]
#[command(disable_help_flag = true, disable_version_flag = true)]
struct Cli {
    #[command(flatten)]
    global: Global,
    #[arg(id = "version", short = 'V', long = "version", action = ArgAction::Version, help = t!("arg-version"))]
    _version: Option<bool>,
    #[command(subcommand)]
    task: Option<Task>,
}

/// Options of every command.
#[derive(Args)]
pub struct Global {
    #[arg(short, long, global = true, help = t!("arg-json"))]
    pub json: bool,
    /// Read by [`crate::text::i18n::choose`], before clap runs.
    #[arg(id = "lang", long = "lang", global = true, value_name = "fr|en", value_parser = ["fr", "en"],
          help = t!("arg-lang"))]
    _lang: Option<String>,
    #[arg(long, global = true, value_name = t!("value-path"), default_value = sfha_proto::SOCKET_PATH,
          help = t!("arg-socket", path = sfha_proto::SOCKET_PATH))]
    pub socket: PathBuf,
    #[arg(short, long, global = true, help = t!("arg-yes"))]
    pub yes: bool,
    #[arg(short, long, global = true, help = t!("arg-verbose"))]
    pub verbose: bool,
    #[arg(id = "help", short = 'h', long = "help", global = true, action = ArgAction::Help, help = t!("arg-help"))]
    _help: Option<bool>,
    #[command(flatten)]
    pub dashboard: DashboardArgs,
}

/// Options of the dashboard, accepted before and after `dashboard`.
#[derive(Args)]
pub struct DashboardArgs {
    #[arg(long, value_name = "large", num_args = 0..=1, require_equals = true, default_missing_value = "small",
          help = t!("arg-demo"))]
    pub demo: Option<Size>,
    #[arg(long, value_name = t!("value-theme"), value_parser = Look::NAMES,
          help = t!("arg-theme", names = Look::NAMES.join(", ")))]
    pub theme: Option<String>,
}

/// A command line that was read.
#[expect(clippy::large_enum_variant, reason = "there is only one")]
pub enum Parsed {
    /// Carry out the task; without one, show the dashboard or the status.
    Run(Global, Option<Task>),
    /// Print the help or the version.
    Print(String),
    /// Report wrong usage.
    Wrong(Problem),
}

/// Reads the command line.
pub fn parse(args: &[OsString], colour: bool) -> Parsed {
    let matches = command().try_get_matches_from(args).or_else(|error| {
        let is_other_word = matches!(error.kind(), ErrorKind::InvalidSubcommand | ErrorKind::UnknownArgument);
        match spelling::corrected(args).filter(|_| is_other_word) {
            Some(own) => command().try_get_matches_from(own),
            None => Err(error),
        }
    });
    match matches.and_then(|matches| Cli::from_arg_matches(&matches)) {
        Ok(Cli { task: Some(Task::Help { command }), .. }) => help(command, colour),
        Ok(Cli { mut global, task, .. }) => {
            if let Some(Task::Dashboard(DashboardArgs { demo, theme })) = &task {
                global.dashboard.demo = demo.or(global.dashboard.demo);
                global.dashboard.theme = theme.clone().or(global.dashboard.theme);
            }
            Parsed::Run(global, task)
        }
        Err(error) => refused(&error, colour),
    }
}

fn help(path: Vec<String>, colour: bool) -> Parsed {
    let args = ["sfha".to_owned()].into_iter().chain(path).chain(["--help".to_owned()]);
    match command().try_get_matches_from(args) {
        Err(error) => refused(&error, colour),
        Ok(_) => print(&command().render_help(), colour),
    }
}

fn refused(error: &clap::Error, colour: bool) -> Parsed {
    match error.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayVersion => print(&error.render(), colour),
        _ => Parsed::Wrong(usage::problem(error)),
    }
}

fn print(text: &StyledStr, colour: bool) -> Parsed {
    Parsed::Print(if colour { text.ansi().to_string() } else { text.to_string() })
}

/// The whole command line, in the language of this thread.
pub fn command() -> Command {
    let common = |arg: Arg| arg.help_heading(t!("heading-global")).display_order(100);
    let root = help::grouped(localise(Cli::command(), "sfha"));
    root.about(t!("about")).mut_arg("demo", common).mut_arg("theme", common).mut_arg("version", common)
}

/// Sets the texts that clap would write in English, and those of the commands: that of `sfha vip add` is
/// `cmd-vip-add`. Possible values and defaults are in the help texts.
fn localise(command: Command, name: &str) -> Command {
    let template = format!(
        "{{before-help}}{{about-with-newline}}\n{} {{usage}}\n\n{{all-args}}{{after-help}}",
        t!("heading-usage")
    );
    let mut position = 0;
    help::with_examples(command, name)
        .help_template(template)
        .subcommand_value_name(t!("value-command"))
        .subcommand_help_heading(t!("heading-commands"))
        .disable_help_subcommand(true)
        .arg_required_else_help(false)
        .mut_args(|arg| {
            position += 1;
            let arg = match (arg.is_positional(), arg.is_global_set()) {
                (true, _) => arg.help_heading(t!("heading-arguments")).display_order(position),
                (_, true) => arg.help_heading(t!("heading-global")).display_order(100),
                _ => arg.help_heading(t!("heading-options")),
            };
            let values = arg.get_action().takes_values();
            arg.hide_possible_values(values).hide_default_value(values)
        })
        .mut_subcommands(|inner| {
            let name = format!("{name} {}", inner.get_name());
            localise(inner, &name).about(loader().get(&name.replacen("sfha", "cmd", 1).replace(' ', "-")))
        })
}

fn styles() -> Styles {
    Styles::styled()
        .header(AnsiColor::Cyan.on_default().bold())
        .usage(AnsiColor::Cyan.on_default().bold())
        .literal(AnsiColor::Green.on_default())
        .placeholder(AnsiColor::Yellow.on_default())
}
