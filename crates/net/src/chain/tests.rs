//! The choice of a path. The operator's tests have a table of further verdicts.

use rcgen::{
    BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, KeyUsagePurpose,
    date_time_ymd,
};

use super::*;

/// A day in 2027.
const NOW: Timestamp = Timestamp::from_unix_ms(1_800_000_000_000);

/// A name with its key.
struct Party(CertificateParams, KeyPair);

impl Party {
    fn server(name: &str) -> Self {
        let mut params = CertificateParams::new([name.to_owned()]).expect("a name");
        params.distinguished_name.push(DnType::CommonName, name);
        Self(params, KeyPair::generate().expect("a key"))
    }

    fn ca(name: &str) -> Self {
        let mut this = Self::server(name);
        this.0.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        this
    }

    /// A certificate from 2000 until the year `end`.
    fn by(&self, issuer: &Self, end: i32) -> Certificate {
        let mut params = self.0.clone();
        params.not_before = date_time_ymd(2000, 1, 1);
        params.not_after = date_time_ymd(end, 1, 1);
        let signed = params.signed_by(&self.1, &Issuer::from_params(&issuer.0, &issuer.1));
        Certificate::parse(signed.expect("signed").der()).expect("a certificate")
    }
}

#[test]
fn a_renewed_ca_supersedes_its_expired_twin_in_either_order() {
    let [root, issuing, namesake] = ["root", "issuing", "issuing"].map(Party::ca);
    let leaf = Party::server("example.test").by(&issuing, 2040);
    let [old, new] = [2001, 2045].map(|end| issuing.by(&root, end));
    let stranger = namesake.by(&root, 2049);
    let top = root.by(&root, 2049);

    for [first, second] in [[&old, &new], [&new, &old]] {
        let chain = [&leaf, &stranger, first, second, &top].map(Certificate::clone);
        for roots in [Roots::Given(&chain[4..]), Roots::InChain, Roots::OfClients] {
            let path = CertificatePath::best(&chain, roots, NOW).expect("a path");

            assert_eq!(path.certificates, [&leaf, &new, &top]);
            assert_eq!(path.defect, None);
            assert!(path.supersedes(&old, NOW));
            assert!(!path.supersedes(&new, NOW) && !path.supersedes(&stranger, NOW));
        }
    }
}

#[test]
fn an_expired_leaf_still_leads_through_the_renewed_ca() {
    let [root, issuing] = ["root", "issuing"].map(Party::ca);
    let leaf = Party::server("example.test").by(&issuing, 2001);
    let [old, new] = [2002, 2045].map(|end| issuing.by(&root, end));
    let top = root.by(&root, 2049);

    for [first, second] in [[&old, &new], [&new, &old]] {
        let chain = [&leaf, first, second, &top].map(Certificate::clone);
        let path = CertificatePath::best(&chain, Roots::InChain, NOW).expect("a path");
        assert_eq!(path.certificates, [&leaf, &new, &top]);
    }
}

#[test]
fn a_current_twin_is_harmless_only_if_it_would_serve_as_well() {
    let [root, other, mut issuing] = ["root", "other", "issuing"].map(Party::ca);
    let leaf = Party::server("example.test").by(&issuing, 2040);
    let good = issuing.by(&root, 2045);
    let top = root.by(&root, 2049);

    let mut twins = vec![
        (issuing.by(&root, 2030), true),
        (issuing.by(&other, 2001), true),
        (issuing.by(&other, 2046), false),
    ];
    issuing.0.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    twins.push((issuing.by(&root, 2046), false));
    issuing.0.is_ca = IsCa::ExplicitNoCa;
    twins.push((issuing.by(&root, 2046), false));

    for (number, (twin, is_harmless)) in twins.iter().enumerate() {
        for [first, second] in [[twin, &good], [&good, twin]] {
            let chain = [&leaf, first, second, &top].map(Certificate::clone);
            let path = CertificatePath::best(&chain, Roots::InChain, NOW).expect("a path");

            assert_eq!(path.certificates, [&leaf, &good, &top], "twin {number}");
            assert_eq!(path.supersedes(twin, NOW), *is_harmless, "twin {number}");
        }
    }
}

#[test]
fn a_server_that_is_named_like_its_ca_is_not_self_issued() {
    let root = Party::ca("Example.Test");
    let chain = [
        Party::server("example.test").by(&root, 2040),
        root.by(&root, 2049),
    ];
    assert!(!chain[0].is_self_issued() && chain[1].is_self_issued());

    let path = CertificatePath::best(&chain, Roots::InChain, NOW).expect("a path");
    assert_eq!(path.certificates, [&chain[0], &chain[1]]);
}

#[test]
fn the_search_ends_among_cas_that_issue_each_other_many_times() {
    let [one, other] = ["one", "other"].map(Party::ca);
    let mut chain = vec![Party::server("example.test").by(&one, 2040)];
    for end in 2030..2050 {
        chain.extend([one.by(&other, end), other.by(&one, end)]);
    }

    let nodes = chain.iter().filter_map(|it| Node::new(it, Roots::InChain));
    let nodes: Vec<_> = nodes.collect();
    assert!(paths(&nodes[0], &nodes[1..]).len() <= MAX_SIGNATURES);

    let path = CertificatePath::best(&chain, Roots::InChain, NOW).expect("a path");
    assert_eq!(path.defect, Some(Defect::NoTrustedRoot));
}
