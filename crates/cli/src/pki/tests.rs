//! The command line in one process: what is written, what is refused, and that no input makes it
//! panic.

use std::os::unix::fs::PermissionsExt as _;
use std::sync::LazyLock;

use proptest::prelude::*;
use tempfile::TempDir;

use super::*;

fn pki(dir: &TempDir, line: &str) -> Result<Answer, Failure> {
    let node = dir.path().to_str().expect("a path in UTF-8");
    let words = ["pki", "--node", node].into_iter().chain(line.split(' '));
    Cli::try_parse_from(words)
        .map_err(|error| Failure::Usage(error.to_string()))?
        .execute()
}

fn text(dir: &TempDir, line: &str) -> String {
    pki(dir, line).expect(line).text
}

fn refusal(dir: &TempDir, line: &str) -> String {
    match pki(dir, line).expect_err(line) {
        Failure::Usage(reason) => reason,
        other => panic!("{line}: {other:?}"),
    }
}

fn dir() -> TempDir {
    tempfile::tempdir().expect("a temporary directory")
}

#[test]
fn a_request_and_its_key_are_listed_inspected_and_match() {
    let dir = dir();
    let said = text(
        &dir,
        "csr xmpp1 CN:example.test subAltName:xmpp1.example.test,192.0.2.1 O:Example",
    );
    assert!(
        said.contains("xmpp1.csr") && said.contains("Next: "),
        "{said}"
    );
    let heading = "User supplied certificates and keys:\n";
    assert_eq!(
        text(&dir, "list"),
        format!("{heading}xmpp1.csr\nxmpp1.key\n")
    );
    let key = dir.path().join("xmpp1.key");
    let mode = std::fs::metadata(&key).expect("written").permissions();
    assert_eq!(mode.mode() & 0o777, 0o600);
    let shown = text(&dir, "inspect xmpp1.csr");
    for line in [
        "Request for : O=Example, CN=example.test\n",
        "Names       : example.test, xmpp1.example.test, 192.0.2.1\n",
        "Key         : ECDSA P-256\n",
    ] {
        assert!(shown.contains(line), "{shown}");
    }
    let secret = std::fs::read_to_string(&key).expect("written");
    let shown = text(&dir, "inspect xmpp1.key") + &text(&dir, "-o json inspect xmpp1.key");
    assert!(
        !shown.contains(secret.lines().nth(1).expect("three lines")),
        "{shown}"
    );
    assert!(
        !pki(&dir, "match xmpp1.key xmpp1.csr")
            .expect("both are there")
            .found
    );
    text(&dir, "csr other CN:example.test");
    let other = pki(&dir, "match xmpp1.csr other.key").expect("in either order");
    assert!(
        other.found && other.text.starts_with("Fault: "),
        "{other:?}"
    );
}

#[test]
fn nothing_is_replaced_without_force() {
    let dir = dir();
    text(&dir, "csr a CN:example.test");
    let key = || std::fs::read(dir.path().join("a.key")).expect("written");
    let before = key();
    for line in ["csr a CN:example.test", "selfsigned a CN:example.test"] {
        let reason = refusal(&dir, line);
        assert!(reason.contains("a.key exists"), "{reason}");
    }
    assert!(key() == before && !dir.path().join("a.crt").exists());
    text(&dir, "csr --force a CN:example.test");
    assert!(key() != before);
}

#[test]
fn a_self_signed_certificate_is_good_for_its_names_and_warned_of() {
    let dir = dir();
    text(
        &dir,
        "selfsigned a CN:example.test subjectAltName:*.example.test",
    );
    let said = pki(&dir, "verify a.crt a.crt --name cb1.example.test").expect("readable");
    assert!(!said.found && said.text.contains("Warning: "), "{said:?}");
    let said = pki(&dir, "verify a.crt a.crt --name other.test").expect("readable");
    assert!(
        said.found && said.text.contains("not valid for other.test"),
        "{said:?}"
    );
    assert!(!pki(&dir, "match a.key a.crt").expect("readable").found);
}

#[test]
fn a_bundle_that_is_a_trust_store_is_no_chain() {
    let dir = dir();
    let [_, certificate] = &*PAIR;
    std::fs::write(dir.path().join("a.crt"), certificate).expect("ours");
    std::fs::write(dir.path().join("all.pem"), certificate.repeat(100)).expect("ours");
    let reason = refusal(&dir, "verify a.crt all.pem");
    assert!(reason.contains("more than 100 certificates"), "{reason}");
}

#[test]
fn what_cannot_be_used_is_named_with_a_way_out() {
    let dir = dir();
    let write = |name: &str, content: &[u8]| {
        std::fs::write(dir.path().join(name), content).expect("the directory is ours");
    };
    write("der.cer", &[0x30, 0x82, 0, 0]);
    write(
        "locked.key",
        b"-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n",
    );
    write("text", b"hello");
    write(
        "odd.crt",
        b"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n",
    );
    write("large", &vec![b'x'; (1 << 20) + 1]);
    for (line, reason) in [
        ("inspect absent.crt", "absent.crt: cannot be read"),
        ("inspect der.cer", "openssl x509 -inform der"),
        ("inspect locked.key", "the key is encrypted"),
        ("inspect text", "contains no certificate, key or request"),
        (
            "inspect odd.crt",
            "odd.crt: the content is not a certificate",
        ),
        ("inspect large", "is larger than"),
        ("match odd.crt odd.crt", "contains no private key"),
        ("csr ../x CN:example.test", "is not a valid file name"),
        ("csr .x CN:example.test", "is not a valid file name"),
        ("csr x", "required arguments were not provided"),
        ("csr x CM:example.test", "CM is not a valid key"),
        ("lst", "list"),
    ] {
        let said = refusal(&dir, line);
        assert!(said.contains(reason), "{line}: {said}");
    }
    assert_eq!(
        text(&dir, "list").lines().count(),
        2,
        "only odd.crt looks like one"
    );
    let absent = Cli::try_parse_from(["pki", "--node", "/nonexistent", "list"]);
    let failure = absent
        .expect("a command")
        .execute()
        .expect_err("no directory");
    assert!(
        format!("{failure:?}").contains("--node DIR or XMPP_NODE"),
        "{failure:?}"
    );
}

#[test]
fn completions_name_every_command() {
    let script = text(&dir(), "completions bash");
    for name in ["csr", "list", "inspect", "match", "verify", "selfsigned"] {
        assert!(script.contains(name), "{name}");
    }
    command().debug_assert();
}

/// A key and its certificate.
static PAIR: LazyLock<[Vec<u8>; 2]> = LazyLock::new(|| {
    let dir = dir();
    text(&dir, "selfsigned a CN:example.test");
    ["a.key", "a.crt"].map(|file| std::fs::read(dir.path().join(file)).expect("written"))
});

proptest! {
    #[test]
    fn no_content_of_a_file_makes_it_panic(
        der in prop::collection::vec(any::<u8>(), 0..256),
        flipped in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 0..4),
    ) {
        let dir = dir();
        let [key, certificate] = &*PAIR;
        std::fs::write(dir.path().join("a.key"), key).expect("ours");
        let mut bytes = certificate.clone();
        for (at, byte) in flipped {
            let at = at.index(bytes.len());
            bytes[at] = byte;
        }
        std::fs::write(dir.path().join("a.crt"), &bytes).expect("ours");
        std::fs::write(dir.path().join("b.crt"), &der).expect("ours");
        for line in ["list", "inspect a.crt", "verify a.crt a.crt", "match a.key a.crt", "inspect b.crt"] {
            let _ = pki(&dir, line);
        }
    }
}
