//! Two certificates and a key, written in the ways in which people's files have them.

use proptest::prelude::*;
use rcgen::{CertificateParams, KeyPair};

use super::*;

struct Pair {
    certificate: String,
    key: String,
}

fn pair(name: &str) -> Pair {
    let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).expect("random numbers");
    let params = CertificateParams::new([name.to_owned()]).expect("a name");
    Pair {
        certificate: params.self_signed(&key).expect("signed").pem(),
        key: key.serialize_pem(),
    }
}

#[test]
fn no_certificate_of_a_bundle_is_left_out() {
    let (one, two) = (pair("one.test").certificate, pair("two.test").certificate);
    let plain = certificates(format!("{one}{two}").as_bytes()).expect("both");
    assert_eq!(plain.len(), 2);
    assert_eq!(of_certificate(&plain[0]), one);
    let indent = |pem: &str| {
        pem.lines()
            .map(|line| format!("    {line}\n"))
            .collect::<String>()
    };
    let wide = |text: &str| -> Vec<u8> { text.encode_utf16().flat_map(u16::to_le_bytes).collect() };
    let mark = text::MARK;
    let latin = [b"friendlyName: M\xfcller\n", one.as_bytes(), two.as_bytes()].concat();
    let ways = [
        (
            "without a last line end",
            format!("{}{two}", one.trim_end()).into_bytes(),
        ),
        (
            "after a comment without a line end",
            format!("{one}# the CA{two}").into_bytes(),
        ),
        (
            "with a byte order mark",
            format!("{mark}{one}{two}").into_bytes(),
        ),
        (
            "with a mark in between",
            format!("{one}{mark}{two}").into_bytes(),
        ),
        ("indented", format!("{one}{}", indent(&two)).into_bytes()),
        (
            "with line ends of Windows",
            format!("{one}{two}").replace('\n', "\r\n").into_bytes(),
        ),
        (
            "with line ends of old Macs",
            format!("{one}{two}").replace('\n', "\r").into_bytes(),
        ),
        (
            "with blanks for line ends",
            format!("{one}{two}").replace('\n', " ").into_bytes(),
        ),
        (
            "with written line ends",
            format!("{one}{two}").replace('\n', "\\n").into_bytes(),
        ),
        ("as UTF-16", wide(&format!("{mark}{one}{two}"))),
        (
            "with text around",
            format!("subject=CN=one\n{one}\nnext\n{two}end").into_bytes(),
        ),
        ("with text in another encoding", latin),
        (
            "out of JSON that writes slashes as \\/",
            format!("{one}{two}")
                .replace('/', "\\/")
                .replace('\n', "\\n")
                .into_bytes(),
        ),
        (
            "with the blanks of a web page",
            format!("{one}{two}")
                .replace("BEGIN ", "BEGIN\u{a0}")
                .replace("MII", "\u{200b}MII")
                .into_bytes(),
        ),
        (
            "with a third one that is commented out",
            format!(
                "{one}{}{two}",
                two.replace("-----B", "# -----B")
                    .replace("\n", "\n# ")
                    .trim_end_matches("# ")
            )
            .into_bytes(),
        ),
    ];
    for (way, bytes) in ways {
        assert_eq!(certificates(&bytes).as_ref(), Ok(&plain), "{way}");
    }
    for text in [
        "# starts with -----BEGIN CERTIFICATE-----\n".to_owned(),
        "Paste from -----BEGIN CERTIFICATE----- to -----END CERTIFICATE-----\n".to_owned(),
        "It starts with -----BEGIN CERTIFICATE-----\n".to_owned(),
        "--- begin server certificate ---\n".to_owned(),
        two.lines().map(|line| format!("; {line}\n")).collect(),
        // OpenSSL skips it too.
        format!("#{two}"),
    ] {
        let found = certificates(format!("{text}{one}{text}{two}{text}").as_bytes());
        assert_eq!(found.as_ref(), Ok(&plain), "{text}");
    }
}

#[test]
fn a_key_is_read_in_the_same_ways_and_never_told() {
    let pair = pair("one.test");
    let plain = key(pair.key.as_bytes()).expect("a key");
    for written in ["\\n", " ", "\r\n"] {
        let text = pair.key.replace('\n', written);
        assert_eq!(key(text.as_bytes()).as_ref(), Ok(&plain), "{written:?}");
    }
    for other in [
        &pair.certificate[..200],
        &pair.key.replace("PRIVATE", "ENCRYPTED PRIVATE"),
        &pair.key.replace("PRIVATE", "OPENSSH PRIVATE"),
    ] {
        let text = format!("{}{other}", pair.key);
        assert_eq!(key(text.as_bytes()).as_ref(), Ok(&plain));
    }
    assert!(has_key(&pair.key) && !has_key(&pair.certificate) && !has_key("PRIVATE KEY"));
    let both = format!("{}{}", pair.certificate, pair.key);
    assert_eq!(key(both.as_bytes()), Ok(plain));
    assert_eq!(certificates(both.as_bytes()).expect("one").len(), 1);
    let damaged = pair.key.replacen('M', "*", 1);
    let error = key(damaged.as_bytes()).expect_err("damaged");
    assert_eq!((error.line, error.problem), (Some(1), Problem::Damaged));
}

#[test]
fn what_a_node_cannot_use_is_named_by_line() {
    let one = pair("one.test").certificate;
    let block =
        |label: &str| format!("{one}-----BEGIN {label}-----\nAAAA\n-----END {label}-----\n");
    let after = one.lines().count() + 1;
    let table = [
        (block("PKCS7"), Wanted::Certificate, Problem::Pkcs7),
        (
            block("TRUSTED CERTIFICATE"),
            Wanted::Certificate,
            Problem::TrustedCertificate,
        ),
        (
            block("ENCRYPTED PRIVATE KEY"),
            Wanted::Key,
            Problem::Encrypted,
        ),
        (block("OPENSSH PRIVATE KEY"), Wanted::Key, Problem::OtherKey),
        (
            format!("{one}{}", &one[..200]),
            Wanted::Certificate,
            Problem::Unfinished,
        ),
        (
            format!("\n{}{}", one.trim_end(), &one[..40]),
            Wanted::Certificate,
            Problem::Unfinished,
        ),
        (
            block("RSA PRIVATE KEY").replace("AAAA", "Proc-Type: 4,ENCRYPTED\n\nAAAA"),
            Wanted::Key,
            Problem::Encrypted,
        ),
    ];
    let misspelled = [
        ("-----BEGIN", "\u{2013}\u{2013}BEGIN"),
        ("-----BEGIN", "----BEGIN"),
        ("BEGIN CERTIFICATE-----", "BEGIN CERTIFICATE----"),
        ("BEGIN CERTIFICATE-----", "BEGIN CERTIFICATE"),
        ("BEGIN CERTIFICATE", "Begin Certificate"),
    ];
    let misspelled = misspelled.map(|(right, wrong)| {
        let text = format!("{one}{}", one.replace(right, wrong));
        (text, Wanted::Certificate, Problem::Spelled)
    });
    for (text, wanted, problem) in table.into_iter().chain(misspelled) {
        let line = Some(after);
        let found = Blocks::read(text.as_bytes()).check(wanted);
        assert_eq!(found, Err(PemError { line, problem }), "{text}");
    }
    // A key that nobody asked for does not keep the certificates out.
    assert!(certificates(block("ENCRYPTED PRIVATE KEY").as_bytes()).is_ok());
}

#[test]
fn a_file_that_is_not_pem_text_is_refused() {
    let pem = pair("one.test").certificate;
    let der = certificates(pem.as_bytes()).expect("one");
    let wide: Vec<u8> = pem.encode_utf16().flat_map(u16::to_le_bytes).collect();
    // PowerShell appends UTF-16 to any file.
    let appended = [pem.as_bytes(), &wide].concat();
    let joined = [b"\xff\xfe".as_slice(), &wide, pem.as_bytes()].concat();
    let absent = Problem::Absent(Wanted::Certificate);

    let table: [(&[u8], Problem); 6] = [
        (&joined, Problem::Binary),
        (&der[0], Problem::Binary),
        (&wide, Problem::Binary),
        (&appended, Problem::Binary),
        (
            b"tls.crt: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUI=\n",
            absent,
        ),
        (b"", absent),
    ];
    for (bytes, problem) in table {
        assert_eq!(certificates(bytes), Err(PemError::of_file(problem)));
    }
}

#[test]
fn an_unusable_block_refuses_a_file_and_is_skipped_in_a_stored_setting() {
    let (one, two) = (pair("one.test").certificate, pair("two.test").certificate);
    let plain = certificates(one.as_bytes()).expect("one");
    let labelled = |label: &str| two.replace("CERTIFICATE", label);
    for (other, problem) in [
        (labelled("TRUSTED CERTIFICATE"), Problem::TrustedCertificate),
        (labelled("PKCS7"), Problem::Pkcs7),
        (labelled("CMS"), Problem::Pkcs7),
        (two.replace("-----BEGIN", "----BEGIN"), Problem::Spelled),
        (format!(" {}\n", &two[..200]), Problem::Unfinished),
        (format!(" {}", two.replace('M', "*")), Problem::Damaged),
    ] {
        let after = one.lines().count() + 1;
        for (text, line) in [
            (format!("{other}{one}"), 1),
            (format!("{one}{other}"), after),
            // Beside such a block, an indented one has never been trusted.
            (format!("{other}{one} {two}"), 1),
        ] {
            let line = Some(line);
            assert_eq!(
                certificates(text.as_bytes()),
                Err(PemError { line, problem })
            );
            assert_eq!(stored_certificates(&text).as_ref(), Ok(&plain), "{text}");
        }
        let alone = stored_certificates(&other).expect_err("nothing else");
        assert_eq!(alone.problem, problem);
    }

    let cut_off = stored_certificates(&format!("{one}{}", &two[..200]));
    assert_eq!(cut_off.expect_err("half").problem, Problem::Unfinished);
}

proptest! {
    #[test]
    fn a_stored_setting_loses_no_certificate_that_rustls_finds(
        text in "(( |#|x)?(-----BEGIN( CERTIFICATE| PKCS7| X)?(-----)?|-----END( CERTIFICATE| PKCS7| X)?(-----)?|AAAA)\n|-----BEGIN CERTIFICATE-----\n[A-D]{4}\n-----END CERTIFICATE-----\n){1,6}",
    ) {
        let bytes = text.as_bytes();
        let former: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(bytes).collect();
        for certificate in former.unwrap_or_default() {
            let found = stored_certificates(&text);
            prop_assert!(found.as_ref().is_ok_and(|found| found.contains(&certificate)), "{found:?}");
        }
    }

    #[test]
    fn any_bytes_are_read_without_a_panic(bytes: Vec<u8>, text in "(-----BEGIN |-----END |CERTIFICATE|-----|[A-Za-z0-9+/=\\\\ \n]{0,9}){0,30}") {
        let _ = Blocks::read(&bytes);
        let _ = Blocks::read(text.as_bytes());
    }
}
