//! Removes what may be secret from the output of programs.

use sfha_config::secret_names::is_secret;

use super::forms::is_key_like;

/// Replaces a secret.
pub const HIDDEN: &str = "(hidden)";

/// Masks what the words around it show to be secret.
#[must_use]
pub fn mask_credentials(text: &str) -> String {
    let mask_url = |word: &str| match url_password(word).or_else(|| dsn_password(word)) {
        Some(password) => word.replace(&format!(":{password}@"), &format!(":{HIDDEN}@")),
        None => word.to_owned(),
    };
    let text: String = text.split_inclusive(|c: char| c.is_whitespace() || c == '"').map(mask_url).collect();
    mask_assignments(&mask_fields(&text))
}

/// The password of a URL, or its user if there is none: that may be a token.
pub fn url_password(word: &str) -> Option<&str> {
    // PHP escapes slashes in JSON.
    let (user, _) = word.split_once("://").or_else(|| word.split_once(r":\/\/"))?.1.rsplit_once('@')?;
    let (name, password) = user.split_once(':').unwrap_or((user, user));
    // As in `http://host:3000/@alice`.
    let is_port = password.split_once(['/', '\\']).is_some_and(|(port, _)| port.parse::<u16>().is_ok());
    (!name.contains(['/', '[']) && !is_port && !password.is_empty()).then_some(password)
}

/// The password in `user:password@tcp(host)/database`, as programs in Go name a MySQL server.
fn dsn_password(word: &str) -> Option<&str> {
    let (user, _) = word.split_once("@tcp(").or_else(|| word.split_once("@unix("))?;
    Some(user.split_once(':')?.1).filter(|it| !it.is_empty())
}

/// Also `DB_PASS` and `APP_KEY`, as applications name their variables.
pub fn is_secret_variable(name: &str) -> bool {
    let ends_so = |(_, end): (&str, &str)| is_secret(end) || end == "SALT";
    is_secret(name) || !name.contains(char::is_lowercase) && name.rsplit_once('_').is_some_and(ends_so)
}

fn is_of_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || "-_".contains(c)
}

/// Masks `"token": "VALUE"`, `password: VALUE`, SQL's `PASSWORD 'VALUE'` and `Authorization: Bearer VALUE`.
fn mask_fields(text: &str) -> String {
    let (mut out, mut rest) = (String::with_capacity(text.len()), text);
    while let Some(start) = rest.find(is_of_name) {
        let after = rest[start..].trim_start_matches(is_of_name);
        let up_to = |tail: &str| &rest[..rest.len() - tail.len()];
        if let Some((value, length)) = secret_field(&up_to(after)[start..], after) {
            out.extend([up_to(value), HIDDEN]);
            rest = &value[length..];
        } else {
            out.push_str(up_to(after));
            rest = after;
        }
    }
    out + rest
}

/// If a secret comes `after` this name: the text from there on, and the length of the secret.
fn secret_field<'a>(name: &str, after: &'a str) -> Option<(&'a str, usize)> {
    let assigned =
        after.trim_start_matches(['"', '\'', '\\']).trim_start_matches(' ').strip_prefix([':', '=']);
    let in_sql = after.strip_prefix(' ').filter(|_| name.eq_ignore_ascii_case("password"));
    let value = assigned.or(in_sql).filter(|_| is_secret_variable(name))?.trim_start_matches(' ');
    if let Some(token) = value.strip_prefix("Bearer ").or(value.strip_prefix("Basic ")) {
        return Some((token, token.find(char::is_whitespace).unwrap_or(token.len())));
    }
    // JSON in a string of JSON.
    if let Some(inside) = value.strip_prefix("\\\"") {
        return Some((inside, inside.find("\\\"").unwrap_or(inside.len())));
    }
    let Some(inside) = value.strip_prefix(['"', '\'']) else {
        return assigned.filter(|it| it.starts_with(' ')).and_then(|_| Some((value, bare_secret(value)?)));
    };
    let is_end =
        |&(at, c): &(usize, char)| c == '\n' || value.starts_with(c) && !inside[..at].ends_with('\\');
    Some((inside, inside.char_indices().find(is_end).map_or(inside.len(), |(at, _)| at)))
}

/// The length of a value without quotes. In `secret: permission denied`, a sentence follows instead.
fn bare_secret(value: &str) -> Option<usize> {
    let word = value.split(char::is_whitespace).next()?;
    let ends_line = value[word.len()..].chars().next().is_none_or(|c| c == '\n' || c == '\r');
    let is_setting = ["true", "false", "null", "yes", "no", HIDDEN].contains(&word.to_lowercase().as_str());
    (!word.is_empty() && !is_setting && (ends_line || is_key_like(word))).then_some(word.len())
}

/// Masks the values of `NAME=VALUE` with a secret name, as in environments, command lines and URLs.
fn mask_assignments(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.find('=') {
        let (before, after) = rest.split_at(at + 1);
        out.push_str(before);
        let name = before[..at].rsplit(|c| !is_of_name(c)).next();
        let value = after.trim_start_matches(['"', '\'']);
        let length = value.find(|c: char| c.is_whitespace() || "\"'&,;".contains(c)).unwrap_or(value.len());
        rest = after;
        if length > 0 && &value[..length] != HIDDEN && name.is_some_and(is_secret_variable) {
            out.push_str(HIDDEN);
            rest = &value[length..];
        }
    }
    out + rest
}

/// The words of a YAML or JSON text.
pub fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| c.is_whitespace() || "\"'[]{},".contains(c)).filter(|word| !word.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_known_by_their_surroundings() {
        for (text, secret) in [
            ("to postgres://app:%@db:5432/app, é", "p@s/s:1"),
            ("redis://:%@cache", "x"),
            (r#"{"user":"é","api_key": "%","n":1}"#, r#"a \" b"#),
            ("ALTER ROLE app PASSWORD '%';", "a b"),
            ("DB_PASS='%' LANG=C", "a b"),
            ("APP_KEY=% public_key=abc", "abc"),
            ("Authorization: Bearer % sent", "abc"),
            ("  password: %\n  user: app", "abc"),
            ("DB_PASSWORD = % (from the environment)", "abcdefg1"),
            (r#"{"url":"postgres:\/\/app:%@db\/app"}"#, "abc"),
            (r#"{"msg":"read {\"password\":\"%\"}"}"#, "a b"),
            ("open app:%@tcp(db:3306)/app", "a:c"),
            ("cannot read the secret: permission denied; using password: YES", ""),
            ("GET http://host:3000/@alice http://host/a:b@c", ""),
            ("password authentication failed for user \"app\": unexpected token '<'", ""),
        ] {
            assert_eq!(mask_credentials(&text.replace('%', secret)), text.replace('%', HIDDEN));
        }
    }

    #[test]
    fn text_without_secrets_is_unchanged() {
        let text = "MemoryMax=20M\nip=10.0.0.1 a==b = c\n";
        assert_eq!(mask_assignments(text), text);
    }

    #[test]
    fn values_with_secret_names_are_masked_in_environments_arguments_and_urls() {
        for (text, expected) in [
            ("Environment=API_TOKEN=abc LANG=C", "Environment=API_TOKEN=(hidden) LANG=C"),
            ("Environment=\"PASSWORD=a\" \"B=c\"", "Environment=\"PASSWORD=(hidden)\" \"B=c\""),
            ("mysqladmin --password=abc ping", "mysqladmin --password=(hidden) ping"),
            ("GET https://x/y?key=abc&node=n1 failed", "GET https://x/y?key=(hidden)&node=n1 failed"),
            ("x-auth-key=\"abc\"", "x-auth-key=(hidden)\""),
        ] {
            assert_eq!(mask_assignments(text), expected);
        }
    }
}
