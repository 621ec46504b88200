//! Chains of certificates with a renewed CA.

use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, date_time_ymd};

use super::*;
use crate::facts::{Certificate, KeyFiles};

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

fn codes_of(chain: &[&Certificate]) -> Vec<String> {
    let mut facts = facts((1..=3).map(sample));
    facts.files.push(KeyFiles {
        section: "component",
        certificate_file: "node.crt".to_owned(),
        key_file: "node.key".to_owned(),
        chain_file: None,
        chain: Ok(chain.iter().copied().cloned().collect()),
        key: Ok(true),
        trust: Some(Ok(())),
        name: "example.test".to_owned(),
        pinned: false,
    });

    let found = certificates::findings(&facts).into_iter();
    found.map(|it| it.code).collect()
}

#[test]
fn an_expired_ca_is_harmless_beside_its_renewed_twin_in_either_order() {
    let [root, issuing] = ["root", "issuing"].map(Party::ca);
    let leaf = Party::server("example.test").by(&issuing, 2040);
    let [old, new] = [2001, 2045].map(|end| issuing.by(&root, end));
    let top = root.by(&root, 2049);

    assert_eq!(codes_of(&[&leaf, &old, &new, &top]), [""; 0]);
    assert_eq!(codes_of(&[&leaf, &new, &old, &top]), [""; 0]);
    assert_eq!(
        codes_of(&[&leaf, &old, &top]),
        [Code::CertificateExpiry.text()]
    );
    assert_eq!(
        codes_of(&[&leaf, &top, &old, &new]),
        [Code::ChainOrder.text()]
    );
}
