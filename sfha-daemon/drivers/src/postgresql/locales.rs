//! The locales of the databases. A server that lacks one replicates its database, but accepts no connection to it.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::CString;

use anyhow::{Result, ensure};
use sfha_proto::replication::DriverProblem::NoLocale;

use super::server::Server;

/// For each locale of a database, whether a server can load it.
pub type Locales = BTreeMap<String, bool>;

/// The locales that a copy needs and is not known to load. A locale that the primary lacks too is left out, because it
/// is no reason against a takeover.
fn unproven<'a>(own: &'a Locales, primary: &'a Locales) -> BTreeSet<&'a str> {
    let all = own.keys().chain(primary.keys());
    all.filter(|it| primary.get(*it) != Some(&false) && own.get(*it) != Some(&true))
        .map(String::as_str)
        .collect()
}

fn is_installed(name: &str) -> bool {
    let Ok(name) = CString::new(name) else { return false };
    // SAFETY: the name ends with a zero, and the new object is only freed.
    unsafe {
        let locale = libc::newlocale(libc::LC_ALL_MASK, name.as_ptr(), std::ptr::null_mut());
        (!locale.is_null()).then(|| libc::freelocale(locale)).is_some()
    }
}

impl Server<'_> {
    /// Fails if this copy lacks the locale of a database, so that it is not promoted. `own` is empty if the copy's
    /// server cannot be asked.
    pub fn check_locales(&self, own: &Locales) -> Result<()> {
        if self.call.address == self.call.primary_address {
            return Ok(());
        }
        let primary = self.last_primary_locales()?;
        let (installed, missing): (Vec<&str>, Vec<&str>) =
            unproven(own, &primary).into_iter().partition(|it| is_installed(it));
        ensure!(missing.is_empty(), NoLocale.about(&missing.join(", ")));
        // A running server does not see a locale that was installed after its start.
        if installed.iter().any(|it| own.contains_key(*it)) {
            println!("restart");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_needs_every_locale_unless_the_primary_lacks_it() {
        let own = [("both", true), ("new", false), ("nowhere", false), ("lacking", false)];
        let primary = [("both", true), ("not-replayed", true), ("nowhere", false), ("lacking", true)];
        let [own, primary] =
            [own, primary].map(|all| Locales::from(all.map(|(name, loads)| (name.into(), loads))));
        assert_eq!(unproven(&own, &primary), ["lacking", "new", "not-replayed"].into());
        assert_eq!(["C", "xx_XX.UTF-8"].map(is_installed), [true, false]);
    }
}
