//! Signs requests to AWS, with the keys of the file or of the instance's role.

use reqwest::Method;
use serde_json::Value;
use sfha_proto::Secret;
use tokio::sync::OnceCell;

use crate::Result;
use crate::context::{Context, plain_id, unexpected};
use crate::credentials::{Profile, expected};
use crate::http::{Reply, Request};
use crate::json::text;
use crate::sigv4::{Keys, Scheme};

/// The name of the role's credentials in the memory.
const ROLE: &str = "role";

struct Login {
    keys: Keys,
    session: Option<Secret<String>>,
}

pub struct Account {
    pub cx: Context,
    scheme: Scheme,
    region: String,
    /// From the file, or else from the instance's role on first use.
    login: OnceCell<Login>,
    metadata_token: OnceCell<Secret<String>>,
}

fn login_from_file(cx: &Context) -> Result<Login> {
    let profile = Profile::with(cx, "aws_access_key_id")?;
    let keys =
        Keys { access: profile.get("aws_access_key_id")?, secret: profile.get("aws_secret_access_key")? };
    Ok(Login { keys, session: profile.get("aws_session_token").ok() })
}

impl Account {
    pub fn new(cx: Context, service: &'static str, region: String) -> Result<Self> {
        let scheme = Scheme { prefix: "AWS4", date_header: "x-amz-date", service };
        let login = OnceCell::new_with(cx.setup.secret.as_ref().map(|_| login_from_file(&cx)).transpose()?);
        Ok(Self { cx, scheme, region, login, metadata_token: OnceCell::new() })
    }

    async fn read_metadata_token(&self) -> Result<Secret<String>> {
        let request = self.cx.metadata_request(Method::PUT, "/latest/api/token")?;
        let reply =
            self.cx.send_metadata(request.header("x-aws-ec2-metadata-token-ttl-seconds", "600")).await?;
        Ok(self.cx.hide(&plain_id(&reply.text)?))
    }

    async fn metadata_request(&self, path: &str) -> Result<Request> {
        let token = self.metadata_token.get_or_try_init(|| self.read_metadata_token()).await?;
        let request = self.cx.metadata_request(Method::GET, &format!("/latest/meta-data/{path}"))?;
        Ok(request.header("x-aws-ec2-metadata-token", token.reveal()))
    }

    async fn metadata(&self, path: &str) -> Result<Reply> {
        self.cx.send_metadata(self.metadata_request(path).await?).await
    }

    /// A property of this instance's first interface.
    pub async fn own(&self, property: &str) -> Result<String> {
        let read = async {
            let mac = plain_id(&self.metadata("mac").await?.text)?;
            plain_id(&self.metadata(&format!("network/interfaces/macs/{mac}/{property}")).await?.text)
        };
        self.cx.remembered(property, read).await
    }

    async fn role(&self) -> Result<Value> {
        if let Some(known) = self.cx.recall(ROLE) {
            return serde_json::from_str(&known).map_err(|_| unexpected());
        }
        let roles = self.cx.send(self.metadata_request("iam/security-credentials/").await?).await?;
        let path = match roles.status {
            200 => format!("iam/security-credentials/{}", plain_id(&roles.text)?),
            404 => return Err(expected("token_file, or a role for the instance")),
            _ => return Err(unexpected()),
        };
        let reply = self.metadata(&path).await?;
        if let Ok(expires) = text(&reply.json["Expiration"]).parse() {
            self.cx.keep(ROLE, &reply.text, expires);
        }
        Ok(reply.json)
    }

    async fn login_from_role(&self) -> Result<Login> {
        let role = self.role().await?;
        let get = |key: &str| role[key].as_str().map(|value| self.cx.hide(value)).ok_or_else(unexpected);
        let keys = Keys { access: get("AccessKeyId")?, secret: get("SecretAccessKey")? };
        Ok(Login { keys, session: Some(get("Token")?) })
    }

    pub async fn send(&self, mut request: Request) -> Result<Reply> {
        let login = self.login.get_or_try_init(|| Box::pin(self.login_from_role())).await?;
        if let Some(session) = &login.session {
            request = request.header("x-amz-security-token", session.reveal());
        }
        self.cx.send(self.scheme.sign(&self.cx, request, &login.keys, &self.region)?).await
    }
}
