//! Which keys, headers and parameters have secret values. Everything that shows or hides settings asks here.

use http::Uri;
use sfha_core::config::placeholders;

/// Parts of names of secret values, in lower case and without `-` and `_`.
const PARTS: &[&str] = &[
    "accesskey",
    "apikey",
    "authkey",
    "authorization",
    "authpass",
    "community",
    "cookie",
    "credential",
    "passphrase",
    "passw",
    "private",
    "secret",
    "token",
];

/// Whole names, too short to be a part of others.
const WHOLE: &[&str] = &["key", "pass", "pwd", "sig", "signature"];

/// Names that match nevertheless.
const PUBLIC: &[&str] = &["tokenid", "tokenms"];

/// Ends of names whose value is only the place of a secret.
const PLACES: &[&str] = &["file", "path", "script"];

/// Keys of `config.yml` and `state.json` with URLs, headers or requests that may contain a secret.
const SECRET_KEYS: &[&str] = &[
    "alerts",
    "assignurl",
    "bodytemplate",
    "fenceurl",
    "headers",
    "holderurl",
    "hooks",
    "statusurl",
    "targets",
    "unfenceurl",
    "webhook",
];

/// Whether the value of a key, header or parameter with this name is secret.
#[must_use]
pub fn is_secret(name: &str) -> bool {
    let name = plain(name);
    (PARTS.iter().any(|part| name.contains(part)) || WHOLE.contains(&name.as_str()))
        && !PUBLIC.contains(&name.as_str())
        && !PLACES.iter().any(|place| name.ends_with(place))
}

/// Whether the value of this key of a configuration file, or a value below it, can be secret.
#[must_use]
pub fn is_secret_key(key: &str) -> bool {
    is_secret(key) || SECRET_KEYS.contains(&plain(key).as_str())
}

/// Whether a header or parameter with this name is moved from `config.yml` to a file of the node.
///
/// These are fewer than the secret ones: the first release stored the others in the replicated state. If they were
/// moved, too, fencing would need a new file on each node after an upgrade.
#[must_use]
pub fn is_kept_apart(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    ["authorization", "cookie", "passw", "secret", "token", "api-key", "api_key", "apikey"]
        .iter()
        .any(|word| name.contains(word))
}

/// Whether a URL can contain a key: it has more than a host and placeholders.
#[must_use]
pub fn may_hold_key(url: &str) -> bool {
    let filled = |value: &str| placeholders::fill(url, |_| Some(value.to_owned())).unwrap_or_default();
    // The host can be a placeholder, too.
    let uri = filled("").parse::<Uri>().or_else(|_| filled("x").parse());
    uri.map_or(true, |uri| uri.path_and_query().is_some_and(|rest| rest.as_str() != "/"))
}

fn plain(name: &str) -> String {
    name.chars().filter(|c| !matches!(c, '-' | '_')).map(|c| c.to_ascii_lowercase()).collect()
}

/// Where the part of the first URL in `text` begins that may be secret: after its scheme, or after its host if the
/// scheme is missing. An address with a prefix or a netmask is not a URL.
#[must_use]
pub fn secret_of_url(text: &str) -> Option<usize> {
    const MIN_PATH_LETTERS: usize = 2;
    if let Some(at) = text.find("://") {
        return Some(at + "://".len());
    }
    let mut start = 0;
    for word in text.split([' ', '\t', '"', '\'', '{', '}', '[', ']', ',']) {
        if let Some((host, path)) = word.split_once('/')
            && host.starts_with(char::is_alphanumeric)
            && host.contains('.')
            && path.matches(char::is_alphabetic).count() >= MIN_PATH_LETTERS
        {
            return Some(start + host.len() + 1);
        }
        start += word.len() + 1;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secret_names_are_known_in_every_notation() {
        for name in [
            "password",
            "passwd",
            "Authorization",
            "X-Auth-Key",
            "X-Auth-Token",
            "api_key",
            "X-Api-Key",
            "community",
            "snmp_priv_passwd",
            "token_secret",
            "client-secret",
            "Cookie",
            "key",
            "private_key",
            "ACCESS_KEY",
        ] {
            assert!(is_secret(name), "{name}");
        }
        for name in [
            "token_id",
            "token_secret_file",
            "passwd_script",
            "identity_file",
            "plug",
            "ip",
            "username",
            "public_key",
            "X-Site",
            "snmp_auth_prot",
        ] {
            assert!(!is_secret(name), "{name}");
        }
        assert!(is_secret_key("hooks") && is_secret_key("body_template") && !is_secret_key("vips"));
    }

    #[test]
    fn a_url_with_more_than_a_host_may_contain_a_key() {
        for (url, expected) in [
            ("https://hooks.example.com/services/T0/B0/XXXX", true),
            ("https://x.example?key=1", true),
            ("https://x.example/{{node}}", false),
            ("https://x.example/{{node}}?key=1", true),
            ("https://x.example/", false),
            ("https://x.example:8443", false),
        ] {
            assert_eq!(may_hold_key(url), expected, "{url}");
        }
    }
}
