//! The control groups that a lease names.

use std::fs;
use std::path::{Path, PathBuf};

/// The folders that `group` stands for now. A `*` in its last part matches any text, so that a lease also covers the
/// containers that start after it was written.
#[must_use]
pub fn matching(group: &Path) -> Vec<PathBuf> {
    let pattern = group.file_name().and_then(|it| it.to_str()?.split_once('*'));
    let Some((parent, (start, end))) = group.parent().zip(pattern) else { return vec![group.to_owned()] };
    let all = fs::read_dir(parent).into_iter().flatten().flatten();
    let matches = |name: &str| name.strip_prefix(start).is_some_and(|rest| rest.ends_with(end));
    all.filter(|it| it.file_name().to_str().is_some_and(matches)).map(|it| it.path()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_matches_both_ends_of_a_name() {
        let slice = tempfile::tempdir().unwrap();
        let path = |name: &str| slice.path().join(name);
        for name in ["docker-1f.scope", "docker-registry.service", "session-1.scope"] {
            fs::create_dir(path(name)).unwrap();
        }
        assert_eq!(matching(&path("docker-*.scope")), [path("docker-1f.scope")]);
        assert_eq!(matching(&path("gone.service")), [path("gone.service")]);
        assert!(matching(&path("gone.slice/docker-*.scope")).is_empty());
    }
}
