//! Why a resource, a check or the quorum device does not work.

use sfha_proto::ErrorCode;
use sfha_proto::status::{CheckError, DeviceProblem, LackCode, ResourceProblem};

use crate::text::t;

/// Why a node cannot take a VIP or a service, or fence another. Unknown codes are shown as they are.
pub fn problem(code: &ResourceProblem) -> String {
    match code {
        ResourceProblem::NoInterface => t!("problem-no-interface"),
        ResourceProblem::AddressRefused => t!("problem-address-refused"),
        ResourceProblem::OwnAddress => t!("problem-own-address"),
        ResourceProblem::CarrierFailed => t!("problem-carrier-failed"),
        ResourceProblem::Netlink => t!("problem-netlink"),
        ResourceProblem::DuplicateAddress => t!("problem-duplicate-address"),
        ResourceProblem::StartFailed => t!("problem-start-failed"),
        ResourceProblem::StartTimedOut => t!("problem-start-timed-out"),
        ResourceProblem::NoSuchUnit => t!("problem-no-such-unit"),
        ResourceProblem::UnitMasked => t!("problem-unit-masked"),
        ResourceProblem::StopFailed => t!("problem-stop-failed"),
        ResourceProblem::UnitFailed => t!("problem-unit-failed"),
        ResourceProblem::Unhealthy => t!("problem-unhealthy"),
        ResourceProblem::NotRecorded => t!("problem-not-recorded"),
        ResourceProblem::StandbyUnitRuns => t!("problem-standby-unit-runs"),
        ResourceProblem::WritesWait => t!("problem-writes-wait"),
        ResourceProblem::DiskFailed => t!("problem-disk-failed"),
        ResourceProblem::Other(code) => error_code(code),
    }
}

/// Why a node cannot fence another or use an agent. Unknown codes are shown as they are.
fn error_code(code: &str) -> String {
    match ErrorCode::named(code) {
        ErrorCode::InvalidParameter | ErrorCode::AgentParameter => t!("problem-invalid-setting"),
        ErrorCode::TimedOut => t!("check-timed-out"),
        ErrorCode::Internal => t!("problem-internal"),
        ErrorCode::FenceUnconfirmed | ErrorCode::FenceUnproven => t!("problem-fence-unconfirmed"),
        ErrorCode::FenceUnreachable => t!("problem-fence-unreachable"),
        ErrorCode::FenceDenied => t!("problem-fence-denied"),
        ErrorCode::FenceCertificate => t!("check-certificate"),
        ErrorCode::FenceTarget => t!("problem-fence-target"),
        ErrorCode::FenceFailed => t!("problem-fence-failed"),
        ErrorCode::AgentMissing => t!("problem-agent-missing"),
        _ => code.to_owned(),
    }
}

/// Why the quorum device does not vote.
pub fn device_problem(code: &DeviceProblem) -> String {
    match code {
        DeviceProblem::NoProgram => t!("device-no-program"),
        DeviceProblem::NoCertificate => t!("device-no-certificate"),
        DeviceProblem::Certificate => t!("device-certificate"),
        DeviceProblem::Refused => t!("device-refused"),
        DeviceProblem::Unreachable => t!("device-unreachable"),
        DeviceProblem::TimedOut => t!("device-timed-out"),
        DeviceProblem::StartFailed => t!("device-start-failed"),
        DeviceProblem::NoVote => t!("device-no-vote"),
        DeviceProblem::Changing => t!("device-changing"),
        DeviceProblem::Elsewhere => t!("device-elsewhere"),
        DeviceProblem::Other(code) => code.clone(),
    }
}

/// What a node lacks to serve a VIP. Unknown codes are shown as they are.
pub fn lack(code: &LackCode, name: &str) -> String {
    match code {
        LackCode::NoLink => t!("lacks-link", name = name),
        LackCode::NoGateway => t!("lacks-gateway", name = name),
        LackCode::CheckFailed => t!("lacks-check", name = name),
        LackCode::Unchecked => t!("lacks-result", name = name),
        LackCode::Recovering => t!("lacks-recovering"),
        LackCode::NoInterface => t!("problem-no-interface"),
        LackCode::Other(code) => problem(&code.as_str().into()),
    }
}

/// Why a health check fails. Unknown codes are shown as they are.
pub fn check_error(code: &CheckError) -> String {
    match code {
        CheckError::TimedOut => t!("check-timed-out"),
        CheckError::Refused => t!("check-refused"),
        CheckError::Unreachable => t!("check-unreachable"),
        CheckError::Name => t!("check-name"),
        CheckError::Target => t!("check-target"),
        CheckError::Url => t!("check-url"),
        CheckError::Answer => t!("check-answer"),
        CheckError::Certificate => t!("check-certificate"),
        CheckError::CaFile => t!("check-ca-file"),
        CheckError::Body => t!("check-body"),
        CheckError::Killed => t!("check-killed"),
        CheckError::Program => t!("check-program"),
        CheckError::User => t!("check-user"),
        CheckError::Systemd => t!("check-systemd"),
        CheckError::Other(other) => match other.split_once('-') {
            Some(("status", status)) => t!("check-status", status = status),
            Some(("exit", code)) => t!("check-exit", code = code),
            Some(("unit", state)) => t!("check-unit", state = state),
            _ => other.clone(),
        },
    }
}
