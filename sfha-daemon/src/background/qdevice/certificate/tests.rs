use std::process::{Command, Output};

use super::*;

const SECRET: &[u8] = b"the secret of the cluster";

/// The machine of the device: Debian's own program, with its folder below `root`. `None` if it is not installed.
struct Device {
    root: tempfile::TempDir,
    program: String,
}

impl Device {
    fn new() -> Self {
        let program =
            fs::read_to_string("/usr/bin/corosync-qnetd-certutil").expect("corosync-qnetd is installed");
        let root = tempfile::tempdir().unwrap();
        let ours = format!("CONFIG_DIR=\"{}\"", root.path().display());
        let program = program.replace("CONFIG_DIR=\"/etc/corosync/qnetd\"", &ours);
        assert!(program.contains(&ours), "its folder has another name");
        let device = Self { root, program };
        device.run(&["-i"]);
        device
    }

    fn run(&self, args: &[&str]) -> Output {
        let output =
            Command::new("bash").args(["-c", &self.program, "certutil"]).args(args).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        output
    }

    /// Signs a request. Returns both certificates, with what `corosync-qnetd-certutil` writes around the first.
    fn sign(&self, request: &[u8]) -> String {
        let file = self.root.path().join("request");
        fs::write(&file, request).unwrap();
        self.run(&["-s", "-c", file.to_str().unwrap(), "-n", "prod"]);
        let database = self.root.path().join("nssdb");
        let authority = fs::read_to_string(database.join("qnetd-cacert.crt")).unwrap();
        let signed = STANDARD.encode(fs::read(database.join("cluster-prod.crt")).unwrap());
        format!("{authority}{BEGIN}\n{signed}\n{END}\n")
    }
}

fn node() -> (tempfile::TempDir, Paths) {
    let root = tempfile::tempdir().unwrap();
    let paths = Paths::under(root.path());
    fs::create_dir_all(paths.run()).unwrap();
    (root, paths)
}

/// Whether corosync-qdevice finds its certificate and key in the database, signed by its authority.
async fn is_usable(paths: &Paths) -> bool {
    let database = Database { folder: paths.device_database() };
    let checks = [&["-K", "-n", CERTIFICATE][..], &["-V", "-e", "-u", "C", "-n", CERTIFICATE]];
    for check in checks {
        if database.certutil(check).await.is_err() {
            return false;
        }
    }
    true
}

#[tokio::test]
#[ignore = "needs corosync-qnetd"]
async fn a_certificate_that_the_device_signed_is_installed_on_every_node() {
    let device = Device::new();
    let (_root, first) = node();
    let asked = request(&first, "prod").await.unwrap();
    assert_eq!(request(&first, "prod").await.unwrap(), asked, "the answer may be on its way");
    let certificate = accept(&first, SECRET, &device.sign(&asked)).await.unwrap();
    forget_request(&first).unwrap();
    assert!(!first.device_request().exists());

    let (_other_root, second) = node();
    for paths in [&first, &second] {
        install(paths, SECRET, &certificate).await.unwrap();
        assert!(is_installed(paths, Some(&certificate)) && is_usable(paths).await);
        let others = fs::metadata(paths.device_database()).unwrap();
        assert_eq!(std::os::unix::fs::PermissionsExt::mode(&others.permissions()) & 0o077, 0);
    }
    assert!(install(&node().1, b"another secret", &certificate).await.is_err());
    uninstall(&second).unwrap();
    assert!(!second.device_database().exists());
}

#[tokio::test]
#[ignore = "needs corosync-qnetd"]
async fn a_certificate_for_another_request_or_from_another_device_is_refused() {
    let (device, other) = (Device::new(), Device::new());
    let (_root, paths) = node();
    let reason = async |certificates: &str| {
        let failure = accept(&paths, SECRET, certificates).await.unwrap_err();
        assert_eq!(failure.code, ErrorCode::DeviceCertificate);
        failure.details["reason"].as_str().unwrap().to_owned()
    };
    let (_other_root, other_node) = node();
    let foreign = device.sign(&request(&other_node, "prod").await.unwrap());
    assert_eq!(reason(&foreign).await, "no-request");
    let asked = request(&paths, "prod").await.unwrap();
    assert_eq!(reason(&foreign).await, "request");
    assert_eq!(reason("no certificate").await, "format");
    let (signed, authority) = (device.sign(&asked), other.sign(&asked));
    let mixed = format!("{}{}", blocks(&authority)[0], blocks(&signed)[1]);
    assert_eq!(reason(&mixed).await, "authority");
    assert!(accept(&paths, SECRET, &signed).await.is_ok(), "the right one after wrong ones");
}

#[tokio::test]
#[ignore = "needs corosync-qnetd"]
async fn a_database_made_by_hand_comes_back_when_the_device_goes() {
    let device = Device::new();
    let (_root, paths) = node();
    let by_hand = paths.device_database().join("cert9.db");
    files::write_atomic(&by_hand, b"by hand", 0o600).unwrap();
    uninstall(&paths).unwrap();
    assert!(by_hand.exists());
    for _ in 0..2 {
        let asked = request(&paths, "prod").await.unwrap();
        let certificate = accept(&paths, SECRET, &device.sign(&asked)).await.unwrap();
        install(&paths, SECRET, &certificate).await.unwrap();
        forget_request(&paths).unwrap();
    }
    uninstall(&paths).unwrap();
    assert_eq!(fs::read(&by_hand).unwrap(), b"by hand");
}
