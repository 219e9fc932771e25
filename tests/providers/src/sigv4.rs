//! Checks a Signature Version 4.

use jiff::Timestamp;
use ring::digest::{SHA256, digest};
use ring::hmac;

use crate::SECRET;
use crate::http::{Request, hex};

pub struct Verifier {
    pub prefix: &'static str,
    pub date_header: &'static str,
    /// The scope after the date.
    pub scope: [&'static str; 3],
}

fn mac(key: Vec<u8>, text: &str) -> Vec<u8> {
    hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), text.as_bytes()).as_ref().to_vec()
}

impl Verifier {
    /// The access key of a request that was signed correctly for this host.
    pub fn signer<'a>(&self, request: &'a Request, host: &str) -> Option<&'a str> {
        let algorithm = format!("{}-HMAC-SHA256", self.prefix);
        let fields = request.header("authorization").strip_prefix(&algorithm)?;
        let field = |name: &str| fields.split(',').find_map(|field| field.trim().strip_prefix(name));
        let (access_key, scope) = field("Credential=")?.split_once('/')?;
        let names: Vec<&str> = field("SignedHeaders=")?.split(';').collect();
        let time = request.header(self.date_header);

        let mut parameters: Vec<&str> = request.query().split('&').collect();
        parameters.sort_unstable();
        let mut lines = vec![request.method.clone(), request.path().to_owned(), parameters.join("&")];
        for &name in &names {
            lines.push(format!("{name}:{}", if name == "host" { host } else { request.header(name) }));
        }
        lines.extend([String::new(), names.join(";"), hex(digest(&SHA256, request.body.as_bytes()))]);
        let text = [&algorithm, time, scope, &hex(digest(&SHA256, lines.join("\n").as_bytes()))].join("\n");
        let key = scope.split('/').fold(format!("{}{SECRET}", self.prefix).into_bytes(), mac);

        let valid = field("Signature=")? == hex(mac(key, &text))
            && scope == format!("{}/{}", time.get(..8)?, self.scope.join("/"))
            && names.is_sorted()
            && names.contains(&"host")
            && time.len() == "20300101T000000Z".len()
            && Timestamp::now().duration_since(time.parse().ok()?).as_mins().abs() < 15;
        valid.then_some(access_key)
    }
}
