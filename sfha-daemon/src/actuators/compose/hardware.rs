//! What a project asks of its machine, and without which Docker refuses to start a container.

use serde_json::Value;
use sfha_proto::readiness::Obstacle;

use super::model::Model;
use super::mounts::list;
use crate::io::docker::Info;

/// Docker hands an NVIDIA card to a container through one of these programs.
const NVIDIA_TOOLS: [&str; 2] = ["nvidia-container-runtime-hook", "nvidia-cdi-hook"];

/// Finds the first thing that this machine lacks. `exists` tells whether it has a path.
pub fn lack(model: &Model, info: &Info, exists: impl Fn(&str) -> bool) -> Option<(Obstacle, String)> {
    model.services().find_map(|(name, service)| {
        let runtime = || service["runtime"].as_str().filter(|it| info.lacks_runtime(it));
        (missing_processors(service, info, &exists).map(|it| (Obstacle::TooFewProcessors, it.to_string())))
            .or_else(|| Some((Obstacle::NoRuntime, runtime()?.to_owned())))
            .or_else(|| lacks_gpu(service, &exists).then(|| (Obstacle::NoGpu, name.clone())))
            .or_else(|| Some((Obstacle::NoDevice, missing_device(service, &exists)?.to_owned())))
    })
}

/// The paths on the host of a service's `devices`.
pub fn devices(service: &Value) -> impl Iterator<Item = &str> {
    list(&service["devices"]).filter_map(|it| path_of_device(it, "source", 0))
}

/// A path of an entry of `devices`, by its `key` in the long form, or by its `place` in the short one.
fn path_of_device<'a>(entry: &'a Value, key: &str, place: usize) -> Option<&'a str> {
    entry[key].as_str().or_else(|| entry.as_str()?.split(':').nth(place)).filter(|it| it.starts_with('/'))
}

/// A privileged container has all devices that there are, so Docker only looks for those that it gets under another name.
fn missing_device<'a>(service: &'a Value, exists: &impl Fn(&str) -> bool) -> Option<&'a str> {
    list(&service["devices"]).find_map(|entry| {
        let source = path_of_device(entry, "source", 0)?;
        let is_renamed = path_of_device(entry, "target", 1).is_some_and(|it| it != source);
        ((service["privileged"] != true || is_renamed) && !exists(source)).then_some(source)
    })
}

/// How many processors the service needs, if the machine has fewer.
fn missing_processors(service: &Value, info: &Info, exists: &impl Fn(&str) -> bool) -> Option<f64> {
    let limits = [&service["cpus"], &service["deploy"]["resources"]["limits"]["cpus"]];
    let mut limits = limits.into_iter().filter_map(|it| it.as_f64().or_else(|| it.as_str()?.parse().ok()));
    let chosen = service["cpuset"].as_str().unwrap_or_default().split([',', '-']);
    let last = chosen.filter_map(|it| it.trim().parse::<u32>().ok()).max();
    limits.find(|it| info.processors.is_some_and(|own| *it > f64::from(own))).or_else(|| {
        last.filter(|it| !exists(&format!("/sys/devices/system/cpu/cpu{it}"))).map(|it| f64::from(it) + 1.0)
    })
}

fn lacks_gpu(service: &Value, exists: &impl Fn(&str) -> bool) -> bool {
    let reserved = list(&service["deploy"]["resources"]["reservations"]["devices"])
        .filter(|it| it["driver"] == "nvidia" || list(&it["capabilities"]).any(|it| it == "gpu"));
    let has_nvidia = || {
        let is_installed =
            |tool| ["/usr/bin", "/usr/local/bin"].iter().any(|it| exists(&format!("{it}/{tool}")));
        exists("/proc/driver/nvidia") && NVIDIA_TOOLS.into_iter().any(is_installed)
    };
    let has_amd = || exists("/dev/kfd");
    let mut wanted = reserved.chain(list(&service["gpus"]).filter(|it| !it.is_null()));
    wanted.any(|it| match it["driver"].as_str().unwrap_or_default() {
        "nvidia" => !has_nvidia(),
        "" => !has_nvidia() && !has_amd(),
        // Only that driver knows what it needs.
        _ => false,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn info(version: &str) -> Info {
        let info = json!({"CgroupDriver": "", "DockerRootDir": "", "ServerVersion": version, "NCPU": 2, "Runtimes": {"runc": {}}});
        serde_json::from_value(info).unwrap()
    }

    #[test]
    fn what_docker_would_refuse_on_a_smaller_machine_is_named() {
        let reserves = |device| json!({"deploy": {"resources": {"reservations": {"devices": [device]}}}});
        let nvidia = "/proc/driver/nvidia /usr/bin/nvidia-container-runtime-hook";
        for (service, paths, expected) in [
            (json!({"cpus": 2, "runtime": "runc"}), "", ""),
            (json!({"cpus": 2.5}), "", "too-few-processors 2.5"),
            (json!({"deploy": {"resources": {"limits": {"cpus": "4.0"}}}}), "", "too-few-processors 4"),
            (json!({"cpuset": "0,2-3"}), "/sys/devices/system/cpu/cpu2", "too-few-processors 4"),
            (json!({"cpuset": "5"}), "/sys/devices/system/cpu/cpu5", ""),
            (json!({"runtime": "nvidia"}), "", "no-runtime nvidia"),
            (json!({"runtime": "io.containerd.kata.v2"}), "", ""),
            (json!({"gpus": "all"}), "", "no-gpu web"),
            (json!({"gpus": [{"count": -1}]}), "/dev/kfd", ""),
            (reserves(json!({"capabilities": ["gpu"]})), nvidia, ""),
            (reserves(json!({"driver": "nvidia"})), "/proc/driver/nvidia /dev/kfd", "no-gpu web"),
            (reserves(json!({"driver": "cdi", "capabilities": ["gpu"]})), "", ""),
            (json!({"devices": ["/dev/a:/dev/b:rwm", "vendor.com/gpu=all"]}), "/dev/a", ""),
            (json!({"devices": [{"source": "/dev/a", "target": "/dev/b"}]}), "/dev/b", "no-device /dev/a"),
            (json!({"devices": ["/dev/a:rw", "/dev/b:/dev/b"], "privileged": true}), "", ""),
            (json!({"devices": ["/dev/by-id/a:/dev/a"], "privileged": true}), "", "no-device /dev/by-id/a"),
        ] {
            let model = Model::of(json!({"services": {"web": service}}));
            let found = lack(&model, &info("20.10"), |path| paths.split(' ').any(|it| it == path));
            assert_eq!(
                found.map(|(why, name)| format!("{why} {name}")).unwrap_or_default(),
                expected,
                "{service}"
            );
        }
    }

    #[test]
    fn only_version_1_of_compose_is_too_old_and_only_from_docker_26() {
        let (old, new) = (Model::of(json!({})), Model::of(json!({"name": "wiki"})));
        for (version, is_refused) in
            [("20.10.24+dfsg1", false), ("25.0.5", false), ("26.1.5", true), ("dev", false)]
        {
            assert_eq!(old.is_too_old_for(&info(version)), is_refused, "{version}");
            assert!(!new.is_too_old_for(&info(version)));
        }
    }
}
