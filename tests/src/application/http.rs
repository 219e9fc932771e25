//! One upload, through the application's own API.

use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpStream};
use std::time::Duration;

use anyhow::{Result, ensure};
use nix::sys::socket::{setsockopt, sockopt};

use super::Application;
use crate::cluster::MAX_WAIT;
use crate::rng::Rng;

const PORT: u16 = 8080;
const CONNECT_TIMEOUT: Duration = Duration::from_millis(200);

/// `admin:example`
const WORDPRESS_LOGIN: &str = "YWRtaW46ZXhhbXBsZQ==";

/// A file whose content follows from its number.
#[derive(Debug, Clone, Copy)]
pub(super) enum Upload {
    /// 8 kB, too much for btrfs to keep in its metadata.
    Small(usize),
    /// 64 MB.
    Large(usize),
}

impl Upload {
    pub(super) fn name(self) -> String {
        match self {
            Self::Small(number) => format!("Small{number}.txt"),
            Self::Large(number) => format!("Large{number}.txt"),
        }
    }

    pub(super) fn content(self) -> Vec<u8> {
        let (number, lines, times) = match self {
            Self::Small(number) => (number, 5, 100),
            Self::Large(number) => (number, 62_500, 64),
        };
        let mut rng = Rng::new(number as u64);
        let lines: Vec<_> = (0..lines).map(|_| format!("{:015x}\n", rng.below(1 << 60))).collect();
        lines.concat().repeat(times).into_bytes()
    }

    /// Succeeds if the application acknowledges it.
    pub(super) fn send(self, application: Application, to: Ipv4Addr) -> Result<()> {
        let (name, content) = (self.name(), self.content());
        let (answer, acknowledgement) = match application {
            Application::Plain => (post(to, &format!("/cgi-bin/upload?{name}"), "", &content)?, "stored"),
            Application::WordPress => {
                let headers = format!(
                    "Authorization: Basic {WORDPRESS_LOGIN}\r\nContent-Type: text/plain\r\n\
                     Content-Disposition: attachment; filename={name}\r\n"
                );
                (post(to, "/?rest_route=/wp/v2/media", &headers, &content)?, " 201 Created")
            }
            Application::MediaWiki => {
                let part = "--part\r\nContent-Disposition: form-data; name=";
                let form = format!("{part}token\r\n\r\n+\\\r\n{part}file; filename={name}\r\n\r\n");
                let body = [form.as_bytes(), &content, b"\r\n--part--\r\n"].concat();
                let path = format!("/api.php?action=upload&format=json&ignorewarnings=1&filename={name}");
                (
                    post(to, &path, "Content-Type: multipart/form-data; boundary=part\r\n", &body)?,
                    r#""Success""#,
                )
            }
        };
        ensure!(answer.contains(acknowledgement), "{answer}");
        Ok(())
    }
}

fn post(to: Ipv4Addr, path: &str, headers: &str, body: &[u8]) -> Result<String> {
    let mut stream = TcpStream::connect_timeout(&(to, PORT).into(), CONNECT_TIMEOUT)?;
    // Waits for a slow server, but not for a dead one.
    setsockopt(&stream, sockopt::KeepAlive, &true)?;
    setsockopt(&stream, sockopt::TcpKeepIdle, &1)?;
    setsockopt(&stream, sockopt::TcpKeepInterval, &1)?;
    setsockopt(&stream, sockopt::TcpKeepCount, &2)?;
    stream.set_read_timeout(Some(MAX_WAIT))?;
    stream.set_write_timeout(Some(MAX_WAIT))?;
    let head =
        format!("POST {path} HTTP/1.0\r\nHost: localhost\r\n{headers}Content-Length: {}\r\n\r\n", body.len());
    stream.write_all(&[head.as_bytes(), body].concat())?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    Ok(answer)
}
