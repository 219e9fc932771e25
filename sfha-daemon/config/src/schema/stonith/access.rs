//! What fencing devices have in common: URLs, files with secrets, and the certificates to trust.

use std::collections::BTreeMap;
use std::path::PathBuf;

use sfha_core::config::fencing_settings::Trust;
use sfha_core::config::placeholders;
use sfha_proto::config::FindingCode;

use crate::reader::{Fields, Reader};
use crate::reference::Kind;
use crate::render::Written;
use crate::schema::common::{is_url, read_path, warn_about_secret, warn_about_url};
use crate::secret_names::is_kept_apart;
use crate::table::Key;
use crate::yaml::Value;

/// The keys that [`trust`] reads.
pub fn trust_keys<T: 'static>(of: fn(&T) -> &Trust) -> [Key<T>; 3] {
    [
        Key::custom("verify_ssl", Kind::Bool)
            .default("true")
            .writes(move |it| (*of(it) == Trust::Any).then(|| Written::bare(&false))),
        Key::custom("ca_file", Kind::Path).writes(move |it| match of(it) {
            Trust::CaFile(path) => Some(Written::text(&path.display())),
            _ => None,
        }),
        Key::custom("fingerprint", Kind::Fingerprint).writes(move |it| match of(it) {
            Trust::Fingerprint(one) => Some(Written::text(one)),
            Trust::Fingerprints(all) => Some(Written::texts(all)),
            _ => None,
        }),
    ]
}

/// Reads how certificates are verified; warns if they are not.
pub fn trust(fields: &Fields<'_>, reader: &mut Reader<'_>) -> Trust {
    let verify = reader.boolean(fields, "verify_ssl").unwrap_or(true);
    let ca_file = read_path(fields, "ca_file", reader);
    let fingerprints = fingerprints(fields, reader);
    let by = reader.one_of(fields, &["fingerprint", "ca_file"]);
    if !verify {
        let (key, at) = (fields.path_of("verify_ssl"), fields.place("verify_ssl"));
        match by {
            Some(by) => drop(
                reader
                    .findings
                    .error(FindingCode::ConflictingKeys, &key, at)
                    .with("name", by)
                    .with("other", "verify_ssl"),
            ),
            None => drop(reader.findings.warning(FindingCode::Unverified, &key, at)),
        }
        return Trust::Any;
    }
    match ca_file {
        Some(file) if fingerprints.is_empty() => Trust::CaFile(PathBuf::from(file)),
        _ => Trust::pinned(fingerprints),
    }
}

/// Reads one fingerprint or a list of them.
fn fingerprints(fields: &Fields<'_>, reader: &mut Reader<'_>) -> Vec<String> {
    let is_fingerprint = |text: &str| {
        let digits = text.chars().filter(|c| *c != ':');
        digits.clone().count() == 64 && digits.clone().all(|c| c.is_ascii_hexdigit())
    };
    if !fields.get("fingerprint").is_some_and(|node| matches!(node.value, Value::List(_))) {
        let parse = |text: &str| is_fingerprint(text).then(|| text.to_owned());
        return reader
            .parsed(fields, "fingerprint", FindingCode::BadFingerprint, parse)
            .into_iter()
            .collect();
    }
    let mut found = Vec::new();
    for (index, (text, at)) in reader.texts(fields, "fingerprint").into_iter().enumerate() {
        if is_fingerprint(text) {
            found.push(text.to_owned());
        } else {
            let key = format!("{}[{index}]", fields.path_of("fingerprint"));
            let value: String = text.chars().take(80).collect();
            reader.findings.error(FindingCode::BadFingerprint, &key, at).with("value", value);
        }
    }
    found
}

/// Reads a URL, which may contain placeholders. It may contain a secret, so it is not reported.
pub fn url(fields: &Fields<'_>, name: &str, reader: &mut Reader<'_>) -> Option<String> {
    let text = reader.text(fields, name)?;
    // A number is valid as a host, a port and a path.
    let filled = placeholders::fill(text, |_| Some("1".to_owned())).unwrap_or_default();
    if !is_url(&filled) {
        reader
            .findings
            .error(FindingCode::BadUrl, &fields.path_of(name), fields.place(name))
            .with("value", "…");
        return None;
    }
    warn_about_url(&filled, &fields.path_of(name), fields.place(name), reader);
    Some(text.to_owned())
}

/// Reads the path of a secret file. The value is not reported, because it may be the secret itself.
pub fn secret_file(fields: &Fields<'_>, name: &str, reader: &mut Reader<'_>) -> Option<PathBuf> {
    let file = reader.text(fields, name)?;
    if !file.starts_with('/') || file.contains('\0') {
        let (key, at) = (fields.path_of(name), fields.place(name));
        reader.findings.error(FindingCode::BadPath, &key, at).with("value", "…");
        return None;
    }
    Some(PathBuf::from(file))
}

/// Removes the secret entries and returns them as lines of a separate file.
pub fn take_secrets(texts: &mut BTreeMap<String, String>, between: &str) -> Vec<String> {
    let mut lines = Vec::new();
    texts.retain(|name, text| {
        let secret = is_kept_apart(name);
        if secret {
            lines.push(format!("{name}{between}{text}\n"));
        }
        !secret
    });
    lines
}

/// Path of the file with secret entries: the configured one or, if `config.yml` itself contains some, the default
/// one.
pub fn own_file(
    fields: &Fields<'_>,
    inline: &'static str,
    named: &'static str,
    default: &str,
    lines: Vec<String>,
    reader: &mut Reader<'_>,
) -> Option<PathBuf> {
    if lines.is_empty() {
        return secret_file(fields, named, reader);
    }
    if fields.get(named).is_some() {
        reader
            .findings
            .error(FindingCode::ConflictingKeys, &fields.path_of(inline), fields.place(inline))
            .with("name", named)
            .with("other", inline);
    }
    warn_about_secret(fields, inline, reader);
    reader.secrets.0.insert(default.to_owned(), lines.concat().into());
    Some(PathBuf::from(default))
}
