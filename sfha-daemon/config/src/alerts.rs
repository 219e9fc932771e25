//! Parses the URL of an alert target. The scheme of the URL decides the kind of target.

use http::Uri;
use percent_encoding::percent_decode_str;
use sfha_core::config::alerts::{AlertSettings, MAX_TARGETS};
use sfha_core::refusal::{invalid, not_found};
use sfha_core::state::command::check_name;
use sfha_proto::alert::{AlertAddParams, TargetKind};
use sfha_proto::{ErrorCode, Failure, Secret};

const MAX_URL_BYTES: usize = 2048;

#[derive(Debug, Clone)]
pub enum Target {
    /// A target that is called over HTTP. `url` lacks the prefix that names the kind, such as `ntfy+`.
    Http {
        kind: TargetKind,
        url: Secret<String>,
    },
    Mail(Mail),
}

#[derive(Debug, Clone)]
pub struct Mail {
    pub host: String,
    pub port: u16,
    pub tls: Tls,
    pub login: Option<(String, Secret<String>)>,
    pub from: String,
    pub to: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tls {
    FromTheStart,
    /// The server has to offer STARTTLS.
    Start,
    None,
}

impl Target {
    /// # Errors
    /// `invalid-parameter`, which never quotes the URL.
    pub fn parse(url: &str) -> Result<Self, Failure> {
        let is_plain = url.len() <= MAX_URL_BYTES && url.chars().all(|c| c.is_ascii_graphic() && c != '#');
        let uri = url
            .parse::<Uri>()
            .ok()
            .filter(|it| is_plain && has_server(it))
            .ok_or_else(|| refused("alert-url"))?;
        let (prefix, scheme) =
            uri.scheme_str().map(|it| it.split_once('+').unwrap_or(("", it))).unwrap_or_default();
        let kind = match (prefix, scheme) {
            ("", "smtp" | "smtps") => return mail(&uri).map(Self::Mail).ok_or_else(|| refused("alert-mail")),
            ("", "http" | "https") => TargetKind::Webhook,
            ("ntfy" | "slack" | "telegram" | "heartbeat", "http" | "https") => prefix.into(),
            _ => return Err(refused("alert-url")),
        };
        match kind {
            TargetKind::Ntfy if uri.path().len() < 2 => Err(refused("alert-ntfy")),
            TargetKind::Telegram
                if !uri.path().ends_with("/sendMessage") || values(&uri, "chat_id").is_empty() =>
            {
                Err(refused("alert-telegram"))
            }
            kind => Ok(Self::Http { kind, url: url[prefix.len()..].trim_start_matches('+').into() }),
        }
    }

    #[must_use]
    pub fn kind(&self) -> TargetKind {
        match self {
            Self::Http { kind, .. } => kind.clone(),
            Self::Mail(_) => TargetKind::Mail,
        }
    }
}

fn refused(reason: &str) -> Failure {
    Failure::new(ErrorCode::InvalidParameter).with("parameter", "url").with("reason", reason)
}

/// Whether the URL has a host and, if it has a port, a valid one. An unescaped slash in a password makes the login look
/// like a host with a bad port.
fn has_server(uri: &Uri) -> bool {
    uri.authority().is_some_and(|it| {
        !it.host().is_empty() && it.port_u16().map_or(it.as_str().ends_with(it.host()), |port| port > 0)
    })
}

fn decoded(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

/// The decoded values of a query parameter, split at commas. A plus sign is not decoded to a space, because mail
/// addresses may contain one.
fn values(uri: &Uri, key: &str) -> Vec<String> {
    let pairs = uri.query().unwrap_or_default().split('&').filter_map(|it| it.split_once('='));
    pairs
        .filter(|(name, value)| *name == key && !value.is_empty())
        .flat_map(|(_, value)| value.split(','))
        .map(decoded)
        .collect()
}

fn mail(uri: &Uri) -> Option<Mail> {
    let login = match uri.authority()?.as_str().rsplit_once('@') {
        Some((both, _)) => {
            Some(both.split_once(':').map(|(user, password)| (decoded(user), decoded(password).into()))?)
        }
        None => None,
    };
    let (tls, port) = match (uri.scheme_str()?, values(uri, "tls").concat().as_str()) {
        ("smtps", "") => (Tls::FromTheStart, 465),
        ("smtp", "") => (Tls::Start, 587),
        // TLS can only be turned off without a login, so that no password travels in the clear.
        ("smtp", "no") if login.is_none() => (Tls::None, 25),
        _ => return None,
    };
    let (to, user) = (values(uri, "to"), login.as_ref().map(|it| it.0.clone()).filter(|it| it.contains('@')));
    let from = values(uri, "from").pop().or(user).unwrap_or(to.first()?.clone());
    let is_address = |it: &String| {
        let is_part = |part: &str| {
            !part.is_empty() && part.chars().all(|c| c.is_alphanumeric() || ".+-_'=".contains(c))
        };
        it.split_once('@').is_some_and(|(user, domain)| is_part(user) && is_part(domain))
    };
    let has_known_keys =
        uri.query()?.split('&').all(|it| ["to=", "from=", "tls="].iter().any(|key| it.starts_with(key)));
    let host = uri.host()?.trim_matches(['[', ']']).to_owned();
    (has_known_keys && to.iter().chain([&from]).all(is_address)).then(|| Mail {
        host,
        port: uri.port_u16().unwrap_or(port),
        tls,
        login,
        from,
        to,
    })
}

/// # Errors
/// `invalid-parameter`.
pub fn add(settings: &mut AlertSettings, params: &AlertAddParams) -> Result<(), Failure> {
    // The URL is checked first: if the two arguments are swapped, the error about the name would quote the URL.
    Target::parse(params.url.reveal())?;
    check_name("name", &params.name)?;
    if settings.is_default() {
        settings.language = params.language;
    }
    settings.targets.insert(params.name.clone(), params.url.clone());
    if settings.targets.len() > MAX_TARGETS { Err(invalid("name", &params.name, "too-many")) } else { Ok(()) }
}

/// # Errors
/// `not-found`.
pub fn remove(settings: &mut AlertSettings, name: &str) -> Result<(), Failure> {
    settings.targets.remove(name).ok_or_else(|| not_found("alert", name))?;
    if settings.targets.is_empty() {
        *settings = AlertSettings::default();
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Context, Shared, check_shared, export};

    #[test]
    fn a_url_has_a_kind_or_a_reason() {
        for (url, expected) in [
            ("https://a.example/x?y=1", "webhook"),
            ("ntfy+https://:tk_1@a.example/topic", "ntfy"),
            ("ntfy+https://a.example/", "alert-ntfy"),
            ("slack+http://[fd00::1]:80/hook", "slack"),
            ("telegram+https://a.example/bot1:A/sendMessage?chat_id=-5", "telegram"),
            ("telegram+https://a.example/bot1:A/sendMessage", "alert-telegram"),
            ("heartbeat+https://a.example", "heartbeat"),
            ("smtp://a.example?to=a@b&tls=no", "mail"),
            ("smtp://u:p@a.example?to=a@b&tls=no", "alert-mail"),
            ("smtp://a.example?to=a@b%0ABcc:c", "alert-mail"),
            ("smtp://a.example?to=a@b&form=c@d", "alert-mail"),
            ("smtp://u:p/w@a.example?to=a@b", "alert-url"),
            ("https://a.example:70000/", "alert-url"),
            ("mail+https://a.example/", "alert-url"),
            ("a.example", "alert-url"),
        ] {
            let found = Target::parse(url).map(|it| it.kind());
            assert!(found == Ok(expected.into()) || found == Err(refused(expected)), "{url}: {found:?}");
        }
        let Ok(Target::Mail(mail)) = Target::parse("smtps://me%40b:p%2Fw@a.example?to=a+x@b,c@d") else {
            panic!()
        };
        assert_eq!((mail.port, mail.from.as_str(), mail.to.join(" ").as_str()), (465, "me@b", "a+x@b c@d"));
        assert_eq!(mail.login, Some(("me@b".into(), "p/w".into())));
    }

    #[test]
    fn no_url_is_shown_and_a_file_without_it_keeps_it() {
        let mut shared = Shared::default();
        shared.alerts.targets.insert("url".into(), "https://a.example/hunter2".into());
        let (text, change) =
            (export("prod", &shared).text, Shared::default().changes_to(&shared)[0].report());
        assert!(!format!("{text} {change:?}").contains("hunter2"));
        for text in [&text, "vips: []"] {
            assert_eq!(check_shared(text, &Context::default(), &shared).config.unwrap().shared, shared);
        }
        for wrong in [
            "htps://a.example/hunter2",
            "\"https://a.example/hunter2",
            "[https://a.example/hunter2]",
            "htps://a.example/hunter2 # token",
            "x\n\tb: https://a.example/hunter2",
            "x\nb: https://a.example/hunter2",
            "x\n    https://a.example/hunter2: b",
        ] {
            let found = check_shared(
                &format!("alerts:\n  targets:\n    ops: {wrong}\n"),
                &Context::default(),
                &shared,
            )
            .findings;
            assert!(!found.is_empty() && !format!("{found:?}").contains("hunter2"), "{found:?}");
        }
    }
}
