//! Which certificate proves which domain.

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose,
    GeneralSubtree, IsCa, KeyPair, NameConstraints, SanType,
};

use super::UntrustedCertificate::{
    Expired, Malformed, Missing, NoDnsName, OnlyCommonName, SelfSigned, UnknownIssuer,
    Unverifiable, WrongName,
};
use super::*;

type Issued = CertifiedIssuer<'static, KeyPair>;

/// A certificate with a common name, and with names such as `b.test`, `srv:_xmpp-server.b.test` and
/// `jid:b.test`.
fn named(common: &str, names: &[&str]) -> CertificateParams {
    let other =
        |last, name: &str| SanType::OtherName((vec![1, 3, 6, 1, 5, 5, 7, 8, last], name.into()));
    let name = |name: &&str| match name.split_once(':') {
        Some(("srv", name)) => other(7, name),
        Some((_, name)) => other(5, name),
        None => SanType::DnsName((*name).try_into().expect("ASCII")),
    };

    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, common);
    params.subject_alt_names = names.iter().map(name).collect();
    params
}

fn as_ca(mut params: CertificateParams) -> CertificateParams {
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params
}

fn expired(mut params: CertificateParams) -> CertificateParams {
    params.not_after = rcgen::date_time_ymd(2001, 1, 1);
    params
}

fn issue(params: CertificateParams, issuer: Option<&Issued>) -> Issued {
    let key = KeyPair::generate().expect("a key");
    let issued = match issuer {
        Some(issuer) => CertifiedIssuer::signed_by(params, key, issuer),
        None => CertifiedIssuer::self_signed(params, key),
    };
    issued.expect("valid")
}

fn ca(name: &str) -> Issued {
    issue(as_ca(named(name, &[])), None)
}

/// Trusts `general` for all domains, and `own` for `b.test`.
fn trust(general: &[&Issued], own: &[&Issued]) -> Arc<Trust> {
    let pem = |all: &[&Issued]| all.iter().map(|it| it.pem()).collect::<String>();
    let by_domain = [("b.test".to_owned(), pem(own))].into();
    Trust::new(RootCertStore::empty(), &pem(general), &by_domain)
}

fn proves(trust: &Arc<Trust>, chain: &[&Issued], domain: &str) -> Result<(), UntrustedCertificate> {
    let chain: Vec<_> = chain.iter().map(|it| it.der().clone()).collect();
    trust.verify(&chain, Side::Server)?.proves(domain)
}

#[test]
fn trust_for_a_domain_reaches_only_that_domain_and_its_subdomains() {
    let public = ca("public");
    let private = ca("private");
    let names = || named("x", &["b.test", "*.b.test", "c.test", "ab.test"]);
    let [marked, plain] = [as_ca(names()), names()].map(|it| issue(it, None));
    let trust = trust(&[&public], &[&private, &marked, &plain]);

    let of_private = issue(names(), Some(&private));
    for (certificate, fault) in [(&of_private, UnknownIssuer), (&marked, SelfSigned)] {
        for domain in ["b.test", "rooms.b.test"] {
            assert_eq!(proves(&trust, &[certificate], domain), Ok(()));
        }
        for domain in ["c.test", "ab.test"] {
            assert_eq!(proves(&trust, &[certificate], domain), Err(fault.clone()));
        }
    }
    assert_eq!(proves(&trust, &[&plain], "b.test"), Ok(()));
    assert!(proves(&trust, &[&plain], "c.test").is_err());

    let of_public = issue(names(), Some(&public));
    assert_eq!(proves(&trust, &[&of_public], "b.test"), Ok(()));
    let lookalike = issue(as_ca(names()), None);
    assert_eq!(proves(&trust, &[&lookalike], "b.test"), Err(SelfSigned));
}

#[test]
fn a_trusted_certificate_needs_no_issuer_but_its_dates_and_issues_nothing() {
    let unknown = ca("unknown");
    let names = || named("b.test", &["b.test"]);
    let leaf = issue(names(), Some(&unknown));
    let old = issue(expired(names()), None);
    let own = trust(&[], &[&leaf, &old]);
    assert_eq!(proves(&own, &[&leaf], "b.test"), Ok(()));
    assert_eq!(proves(&own, &[&old], "b.test"), Err(Expired));

    let below = issue(named("below", &["b.test"]), Some(&leaf));
    assert_eq!(proves(&own, &[&below], "b.test"), Err(UnknownIssuer));

    let marked = issue(as_ca(names()), None);
    assert_eq!(
        proves(&trust(&[&marked], &[]), &[&marked], "b.test"),
        Ok(())
    );
    let marked = issue(as_ca(names()), Some(&unknown));
    assert_eq!(
        proves(&trust(&[&unknown], &[]), &[&marked], "b.test"),
        Err(Unverifiable("is marked as a CA"))
    );
}

#[test]
fn each_kind_of_name_of_rfc_6120_13_7_1_2_counts_and_a_common_name_only_with_trust() {
    let issuer = ca("issuer");
    let general = trust(&[&issuer], &[]);
    let own = trust(&[], &[&issuer]);
    let leaf = |common, names| issue(named(common, names), Some(&issuer));
    let cases: [(&str, &[&str], &str, bool); 11] = [
        ("x", &["*.b.test"], "rooms.b.test", true),
        ("x", &["*.b.test"], "x.rooms.b.test", false),
        ("x", &["xn--bcher-kva.b.test"], "b\u{fc}cher.b.test", true),
        ("x", &["srv:_xmpp-server.B.test"], "b.test", true),
        ("x", &["srv:_xmpp-server.*.test"], "b.test", false),
        ("x", &["jid:b\u{fc}cher.b.test"], "b\u{fc}cher.b.test", true),
        ("b.test", &["srv:_xmpp-client.b.test"], "b.test", false),
        ("b.test", &["jid:ann@b.test"], "b.test", false),
        ("b.test", &["host.test"], "b.test", false),
        ("b.test", &[], "rooms.b.test", false),
        ("x", &["b.test"], "[::1]", false),
    ];
    for (common, names, domain, is_valid) in cases {
        let expected = is_valid
            .then_some(())
            .ok_or_else(|| WrongName(domain.to_owned()));
        for trust in [&general, &own] {
            assert_eq!(
                proves(trust, &[&leaf(common, names)], domain),
                expected,
                "{names:?}"
            );
        }
    }

    let common = leaf("B.test", &[]);
    assert_eq!(proves(&own, &[&common], "b.test"), Ok(()));
    assert_eq!(
        proves(&general, &[&common], "b.test"),
        Err(OnlyCommonName("b.test".to_owned()))
    );
}

#[test]
fn other_kinds_of_names_do_not_evade_the_name_constraints_of_a_ca() {
    let limited = |issuer| {
        let mut params = as_ca(named("limited", &[]));
        params.name_constraints = Some(NameConstraints {
            permitted_subtrees: vec![GeneralSubtree::DnsName("c.test".to_owned())],
            excluded_subtrees: Vec::new(),
        });
        issue(params, issuer)
    };
    let root = ca("root");
    let limited_root = limited(None);
    let intermediate = limited(Some(&root));
    let trust = trust(&[&root, &limited_root], &[&root, &limited_root]);

    for issuer in [&limited_root, &intermediate] {
        for names in [&["srv:_xmpp-server.b.test"][..], &["jid:b.test"], &[]] {
            let leaf = issue(named("b.test", names), Some(issuer));
            let fault = NoDnsName("b.test".to_owned());
            assert_eq!(proves(&trust, &[&leaf, issuer], "b.test"), Err(fault));
        }
        let leaf = issue(named("x", &["c.test"]), Some(issuer));
        assert_eq!(proves(&trust, &[&leaf, issuer], "c.test"), Ok(()));
    }
}

#[test]
fn a_server_that_connects_needs_one_of_both_usages() {
    use ExtendedKeyUsagePurpose::{ClientAuth, CodeSigning, ServerAuth};
    let issuer = ca("issuer");
    let trust = trust(&[&issuer], &[]);
    for (usage, expected) in [
        (ServerAuth, [true, true]),
        (ClientAuth, [false, true]),
        (CodeSigning, [false, false]),
    ] {
        let mut params = named("x", &["b.test"]);
        params.extended_key_usages = vec![usage];
        let chain = [issue(params, Some(&issuer)).der().clone()];
        let is_valid = |side| {
            trust
                .verify(&chain, side)
                .and_then(|it| it.proves("b.test"))
                .is_ok()
        };
        assert_eq!([Side::Server, Side::Client].map(is_valid), expected);
    }

    let fault = |chain| trust.verify(chain, Side::Client).err();
    assert_eq!(fault(&[]), Some(Missing));
    let garbage = [vec![0x30, 0].into()];
    assert_eq!(fault(&garbage), Some(Malformed));
}

#[test]
fn a_file_that_can_admit_no_server_of_the_domain_is_unusable() {
    let issuer = ca("issuer");
    let leaf = |params| issue(params, Some(&issuer)).der().clone();
    let old = leaf(expired(named("b.test", &[])));
    let other = leaf(named("x", &["ab.test"]));
    for (certificates, expected) in [
        (vec![issuer.der().clone()], Ok(())),
        (
            vec![old.clone(), leaf(named("x", &["rooms.b.test"]))],
            Ok(()),
        ),
        (vec![old, other.clone()], Err(Expired)),
        (vec![other], Err(WrongName("b.test".to_owned()))),
    ] {
        assert_eq!(check_usable(&certificates, "b.test"), expected);
    }
}
