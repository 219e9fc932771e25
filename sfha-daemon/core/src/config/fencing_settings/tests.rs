use super::*;

fn bases(urls: &[&str]) -> Vec<String> {
    let proxmox = Proxmox {
        api_urls: urls.iter().map(|url| (*url).to_owned()).collect(),
        token_id: "a@pve!b".into(),
        token_secret_file: "/s".into(),
        trust: Trust::System,
        host: None,
    };
    proxmox.bases()
}

#[test]
fn the_url_of_the_api_can_be_written_in_many_ways() {
    for (written, base) in [
        ("https://pve:8006", "https://pve:8006"),
        ("https://pve:8006/", "https://pve:8006"),
        ("https://pve:8006/api2/json", "https://pve:8006"),
        ("https://pve:8006/api2/json/", "https://pve:8006"),
        ("https://pve:8006/api2/", "https://pve:8006"),
        ("https://pve:8006/#v1:0:18", "https://pve:8006"),
        ("https://proxy:443/pve/api2/json", "https://proxy:443/pve"),
        ("https://[fd00::10]:8006", "https://[fd00::10]:8006"),
    ] {
        assert_eq!(bases(&[written]), [base], "{written}");
    }
}

#[test]
fn without_a_port_8006_is_tried_at_every_host_before_443() {
    assert_eq!(bases(&["https://pve/api2/json"]), ["https://pve:8006", "https://pve"]);
    assert_eq!(bases(&["https://[fd00::10]/"]), ["https://[fd00::10]:8006", "https://[fd00::10]"]);
    assert_eq!(
        bases(&["https://pve1", "https://pve2:8007"]),
        ["https://pve1:8006", "https://pve2:8007", "https://pve1"]
    );
}

#[test]
fn one_fingerprint_is_stored_as_before() {
    let json = |pins: &[&str]| {
        serde_json::to_string(&Trust::pinned(pins.iter().map(|pin| (*pin).to_owned()).collect())).unwrap()
    };
    assert_eq!(json(&[]), r#""system""#);
    assert_eq!(json(&["AA"]), r#"{"fingerprint":"AA"}"#);
    assert_eq!(json(&["AA", "BB"]), r#"{"fingerprints":["AA","BB"]}"#);
}
