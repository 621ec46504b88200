//! The `pki` command with openssl at the other end: it takes our requests, we take and judge its
//! certificates.

mod site;

use std::process::Command;

use serde_json::Value;

use self::site::{Site, text};

#[test]
fn openssl_reads_and_signs_our_request_and_the_certificate_is_good() {
    let site = Site::new();
    // The default format of names depends on the version of OpenSSL.
    let said = site.openssl("req -in xmpp.csr -verify -noout -text -nameopt oneline");
    for words in [
        "verify OK",
        "DNS:example.test, DNS:xmpp1.example.test, IP Address:192.0.2.1",
        "C = NO, O = Example, CN = example.test",
    ] {
        assert!(said.contains(words), "{said}");
    }
    site.openssl("verify -CAfile root.crt -untrusted sub.crt xmpp.crt");
    for line in [
        "match xmpp.key xmpp.crt",
        "match xmpp.key xmpp.csr",
        "verify xmpp.crt bundle.pem --name xmpp1.example.test",
    ] {
        let (code, said) = site.pki(line);
        assert_eq!(code, 0, "{line}: {said}");
    }
    let (_, said) = site.pki("inspect xmpp.crt");
    let ours = said
        .lines()
        .find_map(|line| line.strip_prefix("SHA-256     : "))
        .expect("a fingerprint");
    let theirs = site.openssl("x509 -in xmpp.crt -noout -fingerprint -sha256");
    assert!(theirs.trim().ends_with(ours), "{theirs} {ours}");
    let (_, list) = site.pki("list");
    for file in ["xmpp.crt", "xmpp.csr", "xmpp.key", "bundle.pem"] {
        assert!(list.lines().any(|line| line == file), "{list}");
    }
    assert!(!list.contains("ca.ext"), "{list}");
}

#[test]
fn each_fault_of_a_bundle_is_named() {
    let site = Site::new();
    site.join("reversed.pem", &["root.crt", "sub.crt"]);
    site.finds("xmpp.crt reversed.pem", "wrong order");
    site.finds(
        "xmpp.crt root.crt",
        "was issued by CN=Sub, which is missing",
    );
    site.finds(
        "xmpp.crt sub.crt",
        "was issued by CN=Root, which is missing",
    );
    site.root("other", "Other");
    site.join("more.pem", &["sub.crt", "root.crt", "other.crt"]);
    site.finds(
        "xmpp.crt more.pem",
        "certificate 3 of the bundle (CN=Other) is not part",
    );
    site.root("young", "Root");
    site.join("young.pem", &["sub.crt", "young.crt"]);
    site.finds("xmpp.crt young.pem", "has the same name as the issuer of");
    site.sign_expired("root", "-in sub.csr -out old.crt -extfile ca.ext");
    site.join("old.pem", &["old.crt", "root.crt"]);
    site.finds(
        "xmpp.crt old.pem",
        "certificate 1 of the bundle (CN=Sub) expired at",
    );
    site.sign("sub", "root", "-copy_extensions copy");
    site.join("no-ca.pem", &["sub.crt", "root.crt"]);
    site.finds("xmpp.crt no-ca.pem", "is not a CA certificate");
}

#[test]
fn an_expired_ca_is_harmless_beside_its_renewed_twin_in_either_order() {
    let site = Site::new();
    site.sign_expired("root", "-in sub.csr -out old.crt -extfile ca.ext");

    for (parts, expired) in [
        (["old.crt", "sub.crt", "root.crt"], 1),
        (["sub.crt", "old.crt", "root.crt"], 2),
    ] {
        site.join("twins.pem", &parts);
        site.openssl("verify -CAfile root.crt -untrusted twins.pem xmpp.crt");

        let (code, said) = site.pki("verify xmpp.crt twins.pem");
        let warning = format!("Warning: certificate {expired} of the bundle (CN=Sub) is not used");
        assert!(code == 0 && said.contains(&warning), "{said}");
    }
}

#[test]
fn each_fault_of_a_certificate_is_named() {
    let site = Site::new();
    site.finds(
        "xmpp.crt bundle.pem --name other.test",
        "is not valid for other.test, only for example.test, xmpp1",
    );
    let sign = |more: &str, file: &str| {
        let ca = "-CA sub.crt -CAkey sub.key -CAcreateserial";
        site.openssl(&format!("x509 -req -in xmpp.csr -out {file} {ca} {more}"));
    };
    site.sign_expired("sub", "-in xmpp.csr -out expired.crt");
    site.finds("expired.crt bundle.pem", "expired at");
    sign("-days 10", "nameless.crt");
    site.finds("nameless.crt bundle.pem", "has no subjectAltName");
    site.write(
        "client.ext",
        "extendedKeyUsage=clientAuth\nsubjectAltName=DNS:example.test\n",
    );
    sign("-days 10 -extfile client.ext", "client.crt");
    site.finds(
        "client.crt bundle.pem",
        "is not valid for server authentication",
    );
    site.finds("sub.crt root.crt", "is a CA certificate");
    let (code, said) = site.pki("match sub.key xmpp.crt");
    assert_eq!(code, 1, "{said}");
    let (code, said) = site.pki("-o json verify expired.crt root.crt");
    let json: Value = serde_json::from_str(&said).expect("JSON");
    assert_eq!((code, &json["good"]), (1, &Value::Bool(false)));
    assert_eq!(json["faults"].as_array().map(Vec::len), Some(2), "{said}");
}

#[test]
fn keys_of_rsa_are_taken_and_weak_ones_are_not() {
    let site = Site::new();
    site.write("names.ext", "subjectAltName=DNS:example.test\n");
    site.request("rsa", "example.test", "-newkey rsa:2048");
    site.sign("rsa", "sub", "-extfile names.ext");
    for line in [
        "match rsa.key rsa.crt",
        "verify rsa.crt bundle.pem --name example.test",
    ] {
        let (code, said) = site.pki(line);
        assert_eq!(code, 0, "{line}: {said}");
    }
    let (_, said) = site.pki("inspect rsa.key");
    assert!(
        said.contains("RSA 2048") && !said.contains("PRIVATE"),
        "{said}"
    );
    site.request("weak", "Weak", "-newkey rsa:1024");
    site.sign("weak", "root", "-extfile ca.ext");
    site.sign("rsa", "weak", "-extfile names.ext");
    site.join("weak.pem", &["weak.crt", "root.crt"]);
    site.finds("rsa.crt weak.pem", "clients will refuse");
    let (code, said) = site.pki("inspect weak.key");
    assert!(
        code == 2 && said.contains("the key cannot be used"),
        "{said}"
    );
}

#[test]
fn a_certificate_is_judged_as_nodes_and_their_peers_do() {
    let site = Site::new();
    site.write("names.ext", "subjectAltName=DNS:example.test\n");
    site.request(
        "p521",
        "example.test",
        "-newkey ec -pkeyopt ec_paramgen_curve:P-521",
    );
    site.sign("p521", "sub", "-extfile names.ext");
    site.finds("p521.crt bundle.pem", "P-521, which is not supported");
    for (kind, fault) in [
        (
            "ec -pkeyopt ec_paramgen_curve:secp256k1",
            "an ECDSA key on the curve",
        ),
        ("ed448", "a key of type 1.3.101.113"),
        (
            "rsa:2048 -pkeyopt rsa_keygen_pubexp:3",
            "an exponent below 65537",
        ),
    ] {
        site.request("odd", "example.test", &format!("-newkey {kind}"));
        site.sign("odd", "sub", "-extfile names.ext");
        site.finds("odd.crt bundle.pem", fault);
        let (code, said) = site.pki("match odd.key odd.crt");
        assert!(
            code == 2 && said.contains("the key cannot be used"),
            "{kind}: {said}"
        );
    }
    site.sign("xmpp", "sub", "-extfile names.ext -sha1");
    site.finds("xmpp.crt bundle.pem", "is signed with SHA-1");
    // Programs in Java leave the public half of a key out.
    site.openssl("ec -in xmpp.key -no_public -out half.key");
    let (_, said) = site.pki("match half.key xmpp.crt");
    assert!(said.contains("openssl ec -in FILE"), "{said}");
    site.openssl("ec -in half.key -param_enc named_curve -out whole.key");
    let (code, said) = site.pki("match whole.key xmpp.crt");
    assert_eq!(code, 0, "{said}");
    // A root of version 1 has no extensions, and is trusted all the same.
    site.openssl("req -new -key root.key -subj /CN=Old -out old.csr");
    // Since OpenSSL 3.2, version 1 needs an option.
    let sign = match site.openssl("req -help").contains("-x509v1") {
        true => "req -x509v1 -config /dev/null -key",
        false => "x509 -req -signkey",
    };
    site.openssl(&format!(
        "{sign} root.key -in old.csr -days 10 -out old.crt"
    ));
    let ca = "-CA old.crt -CAkey root.key -CAcreateserial -days 10 -extfile names.ext";
    site.openssl(&format!("x509 -req -in xmpp.csr -out under-old.crt {ca}"));
    let (code, said) = site.pki("verify under-old.crt old.crt");
    assert_eq!(code, 0, "{said}");
}

#[test]
fn the_node_refuses_or_warns_of_whatever_pki_finds() {
    let site = Site::new();
    site.write("names.ext", "subjectAltName=DNS:example.test\n");
    site.root("other", "Other");
    site.join("reversed.pem", &["root.crt", "sub.crt"]);
    site.join("more.pem", &["bundle.pem", "other.crt"]);
    for bits in [2048, 2560, 3072] {
        let name = format!("rsa{bits}");
        site.request(&name, "example.test", &format!("-newkey rsa:{bits}"));
        site.sign(&name, "sub", "-extfile names.ext");
    }
    for (name, bundle, good) in [
        ("xmpp", "bundle.pem", true),
        ("rsa2048", "bundle.pem", true),
        ("rsa3072", "bundle.pem", true),
        ("rsa2560", "bundle.pem", false),
        ("xmpp", "other.crt", false),
        ("xmpp", "sub.crt", false),
        ("xmpp", "reversed.pem", false),
        ("xmpp", "more.pem", false),
    ] {
        let (code, said) = site.pki(&format!("verify {name}.crt {bundle}"));
        assert_eq!(code == 0, good, "{name}, {bundle}: {said}");
        let files = [&format!("{name}.key"), &format!("{name}.crt"), bundle];
        let said = site.xmpp(site.path(), "certs", &files);
        let quiet = said.starts_with("Success") && !said.contains("Warning");
        assert_eq!(quiet, good, "{name}, {bundle}: {said}");
    }
}

#[test]
fn a_key_that_earlier_releases_cannot_load_is_refused() {
    let site = Site::new();
    for (option, good) in [
        ("-param_enc named_curve", true),
        ("-param_enc explicit", false),
        ("-conv_form compressed", false),
        ("-no_public", false),
    ] {
        site.openssl(&format!("ec -in xmpp.key -out other.key {option}"));
        let files = ["other.key", "xmpp.crt", "bundle.pem"];
        let said = site.xmpp(site.path(), "certs", &files);
        let expected = if good { "Success" } else { "cannot be used" };
        assert!(said.contains(expected), "{option}: {said}");
    }
}

#[test]
fn a_linked_working_directory_stays_a_link() {
    let (site, elsewhere) = (Site::new(), tempfile::tempdir().expect("a directory"));
    let live = elsewhere.path().join("live");
    std::os::unix::fs::symlink(site.path(), &live).expect("made");
    let said = site.xmpp(&live, "certs", &["xmpp.key", "xmpp.crt"]);
    assert!(said.contains("/live/xmpp.key"), "{said}");
}

#[test]
fn a_key_in_place_of_the_name_of_its_file_is_not_printed() {
    let site = Site::new();
    let key = std::fs::read_to_string(site.path().join("xmpp.key")).expect("made before");
    let pki = Command::new(env!("CARGO_BIN_EXE_pki"))
        .args(["inspect", &key])
        .output();
    let mut said = vec![
        text(&pki.expect("the binary was built")),
        site.xmpp(site.path(), "certs", &[&key, "xmpp.crt"]),
        site.xmpp(site.path(), "certs", &["--", &key, "xmpp.crt"]),
    ];
    site.xmpp(site.path(), "certs", &["xmpp.key", "xmpp.crt"]);
    let file = site.path().join("node/node.toml");
    let config = std::fs::read_to_string(&file).expect("written");
    let path = format!("{:?}", site.path().join("xmpp.key"));
    let config = config.replace(&path, &format!("'''{key}'''"));
    std::fs::write(&file, config).expect("the directory is ours");
    let fault = xmpp_node::node::settings::Settings::load(&file).expect_err("no name of a file");
    said.push(fault.to_string());
    let part = key.lines().nth(2).expect("a line");
    for said in said {
        assert!(
            said.contains("contains a private key") && !said.contains(part),
            "{said}"
        );
    }
}

#[test]
fn files_elsewhere_need_no_node() {
    let site = Site::new();
    let path = |name: &str| site.path().join(name).display().to_string();
    let line = format!(
        "--node /nonexistent verify {} {}",
        path("xmpp.crt"),
        path("bundle.pem")
    );
    let (code, said) = site.pki(&line);
    assert_eq!(code, 0, "{said}");
}

#[test]
fn a_self_signed_certificate_is_warned_of_and_openssl_takes_it_as_its_own_issuer() {
    let site = Site::new();
    let (code, said) = site.pki("selfsigned own CN:example.test --days 5");
    assert!(code == 0 && said.contains("not for production"), "{said}");
    site.openssl("verify -CAfile own.crt -verify_hostname example.test own.crt");
    let (code, said) = site.pki("verify own.crt own.crt");
    assert!(code == 0 && said.contains("Warning: "), "{said}");
    site.finds("own.crt bundle.pem", "is self-signed and not in the bundle");
}

#[test]
fn a_word_that_is_none_exits_with_two_and_suggests_the_nearest() {
    let site = Site::new();
    let (code, said) = site.pki("inspct xmpp.crt");
    assert!(code == 2 && said.contains("inspect"), "{said}");
    let (code, said) = site.pki("inspect nothing.crt");
    assert!(
        code == 2 && said.contains("nothing.crt: cannot be read"),
        "{said}"
    );
}
