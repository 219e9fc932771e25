//! End-to-end tests: the package on complete Debian systems, used as an operator would. They need root, and the package
//! that `make lab-deb` builds.

#![allow(clippy::unwrap_used, reason = "a failure of a helper fails the test")]

#[path = "e2e/absence.rs"]
mod absence;
#[path = "e2e/absent_data.rs"]
mod absent_data;
#[path = "e2e/addresses.rs"]
mod addresses;
#[path = "e2e/alerts.rs"]
mod alerts;
#[path = "e2e/announce.rs"]
mod announce;
#[path = "e2e/applications.rs"]
mod applications;
#[path = "e2e/automation.rs"]
mod automation;
#[path = "e2e/bgp.rs"]
mod bgp;
#[path = "e2e/cable.rs"]
mod cable;
#[path = "e2e/carriers.rs"]
mod carriers;
#[path = "e2e/checks.rs"]
mod checks;
#[path = "e2e/common.rs"]
mod common;
#[path = "e2e/config.rs"]
mod config;
#[path = "e2e/conflict.rs"]
mod conflict;
#[path = "e2e/console.rs"]
mod console;
#[path = "e2e/containers.rs"]
mod containers;
#[path = "e2e/contract.rs"]
mod contract;
#[path = "e2e/crash_loop.rs"]
mod crash_loop;
#[path = "e2e/demanding.rs"]
mod demanding;
#[path = "e2e/dialogue.rs"]
mod dialogue;
#[path = "e2e/disaster.rs"]
mod disaster;
#[path = "e2e/documented.rs"]
mod documented;
#[path = "e2e/failover.rs"]
mod failover;
#[path = "e2e/far_copies.rs"]
mod far_copies;
#[path = "e2e/fencing.rs"]
mod fencing;
#[path = "e2e/firewall.rs"]
mod firewall;
#[path = "e2e/forged_probes.rs"]
mod forged_probes;
#[path = "e2e/forming.rs"]
mod forming;
#[path = "e2e/guard.rs"]
mod guard;
#[path = "e2e/habits.rs"]
mod habits;
#[path = "e2e/half_broken.rs"]
mod half_broken;
#[path = "e2e/home.rs"]
mod home;
#[path = "e2e/host.rs"]
mod host;
#[path = "e2e/host_names.rs"]
mod host_names;
#[path = "e2e/hostile.rs"]
mod hostile;
#[path = "e2e/impostor.rs"]
mod impostor;
#[path = "e2e/inspect.rs"]
mod inspect;
#[path = "e2e/internet.rs"]
mod internet;
#[path = "e2e/interrupted.rs"]
mod interrupted;
#[path = "e2e/lan.rs"]
mod lan;
#[path = "e2e/life.rs"]
mod life;
#[path = "e2e/lines.rs"]
mod lines;
#[path = "e2e/links.rs"]
mod links;
#[path = "e2e/many.rs"]
mod many;
#[path = "e2e/mesh_vip.rs"]
mod mesh_vip;
#[path = "e2e/nat.rs"]
mod nat;
#[path = "e2e/network.rs"]
mod network;
#[path = "e2e/observability.rs"]
mod observability;
#[path = "e2e/ocf.rs"]
mod ocf;
#[path = "e2e/odd_folders.rs"]
mod odd_folders;
#[path = "e2e/one_resource.rs"]
mod one_resource;
#[path = "e2e/postgresql.rs"]
mod postgresql;
#[path = "e2e/projects.rs"]
mod projects;
#[path = "e2e/qdevice.rs"]
mod qdevice;
#[path = "e2e/quick_start.rs"]
mod quick_start;
#[path = "e2e/readiness.rs"]
mod readiness;
#[path = "e2e/recipes.rs"]
mod recipes;
#[path = "e2e/recordings.rs"]
mod recordings;
#[path = "e2e/redis.rs"]
mod redis;
#[path = "e2e/redis_operations.rs"]
mod redis_operations;
#[path = "e2e/refusals.rs"]
mod refusals;
#[path = "e2e/removal.rs"]
mod removal;
#[path = "e2e/ring.rs"]
mod ring;
#[path = "e2e/roles.rs"]
mod roles;
#[path = "e2e/rotation.rs"]
mod rotation;
#[path = "e2e/routers.rs"]
mod routers;
#[path = "e2e/second_year.rs"]
mod second_year;
#[path = "e2e/secrets.rs"]
mod secrets;
#[path = "e2e/server.rs"]
mod server;
#[path = "e2e/services.rs"]
mod services;
#[path = "e2e/settings.rs"]
mod settings;
#[path = "e2e/simulated.rs"]
mod simulated;
#[path = "e2e/sites.rs"]
mod sites;
#[path = "e2e/slow.rs"]
mod slow;
#[path = "e2e/stops.rs"]
mod stops;
#[path = "e2e/stuck.rs"]
mod stuck;
#[path = "e2e/total_loss.rs"]
mod total_loss;
#[path = "e2e/underlay.rs"]
mod underlay;
#[path = "e2e/units.rs"]
mod units;
#[path = "e2e/upgrade.rs"]
mod upgrade;
#[path = "e2e/volumes.rs"]
mod volumes;
#[path = "e2e/with.rs"]
mod with;
