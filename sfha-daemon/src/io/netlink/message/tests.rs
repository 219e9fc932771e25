use std::path::Path;

use super::*;

const VIP: &str = "192.0.2.100/32";

fn old_kernel() -> Ownership {
    Ownership::of_kernel("5.10.0-30-amd64")
}

/// The message of a kernel without tags.
fn untagged(address: &str, flags: AddressFlags) -> AddressMessage {
    let mut message = address_message(7, address.parse().unwrap(), None);
    message.attributes.push(AddressAttribute::Flags(flags));
    message
}

fn state(line: &str) -> StateFile {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), line).unwrap();
    StateFile::load(file.path())
}

fn ours(ownership: &Ownership, message: &AddressMessage, vips: &StateFile) -> bool {
    ownership.address(message, vips, |_| "eth0".to_owned()).unwrap().ours
}

#[test]
fn kernels_from_5_18_on_have_tags() {
    for (release, has) in [
        ("5.18.0", true),
        ("6.1.0-9-amd64", true),
        ("5.17.15", false),
        ("4.19", false),
        ("10.0-rc1", true),
        ("", false),
    ] {
        assert_eq!(Ownership::of_kernel(release).has_tags(), has, "{release}");
    }
}

#[test]
fn a_backported_tag_is_detected() {
    let ownership = old_kernel();
    ownership.learn(&[untagged(VIP, AddressFlags::empty())]);
    assert!(!ownership.has_tags());
    ownership.learn(&[address_message(7, VIP.parse().unwrap(), Some(2))]);
    assert!(ownership.has_tags());
}

#[test]
fn only_addresses_with_the_tag_belong_to_sfha() {
    let ownership = Ownership::of_kernel("6.1");
    let vips = state("eth0 192.0.2.100\n");
    let mut message = address_message(7, VIP.parse().unwrap(), Some(2));
    assert!(ours(&ownership, &message, &vips));
    assert!(ours(&ownership, &message, &StateFile::load(Path::new("/nonexistent"))));
    for other in [0, 1, 2, 3, 0x5e, 0xff] {
        message.attributes.retain(|attribute| !matches!(attribute, AddressAttribute::Protocol(_)));
        message.attributes.push(AddressAttribute::Protocol(other.into()));
        assert!(!ours(&ownership, &message, &vips), "{other}");
    }
    // Another program has replaced the address since it was listed.
    assert!(!ours(&ownership, &untagged(VIP, AddressFlags::NoPrefixRoute), &vips));
}

#[test]
fn without_tags_the_state_file_decides_for_addresses_that_look_like_vips() {
    let ownership = old_kernel();
    let listed = state("eth0 192.0.2.100\neth0 fd00::100\n");
    let flags = AddressFlags::NoPrefixRoute;
    assert!(ours(&ownership, &untagged(VIP, flags), &listed));
    assert!(ours(&ownership, &untagged("fd00::100/128", flags | AddressFlags::NoDad), &listed));

    assert!(!ours(&ownership, &untagged("192.0.2.101/32", flags), &listed), "not listed");
    assert!(!ours(&ownership, &untagged(VIP, flags), &state("eth1 192.0.2.100\n")), "other interface");
    assert!(!ours(&ownership, &untagged("192.0.2.100/24", flags), &listed), "with a subnet");
    assert!(!ours(&ownership, &untagged(VIP, AddressFlags::empty()), &listed), "with a route");
    assert!(!ours(&ownership, &untagged(VIP, flags | AddressFlags::Permanent), &listed), "permanent");
}

#[test]
fn the_local_address_of_a_point_to_point_link_is_used() {
    let mut message = untagged("10.0.0.1/32", AddressFlags::Permanent);
    message.attributes.retain(|attribute| !matches!(attribute, AddressAttribute::Address(_)));
    message.attributes.insert(0, AddressAttribute::Address("10.0.0.2".parse().unwrap()));
    assert_eq!(address_of(&message), Some("10.0.0.1/32".parse().unwrap()));
}
