//! The file of `sfha apply`.

use sfha_proto::config::FindingCode;

use crate::{Context, Shared, check, check_shared};

const VIP: &str = "vips: [{name: web, ip: 192.0.2.10/24}]\n";

fn current() -> Shared {
    let text = "cluster: {name: prod}\nnode: {name: n}\nvips: [{name: old, ip: 192.0.2.11/24}]\n\
                corosync: {qdevice: {host: 192.0.2.9}}\nstonith: {enabled: true, provider: watchdog}\n";
    check(text, &Context::default()).valid().expect("a valid file").shared.clone()
}

#[test]
fn it_replaces_the_resources_and_keeps_fencing_and_the_device_unless_it_names_them() {
    let read =
        |text: &str| check_shared(text, &Context::default(), &current()).valid().unwrap().shared.clone();
    let wanted = read(VIP);
    assert_eq!(wanted.vips.keys().collect::<Vec<_>>(), ["web"]);
    assert_eq!((wanted.stonith, wanted.qdevice), (current().stonith, current().qdevice));
    assert_eq!(read("vips: []\nstonith:\ncorosync: {}\n"), Shared::default());
}

#[test]
fn it_is_refused_if_it_is_empty_or_for_one_node_or_another_cluster() {
    let context = Context { cluster: Some("prod"), ..Context::default() };
    for (text, wanted) in [
        (String::new(), Some(FindingCode::NoSection)),
        ("---\n# nothing\n".to_owned(), Some(FindingCode::NoSection)),
        ("{}".to_owned(), Some(FindingCode::NoSection)),
        (format!("node: {{name: n}}\n{VIP}"), Some(FindingCode::LocalSection)),
        (format!("{VIP}hooks: []\n"), Some(FindingCode::LocalSection)),
        ("cluster: {name: test}".to_owned(), Some(FindingCode::OtherCluster)),
        ("cluster: {name: prod}".to_owned(), None),
        ("cluster: {failback: false}".to_owned(), None),
    ] {
        let codes: Vec<_> = check_shared(&text, &context, &current()).errors().map(|it| it.code).collect();
        assert_eq!(codes, Vec::from_iter(wanted), "{text}");
    }
}

#[test]
fn it_may_be_the_whole_file_of_any_node() {
    let context = Context { cluster: Some("prod"), node: Some("here"), ..Context::default() };
    let text = crate::new_isolated_file("prod", "other") + VIP + "logging: {level: debug}\n";
    let checked = check_shared(&text, &context, &current());
    assert_eq!(checked.valid().unwrap().shared.vips.keys().collect::<Vec<_>>(), ["web"]);
    assert_eq!(Vec::from_iter(checked.warnings().map(|it| &it.key)), ["logging"]);
}
