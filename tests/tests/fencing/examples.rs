//! The examples of the pages about webhooks, against servers that answer as the devices are documented to.

use std::io::{BufRead as _, BufReader};
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use sfha_config::Context;
use sfha_core::config::fencing_settings::{FencingSettings, Level};
use sfha_core::fencing::{Power, PowerCall};
use sfha_daemon::actuators::fencing::{call, driver};
use sfha_proto::Secret;
use sfha_tests::pages::root;

use super::secret_file;
use super::webhook::serve;

const CALL_TIMEOUT: Duration = Duration::from_secs(20);

/// The code blocks of that language below a heading of the English page.
fn blocks(heading: &str, language: &str) -> Vec<String> {
    let page = std::fs::read_to_string(root().join("docs/en/webhooks.md")).unwrap();
    let section = page.split("\n## ").find(|section| section.starts_with(heading)).unwrap().to_owned();
    let fence = format!("```{language}\n");
    let starts = section.split(&fence).skip(1);
    starts.map(|block| block.split("```").next().unwrap().to_owned()).collect()
}

fn read(example: &str) -> FencingSettings {
    let text = format!("cluster: {{name: prod}}\nnode: {{name: node1}}\n{example}");
    let checked = sfha_config::check(&text, &Context::default()).in_file(0o600);
    assert!(checked.findings.is_empty(), "{:#?}\n{example}", checked.findings);
    checked.valid().unwrap().shared.stonith.clone()
}

/// Sends all requests of the example to this address.
fn redirect(settings: &mut FencingSettings, address: SocketAddr, headers: &Path) {
    let webhook = settings.webhook.as_mut().unwrap();
    let urls = [Some(&mut webhook.fence_url), webhook.unfence_url.as_mut(), webhook.status_url.as_mut()];
    for url in urls.into_iter().flatten() {
        let path = url.reveal().splitn(4, '/').nth(3).unwrap().to_owned();
        *url = Secret::new(format!("http://{address}/{path}"));
    }
    if webhook.headers_file.is_some() {
        webhook.headers_file = Some(headers.to_owned());
    }
}

/// Switches `node1` off and on, and asks for its status in between.
async fn drive(example: &str, address: SocketAddr) {
    let folder = tempfile::tempdir().unwrap();
    let mut settings = read(example);
    redirect(&mut settings, address, &secret_file(folder.path(), "headers", "Authorization: Bearer hush\n"));
    let driver = driver(&settings, &Level::Webhook).unwrap().unwrap();
    assert_eq!(driver.test("node1").await.unwrap(), Power::On, "{example}");
    // A node that is off already can be switched off, too.
    for (switch, expected) in
        [(PowerCall::Off, Power::Off), (PowerCall::Off, Power::Off), (PowerCall::On, Power::On)]
    {
        call(&*driver, "node1", switch, CALL_TIMEOUT).await.unwrap();
        assert_eq!(
            call(&*driver, "node1", PowerCall::Status, CALL_TIMEOUT).await.unwrap(),
            expected,
            "{example}"
        );
    }
}

/// A device that starts with its outlet on. `answer` returns the body for a request; it may switch the outlet.
fn device(mut answer: impl FnMut(&str, &mut bool) -> Option<String> + Send + 'static) -> SocketAddr {
    let mut is_on = true;
    let (address, _) = serve(move |request| {
        let request = request.trim_end_matches(" HTTP/1.1");
        Some(match answer(request, &mut is_on) {
            Some(body) => format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{body}", body.len()),
            None => "HTTP/1.1 404 Not Found\r\ncontent-length: 0\r\n\r\n".to_owned(),
        })
    });
    address
}

#[tokio::test]
async fn the_example_for_tasmota_switches_a_plug() {
    let plug = device(|request, is_on| {
        match request {
            "GET /cm?cmnd=Power%20Off" => *is_on = false,
            "GET /cm?cmnd=Power%20On" => *is_on = true,
            "GET /cm?cmnd=Power" => {}
            _ => return None,
        }
        Some(format!("{{\"POWER\":\"{}\"}}", if *is_on { "ON" } else { "OFF" }))
    });
    drive(&blocks("Tasmota", "yaml")[0], plug).await;
}

#[tokio::test]
async fn the_examples_for_shelly_switch_a_relay() {
    let first = device(|request, is_on| {
        match request {
            "GET /relay/0?turn=off" => *is_on = false,
            "GET /relay/0?turn=on" => *is_on = true,
            "GET /relay/0" => {}
            _ => return None,
        }
        Some(format!("{{\"ison\":{is_on},\"has_timer\":false,\"overpower\":false,\"source\":\"http\"}}"))
    });
    let second = device(|request, is_on| {
        let was_on = *is_on;
        match request {
            "GET /rpc/Switch.Set?id=0&on=false" => *is_on = false,
            "GET /rpc/Switch.Set?id=0&on=true" => *is_on = true,
            "GET /rpc/Switch.GetStatus?id=0" => {
                return Some(format!(
                    "{{\"id\":0,\"source\":\"HTTP_in\",\"output\":{is_on},\"apower\":0.0}}"
                ));
            }
            _ => return None,
        }
        Some(format!("{{\"was_on\":{was_on}}}"))
    });
    let examples = blocks("Shelly", "yaml");
    drive(&examples[0], first).await;
    drive(&examples[1], second).await;
}

#[tokio::test]
async fn the_example_for_hetzner_cloud_switches_a_server() {
    let api = device(|request, is_on| {
        match request {
            "POST /v1/servers/4711/actions/poweroff" => *is_on = false,
            "POST /v1/servers/4711/actions/poweron" => *is_on = true,
            "GET /v1/servers/4711" => {
                let status = if *is_on { "running" } else { "off" };
                return Some(format!(
                    "{{\"server\":{{\"id\":4711,\"name\":\"a\",\"status\":\"{status}\"}}}}"
                ));
            }
            _ => return None,
        }
        Some("{\"action\":{\"id\":13,\"status\":\"running\",\"progress\":0,\"error\":null}}".to_owned())
    });
    drive(&blocks("Hetzner Cloud", "yaml")[0], api).await;
}

/// Ends the script with its test.
struct Script(Child);

impl Drop for Script {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Runs a script of the page on a free port of this machine. It finds programs and modules in the folder.
fn run(script: &str, folder: &Path) -> (Script, SocketAddr) {
    let key = folder.join("key");
    std::fs::write(&key, "hush\n").unwrap();
    let serve = "ThreadingHTTPServer((\"192.168.1.5\", 8099), Power).serve_forever()";
    let here = "server = ThreadingHTTPServer((\"127.0.0.1\", 0), Power)\n\
                print(server.server_port, flush=True)\nserver.serve_forever()";
    assert!(script.contains(serve) && script.contains("/etc/power.key"), "{script}");
    let script = script.replace(serve, here).replace("/etc/power.key", key.to_str().unwrap());
    let path = format!("{}:{}", folder.display(), std::env::var("PATH").unwrap());
    let mut child = Command::new("/usr/bin/python3")
        .args(["-c", &script])
        .env("PATH", path)
        .env("PYTHONPATH", folder)
        .current_dir(folder)
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut port = String::new();
    BufReader::new(child.stdout.take().unwrap()).read_line(&mut port).unwrap();
    (Script(child), SocketAddr::from(([127, 0, 0, 1], port.trim().parse().unwrap())))
}

#[tokio::test]
#[ignore = "needs Debian's fence-agents"]
async fn the_script_for_libvirt_and_ovhcloud_switches_machines() {
    const VIRSH: &str = "#!/bin/sh\n[ \"$2\" = node1 ] || exit 1\ncase $1 in\n\
        domstate) cat state; echo;;\n\
        destroy) grep -q running state && echo 'shut off' >state;;\n\
        start) echo running >state;;\nesac\n";
    const OVH: &str = "class Client:\n    state = 'running'\n    def get(self, path):\n        \
        assert path == '/vps/node1'\n        return {'name': 'node1', 'state': Client.state}\n    \
        def post(self, path):\n        \
        states = {'/vps/node1/stop': 'stopped', '/vps/node1/start': 'running'}\n        \
        if states[path] == Client.state: raise Exception('already so')\n        Client.state = states[path]\n";
    let folder = tempfile::tempdir().unwrap();
    let virsh = folder.path().join("virsh");
    std::fs::write(&virsh, VIRSH).unwrap();
    std::fs::set_permissions(&virsh, std::fs::Permissions::from_mode(0o755)).unwrap();
    std::fs::write(folder.path().join("state"), "running\n").unwrap();
    std::fs::write(folder.path().join("ovh.py"), OVH).unwrap();
    let (settings, script) = (&blocks("libvirt", "yaml")[0], &blocks("libvirt", "python")[0]);
    let (_script, address) = run(script, folder.path());
    drive(settings, address).await;
    let (head, rest) = script.split_once("def virsh(").unwrap();
    let (_, class) = rest.split_once("class Power").unwrap();
    let script = format!("{head}{}\nclass Power{class}", blocks("OVHcloud", "python")[0]);
    let (_script, address) = run(&script, folder.path());
    drive(settings, address).await;
}

#[test]
fn the_examples_are_the_same_in_both_languages() {
    let settings = |page: &str| {
        let text = std::fs::read_to_string(root().join(page)).unwrap();
        text.split("```yaml\n")
            .skip(1)
            .map(|block| read(block.split("```").next().unwrap()))
            .collect::<Vec<_>>()
    };
    let english = settings("docs/en/webhooks.md");
    assert!(!english.is_empty());
    assert_eq!(english, settings("docs/fr/webhooks.md"));
}
