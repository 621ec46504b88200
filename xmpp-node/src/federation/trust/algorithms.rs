//! The signatures that remote servers and their CAs may use: those of *ring*, and also ECDSA with
//! P-521 keys or with SHA-512.

use std::sync::LazyLock;

use p521::ecdsa::signature::hazmat::PrehashVerifier as _;
use ring::digest;
use rustls::SignatureScheme;
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::{
    AlgorithmIdentifier, InvalidSignature, SignatureVerificationAlgorithm, alg_id,
};
use x509_parser::asn1_rs::FromDer as _;
use x509_parser::signature_value::EcdsaSigValue;
use xmpp_base::security::tls::provider;

type Algorithm = &'static dyn SignatureVerificationAlgorithm;

/// For certificates and for handshakes.
pub(super) static ALGORITHMS: LazyLock<WebPkiSupportedAlgorithms> = LazyLock::new(|| {
    let usual = provider().signature_verification_algorithms;
    // The scheme comes last, because *ring* is faster for a peer that has the choice.
    let scheme = (SignatureScheme::ECDSA_NISTP521_SHA512, WITH_SHA512);
    WebPkiSupportedAlgorithms {
        all: [usual.all, WITH_SHA512, WITH_SHORTER_HASH].concat().leak(),
        mapping: [usual.mapping, &[scheme]].concat().leak(),
    }
});

#[derive(Debug)]
struct Ecdsa(Curve, Hash);

#[derive(Debug)]
enum Curve {
    P256,
    P384,
    P521,
}

#[derive(Debug)]
enum Hash {
    Sha256,
    Sha384,
    Sha512,
}

impl SignatureVerificationAlgorithm for Ecdsa {
    fn verify_signature(
        &self,
        key: &[u8],
        message: &[u8],
        signature: &[u8],
    ) -> Result<(), InvalidSignature> {
        let hash = match self.1 {
            Hash::Sha256 => &digest::SHA256,
            Hash::Sha384 => &digest::SHA384,
            Hash::Sha512 => &digest::SHA512,
        };
        let hash = digest::digest(hash, message);

        macro_rules! verify {
            ($curve:ident, $bytes:literal) => {{
                let scalars = scalars(signature, $bytes).ok_or(InvalidSignature)?;
                $curve::ecdsa::VerifyingKey::from_sec1_bytes(key).and_then(|key| {
                    let signature = $curve::ecdsa::Signature::from_slice(&scalars)?;
                    key.verify_prehash(hash.as_ref(), &signature)
                })
            }};
        }
        let verified = match self.0 {
            Curve::P256 => verify!(p256, 32),
            Curve::P384 => verify!(p384, 48),
            Curve::P521 => verify!(p521, 66),
        };
        verified.map_err(|_| InvalidSignature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        match self.0 {
            Curve::P256 => alg_id::ECDSA_P256,
            Curve::P384 => alg_id::ECDSA_P384,
            Curve::P521 => alg_id::ECDSA_P521,
        }
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        match self.1 {
            Hash::Sha256 => alg_id::ECDSA_SHA256,
            Hash::Sha384 => alg_id::ECDSA_SHA384,
            Hash::Sha512 => alg_id::ECDSA_SHA512,
        }
    }
}

/// The two numbers of a signature in DER, each padded to `bytes`.
fn scalars(signature: &[u8], bytes: usize) -> Option<Vec<u8>> {
    let Ok(([], EcdsaSigValue { r, s })) = EcdsaSigValue::from_der(signature) else {
        return None;
    };

    let mut both = Vec::new();
    for number in [r, s] {
        let digits = match number.as_ref() {
            [0x80..=0xff, ..] => return None,
            [0, digits @ ..] | digits => digits,
        };
        both.resize(both.len() + bytes.checked_sub(digits.len())?, 0);
        both.extend_from_slice(digits);
    }
    Some(both)
}

/// TLS 1.3 uses only the first. In TLS 1.2, a scheme does not fix the curve.
const WITH_SHA512: &[Algorithm] = &[
    &Ecdsa(Curve::P521, Hash::Sha512),
    &Ecdsa(Curve::P384, Hash::Sha512),
    &Ecdsa(Curve::P256, Hash::Sha512),
];
const WITH_SHORTER_HASH: &[Algorithm] = &[
    &Ecdsa(Curve::P521, Hash::Sha256),
    &Ecdsa(Curve::P521, Hash::Sha384),
];
