//! The rules about VIPs, services, their copies and health checks.

use super::{Fault, Findings, Severity, Subject};
use crate::prospect;
use crate::replication::CopyWarningCode;
use crate::status::{
    ClusterStatus, HealthStatus, ResourceProblem, ServiceState, ServiceStatus, VipState, VipStatus,
};

pub(super) fn find<'a>(status: &'a ClusterStatus, found: &mut Findings<'a>) {
    for vip in &status.vips {
        let subject = &Subject::Vip(vip.name.clone());
        if status.is_cut_off() && vip.state == VipState::Stopped {
            found.info(subject, Fault::Unseen);
        } else {
            provider(vip, subject, found);
            vip_state(status, vip, subject, found);
        }
    }
    for service in &status.services {
        let subject = &Subject::Service(service.name.clone());
        if status.is_cut_off() && service.state == ServiceState::Stopped {
            found.info(subject, Fault::Unseen);
        } else {
            service_state(status, service, subject, found);
            other_nodes(service, subject, found);
        }
    }
    for check in &status.health {
        health(status, check, found);
    }
}

fn error_if(is_outage: bool) -> Severity {
    if is_outage { Severity::Error } else { Severity::Warning }
}

fn provider<'a>(vip: &'a VipStatus, subject: &Subject, found: &mut Findings<'a>) {
    if let Some(prospect) = prospect::route(vip) {
        found.add(subject, Fault::NotRouted(vip), error_if(prospect.is_urgent()), prospect.is_urgent());
    }
    if vip.provider_errors().next().is_some() {
        found.warning(subject, Fault::ProviderFails(vip));
    }
}

fn vip_state<'a>(status: &ClusterStatus, vip: &'a VipStatus, subject: &Subject, found: &mut Findings<'a>) {
    let has_problem = vip.problem.is_some() || !vip.apart_from.is_empty();
    if let Some(other) = &vip.conflict_with {
        found.error(subject, Fault::VipConflict(vip, other));
        if status.nodes.len() == 1 && vip.holder.is_none() {
            found.error(subject, Fault::AloneInConflict);
        }
    } else if has_problem || vip.state != VipState::Active {
        let is_out = matches!(vip.state, VipState::Stopped | VipState::Failed | VipState::Conflict);
        let prospect = prospect::vip(vip, status);
        found.add(
            subject,
            Fault::VipDown(vip, prospect),
            error_if(has_problem || is_out),
            prospect.is_urgent(),
        );
    } else if let Some(lack) = vip.holder_lack() {
        found.error(subject, Fault::VipDegraded(vip, lack));
    }
}

fn service_state<'a>(
    status: &ClusterStatus,
    service: &'a ServiceStatus,
    subject: &Subject,
    found: &mut Findings<'a>,
) {
    let mut restores = status.operations.iter().filter(|it| it.snapshot.is_some() && !it.has_ended());
    let fails_check = service.healthy == Some(false);
    match service.state {
        // The operation is a finding of its own.
        _ if service.stopped && restores.any(|it| it.name == service.name) => {}
        ServiceState::Stopped if service.stopped => found.warning(subject, Fault::ServiceStopped(service)),
        ServiceState::Active if service.problem == Some(ResourceProblem::WritesWait) => {
            found.error(subject, Fault::WritesWait(service));
        }
        ServiceState::Active if !service.container_problems.is_empty() => {
            found.add(subject, Fault::ContainersDown(service), Severity::Warning, fails_check);
        }
        ServiceState::Active if has_problem(service) => {
            found.add(subject, Fault::ServiceProblem(service), Severity::Warning, fails_check);
        }
        ServiceState::Active => {}
        _ => {
            let is_out = matches!(service.state, ServiceState::Stopped | ServiceState::Failed);
            let prospect = prospect::service(service, status);
            found.add(subject, Fault::ServiceDown(service, prospect), error_if(is_out), prospect.is_urgent());
        }
    }
}

fn has_problem(service: &ServiceStatus) -> bool {
    service.problem.is_some()
        || service.exit_reason().is_some()
        || !service.apart_from.is_empty()
        || !service.elsewhere.is_empty()
}

/// Finds what is wrong with a service on any node: the remains of a stop, its standby unit and its copies.
fn other_nodes<'a>(service: &'a ServiceStatus, subject: &Subject, found: &mut Findings<'a>) {
    if !service.remains.is_empty() {
        found.error(subject, Fault::StopFailed(service));
    }
    for (node, problem) in service.standby_unit_problems() {
        found.warning(subject, Fault::StandbyUnitFailed(service, node, problem));
    }
    for copy in &service.copies {
        if let Some(prospect) = prospect::copy(service, copy) {
            found.add(subject, Fault::CopyUnfit(service, copy), Severity::Warning, prospect.is_urgent());
        }
        // Slots are there on purpose, and nothing can be done about them.
        for warning in copy.warnings.iter().filter(|it| it.code != CopyWarningCode::Slots) {
            found.warning(subject, Fault::CopyWarns(service, copy, warning));
        }
    }
}

fn health<'a>(status: &ClusterStatus, check: &'a HealthStatus, found: &mut Findings<'a>) {
    let subject = &Subject::Check(check.name.clone());
    match check.healthy {
        Some(false) => {
            let is_urgent = prospect::failed_check(check, status).is_urgent();
            found.add(subject, Fault::CheckFails(check), Severity::Error, is_urgent);
        }
        // The grace after a start can last minutes.
        None if check.service.is_some() && check.last_error.is_some() => {
            found.warning(subject, Fault::CheckPending(check));
        }
        None if !check.nodes.is_empty() => found.info(subject, Fault::CheckPending(check)),
        None | Some(true) => {}
    }
}
