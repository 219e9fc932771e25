//! The arguments that change settings. `sfha service add` and `sfha service set` share theirs.

use std::time::Duration;

use clap::builder::{BoolishValueParser, NonEmptyStringValueParser};
use clap::{ArgAction, Args};
use sfha_proto::settings::ServiceSettings;

use crate::model::values;
use crate::text::t;

#[derive(Debug, PartialEq, Eq, Args)]
pub struct SetArgs {
    #[arg(long, conflicts_with = "check", help = t!("arg-no-check"))]
    pub no_check: bool,
    #[arg(long, help = t!("arg-reload-dry-run"))]
    pub dry_run: bool,
}

#[derive(Debug, PartialEq, Eq, Args)]
pub struct VipSetArgs {
    #[arg(value_name = t!("value-name"), help = t!("arg-vip"))]
    pub name: String,
    #[arg(long, value_name = "IP[/CIDR]", help = t!("arg-set-address"))]
    pub address: Option<String>,
    #[arg(long, help = t!("arg-set-interface"))]
    pub interface: Option<String>,
    #[command(flatten)]
    pub options: ResourceOptions,
    #[command(flatten)]
    pub common: SetArgs,
}

#[derive(Debug, PartialEq, Eq, Args)]
pub struct ServiceSetArgs {
    #[arg(value_name = t!("value-name"), help = t!("arg-service"))]
    pub name: String,
    #[command(flatten)]
    pub options: ServiceOptions,
    #[arg(long, value_name = t!("value-folders"), num_args = 0..=1, value_delimiter = ',',
          help = t!("arg-set-replicate"))]
    pub replicate: Option<Vec<String>>,
    #[arg(long, value_name = t!("value-size"), value_parser = values::size, help = t!("arg-size"))]
    pub size: Option<u64>,
    #[arg(long, value_name = t!("value-duration"), value_parser = values::duration,
          help = t!("arg-set-max-lag"))]
    pub max_lag: Option<Duration>,
    #[command(flatten)]
    pub common: SetArgs,
}

#[derive(Debug, PartialEq, Eq, Args)]
pub struct ResourceOptions {
    // An empty value is refused: an unset variable in a script must not remove the check.
    #[arg(long, value_name = t!("value-target"), value_parser = NonEmptyStringValueParser::new(),
          help = t!("arg-check"))]
    pub check: Option<String>,
    #[arg(long, value_name = t!("value-nodes"), value_delimiter = ',', action = ArgAction::Set,
          help = t!("arg-service-prefer"))]
    pub prefer: Option<Vec<String>>,
    #[arg(long, value_name = t!("value-nodes"), value_delimiter = ',', action = ArgAction::Set,
          help = t!("arg-only"))]
    pub only: Option<Vec<String>>,
}

#[derive(Debug, PartialEq, Eq, Args)]
pub struct ServiceOptions {
    #[command(flatten)]
    pub resource: ResourceOptions,
    #[arg(long, value_name = t!("value-names"), value_delimiter = ',', action = ArgAction::Set,
          help = t!("arg-service-with"))]
    pub with: Option<Vec<String>>,
    #[arg(long, value_name = "yes|no", num_args = 0..=1, require_equals = true, default_missing_value = "yes",
          value_parser = BoolishValueParser::new(), help = t!("arg-service-critical"))]
    pub critical: Option<bool>,
    #[arg(long, value_name = "N", help = t!("arg-service-restarts"))]
    pub restarts: Option<u32>,
    #[arg(long, value_name = t!("value-duration"), value_parser = values::timeout,
          help = t!("arg-service-start-timeout"))]
    pub start_timeout: Option<Duration>,
    #[arg(long, value_name = t!("value-duration"), value_parser = values::timeout,
          help = t!("arg-service-stop-timeout"))]
    pub stop_timeout: Option<Duration>,
    #[arg(long, value_name = t!("value-duration"), value_parser = values::timeout,
          help = t!("arg-service-cut-off-timeout"))]
    pub cut_off_timeout: Option<Duration>,
    #[arg(long, value_name = t!("value-unit"), help = t!("arg-service-standby-unit"))]
    pub standby_unit: Option<String>,
    #[arg(long = "async", value_name = t!("value-nodes"), value_delimiter = ',', action = ArgAction::Set,
          help = t!("arg-service-async"))]
    pub async_nodes: Option<Vec<String>>,
    #[arg(long, value_name = "yes|no", num_args = 0..=1, require_equals = true, default_missing_value = "yes",
          value_parser = BoolishValueParser::new(), help = t!("arg-service-local-data"))]
    pub local_data: Option<bool>,
    #[arg(long, value_name = t!("value-folders"), value_delimiter = ',', help = t!("arg-exclude"))]
    pub exclude: Option<Vec<String>>,
    #[arg(long = "parameter", value_name = format!("{}=…", t!("value-name")), value_parser = values::pair,
          help = t!("arg-service-parameter"))]
    pub parameters: Vec<(String, String)>,
}

impl From<ServiceOptions> for ServiceSettings {
    fn from(options: ServiceOptions) -> Self {
        Self {
            check: options.resource.check,
            prefer: options.resource.prefer,
            only: options.resource.only,
            with: options.with,
            critical: options.critical,
            restarts: options.restarts,
            start_timeout_ms: options.start_timeout.map(millis),
            stop_timeout_ms: options.stop_timeout.map(millis),
            cut_off_timeout_ms: options.cut_off_timeout.map(millis),
            standby_unit: options.standby_unit,
            async_nodes: options.async_nodes,
            local_data: options.local_data,
            exclude: options.exclude,
            parameters: options.parameters.into_iter().collect(),
            ..Self::default()
        }
    }
}

pub fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
