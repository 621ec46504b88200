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
use rustls::{Error, SignatureScheme};
use x509_parser::prelude::{FromDer as _, SubjectPublicKeyInfo};
use x509_parser::public_key::PublicKey;
use xmpp_files::pem;

/// The cryptographic provider of all programs.
#[must_use]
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
/// The keys of domains are also replicated to members of earlier releases, which must load them.
#[derive(Debug)]
struct PortableKeys;

impl KeyProvider for PortableKeys {
    fn load_private_key(&self, der: PrivateKeyDer<'static>) -> Result<Arc<dyn SigningKey>, Error> {
        let key = unrestricted().key_provider.load_private_key(der)?;
        let curves = [
            SignatureScheme::ECDSA_NISTP256_SHA256,
            SignatureScheme::ECDSA_NISTP384_SHA384,
            SignatureScheme::ED25519,
        ];

        match key.choose_scheme(&curves).is_some() || is_portable_rsa(&*key) {
            true => Ok(key),
            false => Err(Error::General(pem::UNUSABLE_KEY.to_owned())),
        }
    }
}

fn is_portable_rsa(key: &dyn SigningKey) -> bool {
    let Some(der) = key.public_key() else {
        return false;
    };
    let Ok((_, info)) = SubjectPublicKeyInfo::from_der(&der) else {
        return false;
    };
    let Ok(PublicKey::RSA(rsa)) = info.parsed() else {
        return false;
    };

    let bytes = rsa.modulus.iter().skip_while(|it| **it == 0).count();
    [2048, 3072, 4096].contains(&(bytes * 8)) && rsa.try_exponent().is_ok_and(|it| it >= 65537)
}
