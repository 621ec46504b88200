//! The hash of a certificate for the channel binding `tls-server-end-point` (RFC 5929, 4.1).

use aws_lc_rs::digest::{SHA256, SHA384, SHA512, digest};
use x509_parser::oid_registry::{
    OID_HASH_SHA1, OID_NIST_HASH_SHA256, OID_NIST_HASH_SHA384, OID_NIST_HASH_SHA512,
    OID_PKCS1_MD5WITHRSAENC, OID_PKCS1_SHA1WITHRSA, OID_PKCS1_SHA256WITHRSA,
    OID_PKCS1_SHA384WITHRSA, OID_PKCS1_SHA512WITHRSA, OID_SIG_ECDSA_WITH_SHA256,
    OID_SIG_ECDSA_WITH_SHA384, OID_SIG_ECDSA_WITH_SHA512,
};
use x509_parser::prelude::{FromDer as _, X509Certificate};
use x509_parser::signature_algorithm::SignatureAlgorithm;

/// The hash, by the function with which the certificate was signed, or SHA-256 in place of MD5 and
/// SHA-1. `None` if the signature uses no hash function of its own, as with Ed25519: the standard
/// then defines none.
pub(super) fn hash(certificate: &[u8]) -> Option<Vec<u8>> {
    let (_, parsed) = X509Certificate::from_der(certificate).ok()?;
    let kind = SignatureAlgorithm::try_from(&parsed.signature_algorithm);
    let signed = match &kind {
        // RSASSA-PSS names its hash function in a parameter.
        Ok(SignatureAlgorithm::RSASSA_PSS(parameters)) => parameters.hash_algorithm_oid(),
        _ => &parsed.signature_algorithm.algorithm,
    };
    let any = |known: &[&_]| known.contains(&signed);
    let algorithm = if any(&[
        &OID_PKCS1_MD5WITHRSAENC,
        &OID_PKCS1_SHA1WITHRSA,
        &OID_PKCS1_SHA256WITHRSA,
        &OID_SIG_ECDSA_WITH_SHA256,
        &OID_HASH_SHA1,
        &OID_NIST_HASH_SHA256,
    ]) {
        &SHA256
    } else if any(&[
        &OID_PKCS1_SHA384WITHRSA,
        &OID_SIG_ECDSA_WITH_SHA384,
        &OID_NIST_HASH_SHA384,
    ]) {
        &SHA384
    } else if any(&[
        &OID_PKCS1_SHA512WITHRSA,
        &OID_SIG_ECDSA_WITH_SHA512,
        &OID_NIST_HASH_SHA512,
    ]) {
        &SHA512
    } else {
        return None;
    };
    Some(digest(algorithm, certificate).as_ref().to_vec())
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn rfc_5929_4_1_the_hash_is_that_of_the_signature() {
        let ec = "ec -pkeyopt ec_paramgen_curve:P-256";
        let pss = "rsa:2048 -sigopt rsa_padding_mode:pss";
        for (key, signed, expected) in [
            (ec, "-sha256", Some(&SHA256)),
            (ec, "-sha384", Some(&SHA384)),
            (ec, "-sha512", Some(&SHA512)),
            ("rsa:2048", "-sha1", Some(&SHA256)),
            (pss, "-sha256", Some(&SHA256)),
            (pss, "-sha384", Some(&SHA384)),
            ("ed25519", "", None),
        ] {
            let line = format!(
                "req -x509 -subj /CN=a -noenc -keyout /dev/null -outform der -newkey {key} {signed}"
            );
            let made = Command::new("openssl")
                .args(line.split_whitespace())
                .output();
            let der = made.expect("openssl is there").stdout;
            assert!(!der.is_empty(), "{line}");
            let expected = expected.map(|it| digest(it, &der).as_ref().to_vec());
            assert_eq!(hash(&der), expected, "{line}");
        }
    }
}
