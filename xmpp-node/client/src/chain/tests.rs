//! The choice of a path. The operator's tests have a table of further verdicts.

use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, date_time_ymd};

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
            assert!(path.supersedes(&old));
            assert!(!path.supersedes(&new) && !path.supersedes(&stranger));
        }
    }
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
    assert!(paths(&nodes[0], &nodes[1..]).len() <= MOST_SIGNATURES);

    let path = CertificatePath::best(&chain, Roots::InChain, NOW).expect("a path");
    assert_eq!(path.defect, Some(Defect::NoTrustedRoot));
}
