//! Keeps secrets out of reports and of the logs of services.

use std::collections::BTreeMap;
use std::path::PathBuf;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use sfha_config::local::HookTarget;
use sfha_config::text::trim;
use sfha_config::{Checked, Context};

use crate::actuators::carriers::token_file;
use crate::storage::node_files::node_files;
use crate::storage::paths::Paths;
use crate::storage::{config_file, files, store};

mod forms;
mod mask;
mod settings;

pub use forms::Forms;
use forms::{is_key_like, is_path};
pub use mask::{HIDDEN, mask_credentials};
use mask::{url_password, words};
use settings::{Format, Values};

/// The files of this node by their names in the report, and the values in them.
pub fn read_files(paths: &Paths) -> (BTreeMap<String, String>, Values) {
    let (yaml, json) = (Some(Format::Yaml), Some(Format::Json));
    let (mut parts, mut values) = (BTreeMap::new(), Values::default());
    for (path, format) in [
        (paths.corosync_conf(), None),
        ("/etc/os-release".into(), None),
        (paths.config(), yaml),
        (paths.mesh(), yaml),
        (paths.state(), json),
        (paths.config_base(), json),
        // Only node ids and addresses.
        (paths.endpoints(), None),
        (paths.leaving(), json),
        (paths.removed(), json),
    ] {
        let Some(name) = path.file_name() else { continue };
        let text = match (files::read_text(&path), format) {
            (Ok(Some(text)), Some(format)) => values.redact(&text, format),
            (Ok(Some(text)), None) => text,
            (Ok(None), _) => continue,
            (Err(failure), _) => failure.to_string(),
        };
        parts.insert(format!("files/{}", name.to_string_lossy()), text);
    }
    (parts, values)
}

/// The secrets of this node: its keys, the files that the settings name, and what the settings contain themselves.
pub fn secrets(paths: &Paths, values: &Values) -> Forms {
    let mut forms = Forms::default();
    for file in node_files(paths).into_iter().filter(|file| file.secret) {
        if let Ok(Some(bytes)) = files::read_bytes(&file.path) {
            add_key_file(&mut forms, &bytes);
        }
    }

    let parts = values.hidden().flat_map(secret_parts);
    parts.filter(|part| !values.is_harmless(part) && !is_path(part)).for_each(|part| forms.add_text(part));
    let config = config_file::read(paths, &Context::default()).ok().flatten();
    let config = config.and_then(|(_, Checked { config, .. })| config);
    let state = store::load_state(paths).ok().flatten();
    let fencing =
        config.iter().map(|config| &config.shared.stonith).chain(state.iter().map(|state| &state.stonith));
    let mut named: Vec<PathBuf> = fencing
        .flat_map(|settings| settings.files())
        .filter(|(_, mode)| *mode == 0o600)
        .map(|(path, _)| path)
        .collect();
    if let Some(state) = &state {
        let targets = state.vips.values().filter_map(|vip| state.target(vip, 0));
        named.extend(targets.map(|target| token_file(paths, target.via, &target.options)));
    }
    for hook in config.iter().flat_map(|config| &config.local.hooks) {
        if let HookTarget::Webhook { headers_file, .. } = &hook.target {
            named.extend(headers_file.iter().map(PathBuf::from));
        }
    }
    for path in named {
        let text = files::read_text(&path).ok().flatten().unwrap_or_default();
        for line in text.lines().map(trim).filter(|line| !line.starts_with('#')) {
            // `NAME: VALUE`, `NAME=VALUE`, or a secret alone.
            forms.add_text(line);
            line.split_once([':', '=']).iter().for_each(|(_, value)| forms.add_text(trim(value)));
            line.split_whitespace().next_back().iter().for_each(|word| forms.add_text(word));
        }
    }
    forms
}

/// A hidden value, and its parts that a program may print alone: the value of `--password=X` or `-pX`, the password of a
/// URL, and words that look like keys.
fn secret_parts(value: &str) -> Vec<&str> {
    let mut parts = vec![value];
    for word in words(value) {
        parts.extend(word.split_once('=').map(|(_, value)| value));
        parts.extend(word.get(2..).filter(|_| word.starts_with('-') && !word.starts_with("--")));
        parts.extend(url_password(word));
        parts.extend(Some(word).filter(|word| is_key_like(word)));
    }
    parts
}

/// Adds a key, or the keys in a text, which are in base64.
fn add_key_file(forms: &mut Forms, bytes: &[u8]) {
    match sfha_config::text::decode(bytes).as_deref() {
        Ok(text) => {
            for word in words(text) {
                forms.add_text(word);
                STANDARD.decode(word).iter().for_each(|key| forms.add_bytes(key));
            }
        }
        Err(_) => forms.add_bytes(bytes),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_content_of_key_files_is_hidden_in_every_encoding() {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::under(root.path());
        let key = [0xa5_u8; 32];
        let private = [0x5a_u8; 32];
        let headers = root.path().join("headers");
        files::write_atomic(&paths.corosync_authkey(), &key, 0o400).unwrap();
        files::write_atomic(&paths.private_key(), STANDARD.encode(private).as_bytes(), 0o600).unwrap();
        files::write_atomic(&headers, b"Authorization: Bearer in-a-file\n", 0o600).unwrap();
        let config = format!(
            "cluster: {{name: a}}\nnode: {{name: b}}\nstonith:\n  proxmox:\n    token_secret: 0123-4567-89ab\nhooks:\n\
             - {{name: a-long-name, program: [/bin/notify, --to, an-argument, -pattached, --pw=assigned, a-long-name]}}\n\
             - {{name: other, webhook: 'https://x.example/a/b', headers_file: {}}}\n\
             - {{name: third, webhook: 'https://me:userinfo@x.example/'}}\n",
            headers.display()
        );
        files::write_atomic(&paths.config(), config.as_bytes(), 0o600).unwrap();
        let secrets = secrets(&paths, &read_files(&paths).1);
        let secret = [
            STANDARD.encode(key),
            "a5".repeat(32),
            STANDARD.encode(private),
            "5a".repeat(32),
            "0123-4567-89ab".to_owned(),
            "in-a-file".to_owned(),
            "an-argument".to_owned(),
            "attached".to_owned(),
            "assigned".to_owned(),
            "userinfo".to_owned(),
            "https://x.example/a/b".to_owned(),
        ];
        for text in secret {
            let hidden = secrets.hide(&format!(": {text} ;"));
            assert!(hidden.starts_with(&format!(": {HIDDEN}")) && hidden.len() < 20, "{text}: {hidden}");
        }
        assert_eq!(secrets.hide("a-long-name, other"), "a-long-name, other");
    }
}
