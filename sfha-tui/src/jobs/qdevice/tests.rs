use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use super::*;

/// Programs that stand in for those on the device's machine, and its folder.
fn device(certutil: &str) -> (tempfile::TempDir, String) {
    let root = tempfile::tempdir().unwrap();
    let programs = root.path().join("bin");
    fs::create_dir_all(&programs).unwrap();
    let program = programs.join("corosync-qnetd-certutil");
    fs::write(&program, format!("#!/bin/sh\ncd \"{}\"\n{certutil}\n", root.path().display())).unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    let authority =
        format!("Subject: QNet CA\n{}", "-----BEGIN CERTIFICATE-----\nCA\n-----END CERTIFICATE-----\n");
    fs::write(root.path().join("qnetd-cacert.crt"), authority).unwrap();
    let asked = QdeviceRequest { cluster: "prod".to_owned(), request: "cmVxdWVzdA==".repeat(20) };
    let script = signing_script(&asked).replace("/etc/corosync/qnetd/nssdb", root.path().to_str().unwrap());
    (root, format!("PATH=\"{}:$PATH\"\n{script}", programs.display()))
}

fn args(ssh: &Path) -> Ssh {
    Ssh { program: ssh.display().to_string(), user: "root".to_owned(), has_terminal: true }
}

/// Runs what follows the host, like ssh.
fn ssh(folder: &Path) -> std::path::PathBuf {
    let program = folder.join("ssh");
    fs::write(&program, "#!/bin/sh\ntest \"$1\" = root@192.0.2.9 || exit 9\nshift\nexec \"$@\"\n").unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    program
}

#[test]
fn the_script_returns_both_certificates_over_ssh() {
    // It reads its standard input, which is the rest of the script.
    let (root, script) = device("cat >/dev/null; cat \"$3\" >request; printf signed >cluster-\"$5\".crt");
    let found = sign(&args(&ssh(root.path())), "192.0.2.9", &script).unwrap();
    let block = |text: &str| format!("-----BEGIN CERTIFICATE-----\n{text}\n-----END CERTIFICATE-----\n");
    assert_eq!(found, format!("{}{}", block("CA"), block("c2lnbmVk")));
    assert_eq!(fs::read_to_string(root.path().join("request")).unwrap(), "request".repeat(20));
}

#[test]
fn a_request_that_is_not_signed_is_an_error() {
    let (root, script) = device("echo no >&2; : >cluster-prod.crt");
    let problem = sign(&args(&ssh(root.path())), "192.0.2.9", &script).unwrap_err();
    assert_eq!(problem.code, "qdevice-not-signed");
    let problem = sign(&args(&ssh(root.path())), "-oProxyCommand=x", &script).unwrap_err();
    assert_eq!(problem.exit, 2);
}
