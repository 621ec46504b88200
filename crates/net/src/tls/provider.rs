//! The cryptography behind rustls.
//!
//! Our programs enable the feature `aws-lc-rs`. Without it, the provider is *ring*, which the
//! library `callbridge` has always enabled in rustls: with two providers, rustls has no default,
//! and `ClientConfig::builder` panics in the program that uses the library.

use std::sync::{Arc, LazyLock};

#[cfg(feature = "aws-lc-rs")]
use rustls::crypto::aws_lc_rs as library;
#[cfg(not(feature = "aws-lc-rs"))]
#[allow(deprecated, reason = "see the header")]
use rustls::crypto::ring as library;
use rustls::crypto::{CryptoProvider, KeyProvider};
use rustls::pki_types::PrivateKeyDer;
use rustls::sign::SigningKey;
use rustls::{Error, SignatureAlgorithm};
use x509_parser::prelude::{FromDer as _, SubjectPublicKeyInfo};
use x509_parser::public_key::PublicKey;
use xmpp_files::pem;

/// The cryptographic provider of all programs.
pub fn provider() -> Arc<CryptoProvider> {
    static PROVIDER: LazyLock<Arc<CryptoProvider>> = LazyLock::new(|| {
        Arc::new(CryptoProvider {
            key_provider: &PortableKeys,
            ..unrestricted()
        })
    });
    Arc::clone(&PROVIDER)
}

/// Makes [`provider`] the default for libraries. Each `main` calls it first; further calls have no
/// effect.
pub fn install_provider() {
    // The error means that a default is installed already.
    let _ = Arc::unwrap_or_clone(provider()).install_default();
}

#[allow(deprecated, reason = "ring has no post-quantum key exchange")]
fn unrestricted() -> CryptoProvider {
    library::default_provider()
}

/// Loads only the types of private keys that work everywhere. Browsers refuse P-521 and ML-DSA.
#[derive(Debug)]
struct PortableKeys;

impl KeyProvider for PortableKeys {
    fn load_private_key(&self, der: PrivateKeyDer<'static>) -> Result<Arc<dyn SigningKey>, Error> {
        let loader = unrestricted().key_provider;
        let key = loader.load_private_key(der.clone_key())?;

        match is_portable(&*key, der.secret_der()) {
            true => Ok(key),
            false => Err(Error::General(pem::UNUSABLE_KEY.to_owned())),
        }
    }
}

fn is_portable(key: &dyn SigningKey, der: &[u8]) -> bool {
    let Some(public) = key.public_key() else {
        return false;
    };
    let Ok((_, info)) = SubjectPublicKeyInfo::from_der(&public) else {
        return false;
    };
    let contains = |part: &[u8]| der.windows(part.len()).any(|it| it == part);

    match info.parsed() {
        Ok(PublicKey::RSA(rsa)) => {
            let bits = 8 * rsa.modulus.iter().skip_while(|it| **it == 0).count();
            [2048, 3072, 4096].contains(&bits) && rsa.try_exponent().is_ok_and(|it| it >= 65537)
        }
        // *ring* needs a named curve, and the uncompressed public key within the private one.
        Ok(PublicKey::EC(point)) => {
            POINT_BYTES.contains(&point.data().len())
                && contains(point.data())
                && !contains(PRIME_FIELD)
        }
        _ => key.algorithm() == SignatureAlgorithm::ED25519,
    }
}

/// The sizes of uncompressed points on P-256 and P-384.
const POINT_BYTES: [usize; 2] = [65, 97];
/// The OID 1.2.840.10045.1.1 in DER, which only the explicit parameters of a curve contain.
const PRIME_FIELD: &[u8] = b"\x06\x07\x2a\x86\x48\xce\x3d\x01\x01";
