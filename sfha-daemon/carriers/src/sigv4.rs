//! Signature Version 4. AWS and Outscale only differ in names.

use jiff::Timestamp;
use ring::{digest, hmac};
use sfha_proto::Secret;

use crate::Result;
use crate::context::{Context, setting, web_url};
use crate::http::{Request, hex};

pub struct Scheme {
    pub prefix: &'static str,
    pub date_header: &'static str,
    pub service: &'static str,
}

pub struct Keys {
    pub access: Secret<String>,
    pub secret: Secret<String>,
}

fn sha256(text: &str) -> String {
    hex(digest::digest(&digest::SHA256, text.as_bytes()).as_ref())
}

impl Scheme {
    /// Signs the body and all headers. The parameters of a query must be sorted and escaped.
    pub fn sign(&self, cx: &Context, request: Request, keys: &Keys, region: &str) -> Result<Request> {
        let url = web_url(&request.url).ok_or_else(|| setting("api_url"))?;
        let time = format!("{:.0}", Timestamp::now()).replace(['-', ':'], "");
        let request = request.header("host", url.authority()).header(self.date_header, &time);
        let names = request.headers.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>().join(";");
        let headers: String =
            request.headers.iter().map(|(name, value)| format!("{name}:{}\n", value.reveal())).collect();
        let (path, query) = (url.path(), url.query().unwrap_or_default());
        let canonical =
            format!("{}\n{path}\n{query}\n{headers}\n{names}\n{}", request.method, sha256(&request.body));

        let algorithm = format!("{}-HMAC-SHA256", self.prefix);
        let scope =
            format!("{}/{region}/{}/{}_request", &time[..8], self.service, self.prefix.to_ascii_lowercase());
        let text = format!("{algorithm}\n{time}\n{scope}\n{}", sha256(&canonical));
        let mut key = Secret::new(format!("{}{}", self.prefix, keys.secret.reveal()).into_bytes());
        for part in scope.split('/').chain([text.as_str()]) {
            let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key.reveal()), part.as_bytes());
            key = tag.as_ref().to_vec().into();
        }
        let (access, signature) = (keys.access.reveal(), hex(key.reveal()));
        cx.hide(&signature);
        let value =
            format!("{algorithm} Credential={access}/{scope}, SignedHeaders={names}, Signature={signature}");
        Ok(request.header("authorization", &value))
    }
}
