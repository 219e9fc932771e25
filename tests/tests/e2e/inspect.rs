//! What the console learns of services. All run on the first node, and the second one is asked for their logs.

use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use sfha_proto::ErrorCode;
use sfha_proto::inspect::{ContainerState, Found, Inspected, ServiceLog};
use sfha_proto::status::ServiceState;
use sfha_tests::cluster::{Cluster, MAX_WAIT, UnixSignal, install_in, socket};
use sfha_tests::database;
use sfha_tests::lab::{Debian, wait_for, wait_until};

use crate::containers::prepared;

/// The unit and the containers print what is appended to their file in `/root`.
const SERVICES: &str = r#"
touch /root/shop /root/wiki /root/terminal; mkdir /opt/idle /srv/shop
echo DB_PASS=hush-of-shop >/etc/default/shop
cat >/etc/systemd/system/shop.service <<END
[Service]
EnvironmentFile=/etc/default/shop
StateDirectory=shop
WorkingDirectory=/srv/shop
ReadWritePaths=/srv /tmp
ExecStart=sh -c 'setpriv --reuid=nobody busybox httpd -p 127.0.0.1:8181 -h /srv; exec tail -n0 -f /root/shop'
END
mkdir /srv/notes; cd /etc/systemd/system
printf '[Service]\nWorkingDirectory=/srv/notes\nExecStart=sleep 1d\n' >notes.service
printf '[Service]\nType=oneshot\nExecStart=true\n' >once.service
cp notes.service 'notes (copy).service'; cp notes.service notes@.service
cat >/srv/wiki/compose.yaml <<END
services:
  web:
    image: &image docker.io/library/nginx
    command: sh -c 'busybox httpd -h /www; busybox tail -n+1 -f /node/wiki'
    environment: {DB_PASS: hush-of-wiki, DB_NAME: "\${DB:-empty}", PRICE: "5\$\$"}
    ports: ["8080:80"]
    volumes: ["/root:/node:ro", "files:/files", "\${SPOOL:-/run/other}:/spool"]
    stop_signal: SIGKILL
  terminal:
    {image: *image, command: busybox tail -n+1 -f /node/terminal, tty: true, volumes: ["/root:/node:ro"], stop_signal: SIGKILL}
  silent: {image: *image, command: busybox sleep 1d, logging: {driver: none}, stop_signal: SIGKILL}
volumes: {files: {}}
END
echo 'services: {a: {image: a, ports: ["82:80"], volumes: ["./data:/data"]}}' >/opt/idle/docker-compose.yml
systemctl start shop redis-server; cd /srv/wiki; cp compose.yaml prod.yaml; echo A=b >prod.env
DB=real SPOOL=/run/spool docker-compose -p prod -f prod.yaml --env-file prod.env up -d
"#;

fn call<T: DeserializeOwned>(cluster: &Cluster, node: usize, method: &str, params: Value) -> T {
    serde_json::from_value(socket::request(cluster.node(node), method, params, MAX_WAIT).unwrap().unwrap())
        .unwrap()
}

fn found(cluster: &Cluster) -> Vec<String> {
    let all = call::<Found>(cluster, 0, "service.find", Value::Null).candidates.into_iter();
    all.map(|it| {
        format!("{} {} {:?} {} {:?} {:?}", it.unit, it.running, it.ports, it.bound_to_node, it.check, it.data)
            .replace('"', "")
    })
    .collect()
}

fn add(cluster: &Cluster, name: &str, rest: &str) {
    let command = format!("sfha service add {name} {rest} --yes");
    cluster.node(0).exec_within(5 * MAX_WAIT, &["sh", "-c", &command]).unwrap().ok().unwrap();
    let runs = || {
        cluster
            .look(1)
            .into_iter()
            .flat_map(|it| it.services)
            .any(|it| it.name == name && it.state == ServiceState::Active)
    };
    wait_until(name, MAX_WAIT, runs).unwrap();
}

fn log(cluster: &Cluster, name: &str, after: Option<&str>) -> ServiceLog {
    call(cluster, 1, "service.logs", json!({"name": name, "after": after}))
}

/// What a script adds to a log, which is followed until a line has `END`.
fn added(cluster: &Cluster, name: &str, script: &str) -> Vec<String> {
    let (mut cursor, mut lines) = (log(cluster, name, None).cursor, Vec::new());
    cluster.node(0).sh(script).unwrap();
    let has_ended = || {
        let next = log(cluster, name, Some(&cursor));
        cursor = next.cursor;
        lines.extend(next.lines.into_iter().map(|it| it.text));
        lines.iter().any(|it| it.contains("END"))
    };
    wait_until(name, MAX_WAIT, has_ended).unwrap_or_else(|error| panic!("{error}: {:?}", lines.last()));
    lines
}

fn check_output(cluster: &Cluster, name: &str, file: &str) {
    added(cluster, name, &format!("echo END >>/root/{file}"));
    let script = format!(
        r"exec >>/root/{file}; printf '\033[31mred\033[0m \377 hush-of-{name} pg://me:hush@db\n'
        head -c 2000000 /dev/zero | tr '\0' x; echo; seq 4500; echo END"
    );
    let lines = added(cluster, name, &script);
    assert_eq!(lines[0], "red \u{fffd} (hidden) pg://me:(hidden)@db");
    let numbers: Vec<u32> = lines.iter().flat_map(|it| it.parse()).collect();
    assert!(numbers.iter().copied().eq(1..=4500), "{file}: {} lines", numbers.len());
    assert_eq!(lines[1], "x".repeat(4096) + "…");
    assert_eq!(log(cluster, name, None).lines.len(), 200);
}

#[test]
#[ignore = "needs the lab"]
fn services_are_found_and_their_logs_are_read_from_another_node() {
    let cluster = &prepared(Debian::Bookworm, "inspect", 3, "docker", &["docker.io", "docker-compose"]);
    let holder = cluster.node(0);
    install_in(holder, "redis-server").unwrap();
    (0..2).for_each(|node| database::install(cluster.node(node), "").unwrap());
    holder.sh(SERVICES).unwrap();
    let expected = [
        "compose:/srv/wiki true [8080] false Some(http://127.0.0.1:8080/) [prod_files]",
        "compose:/opt/idle false [82] false None [/opt/idle/data]",
        "postgresql:15/main true [5432] false None []",
        "redis:default true [6379] true None []",
        "shop.service true [8181] true Some(tcp:127.0.0.1:8181) [/srv/shop, /var/lib/shop]",
        "notes.service false [] false None [/srv/notes]",
    ];
    assert_eq!(found(cluster), expected);
    cluster.lab().client().exec_ok(&["ip", "addr", "add", "10.77.0.240/24", "dev", "eth0"]).unwrap();
    let Found { lan_address, mesh_address, .. } = call(cluster, 2, "service.find", Value::Null);
    assert_eq!(lan_address.unwrap(), "10.77.0.239/24");
    cluster.sfha(0, &["vip", "add", "inner", &mesh_address.unwrap()]).unwrap().ok().unwrap();

    add(cluster, "shop", "shop --only node1");
    holder.write_file("/root/wiki.yml", "services: [{name: wiki, unit: 'compose:/srv/wiki'}]").unwrap();
    for (option, remedy) in [
        ("--project-name", "COMPOSE_PROJECT_NAME=prod"),
        ("--file", "COMPOSE_FILE=prod.yaml"),
        ("--env-file", "A=b"),
        ("DB_NAME", "DB=real"),
        ("/spool", "SPOOL=/run/spool"),
    ] {
        for command in ["service add wiki compose:/srv/wiki --local-data", "apply /root/wiki.yml"] {
            let said = holder.sh(&format!("! sfha {command} --yes 2>&1")).unwrap();
            assert!(said.contains(option), "{said}");
        }
        holder.sh(&format!("echo {remedy} >>/srv/wiki/.env")).unwrap();
    }
    add(cluster, "wiki", "compose:/srv/wiki --only node1 --local-data");
    add(cluster, "db", "postgresql:15/main --only node1,node2");
    add(cluster, "cache", "redis-server --only node1");
    add(cluster, "agent", "ocf:heartbeat:Dummy --only node1");
    assert_eq!(found(cluster), [expected[1], expected[5]]);
    assert_eq!(holder.sh("/usr/bin/docker volume ls -q").unwrap(), "prod_files\n");

    let test = |resource| {
        call::<Value>(
            cluster,
            1,
            "check.test",
            json!({"target": "http://127.0.0.1:8080/", "resource": resource}),
        )
    };
    assert_eq!(test("wiki"), json!({"node": "node1", "error": null}));
    assert_eq!(test("new"), json!({"node": "node2", "error": "refused"}));

    let has_source = |name, source: &str| log(cluster, name, None).lines.iter().any(|it| it.source == source);
    assert!(has_source("wiki", "sfhad") && has_source("db", "postgres") && has_source("agent", "systemd"));
    assert!(!format!("{:?}", log(cluster, "db", None)).contains("Started sfha-driver"));
    for (name, file) in [("shop", "shop"), ("wiki", "wiki"), ("wiki", "terminal")] {
        check_output(cluster, name, file);
    }
    let warned = holder.sh("sfha --lang en service logs wiki 2>&1 >/dev/null").unwrap();
    assert!(warned.contains("Cannot read the output of silent."), "{warned}");
    check_databases(cluster);
    check_failures(cluster);

    let reader = holder
        .sh("! setpriv --reuid=nobody --regid=sfha --clear-groups sfha --json service logs shop 2>&1")
        .unwrap();
    assert!(reader.contains("not-permitted"), "{reader}");
    cluster.node(2).sh("systemctl stop sfha").unwrap();
    for (name, node, code) in [
        ("db", "node3", ErrorCode::Unreachable),
        ("db", "none", ErrorCode::NotFound),
        ("ssh", "node1", ErrorCode::NotFound),
    ] {
        let refused = socket::request(holder, "service.logs", json!({"name": name, "node": node}), MAX_WAIT);
        assert_eq!(refused.unwrap().unwrap_err().code, code);
    }
}

fn check_databases(cluster: &Cluster) {
    let lines =
        added(cluster, "db", r#"! runuser -u postgres -- psql -c "alter role nemo password 'hush' -- END""#);
    assert!(lines.concat().contains("password '(hidden)'"), "{lines:?}");
    let text = |name| format!("{:?}", log(cluster, name, None));
    assert!(text("cache").contains("Ready to accept"));
    for (name, file) in [("db", "postgresql/postgresql-15-main"), ("cache", "redis/redis-server")] {
        let link = format!(
            "echo linked-text >/srv/other; chmod 644 /srv/other; ln -sf /srv/other /var/log/{file}.log"
        );
        cluster.node(0).sh(&link).unwrap();
        assert!(text(name).contains("linked-text"));
        cluster.node(0).sh("chmod 640 /srv/other").unwrap();
        assert!(!text(name).contains("linked-text"), "{name} shows a file of root");
    }
}

fn check_failures(cluster: &Cluster) {
    let inspect = |name| call::<Inspected>(cluster, 1, "service.inspect", json!({"name": name}));
    let containers: Vec<_> =
        inspect("wiki").containers.into_iter().map(|it| (it.service, it.state)).collect();
    assert_eq!(containers, ["silent", "terminal", "web"].map(|it| (it.to_owned(), ContainerState::Running)));

    for (verb, problems) in [("pause", 1), ("unpause", 0)] {
        cluster.node(0).sh(&format!("/usr/bin/docker {verb} prod_web_1")).unwrap();
        let shown = || Some(cluster.look(1)?.services.iter().flat_map(|it| &it.container_problems).count());
        wait_until(verb, MAX_WAIT, || shown() == Some(problems)).unwrap();
    }

    assert_eq!(inspect("shop"), Inspected::default());
    cluster.signal(0, "shop", UnixSignal::SIGKILL).unwrap();
    wait_for("the failure", MAX_WAIT, || inspect("shop").last_failure).unwrap();
    let cursor = log(cluster, "wiki", None).cursor;
    cluster.signal(0, "docker", UnixSignal::SIGSTOP).unwrap();
    assert_eq!(found(cluster).len(), 2);
    let cursor = log(cluster, "wiki", Some(&cursor)).cursor;
    cluster.signal(0, "docker", UnixSignal::SIGCONT).unwrap();
    assert!(log(cluster, "wiki", Some(&cursor)).lines.iter().all(|it| it.source == "sfhad"));

    added(cluster, "shop", "(seq 50; echo END) >>/root/shop");
    let failure = inspect("shop").last_failure.unwrap();
    assert!(
        failure.node == "node1" && failure.lines.iter().any(|it| it.text.contains("9/KILL")),
        "{failure:?}"
    );
}
