//! Checks a chain against trusted CAs. Other checks cover its names and dates.

use std::time::Duration;

use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::{CertificateError, Error, RootCertStore};
use xmpp_net::tls::Shown;

use crate::facts::{Certificate, Distrust};

/// Whether a chain leads to one of `roots`.
///
/// # Errors
/// [`Distrust`].
pub(crate) fn judge(chain: &[Certificate], roots: &RootCertStore) -> Result<(), Distrust> {
    let Some((leaf, rest)) = chain.split_first() else {
        return Err(Distrust::Other("no certificate was presented".to_owned()));
    };
    let der = CertificateDer::from(leaf.der.as_slice());
    let rest: Vec<CertificateDer<'_>> = rest
        .iter()
        .map(|certificate| CertificateDer::from(certificate.der.as_slice()))
        .collect();
    // The time is in the middle of the validity, since another check covers the dates.
    let middle = leaf.not_before.unix_ms() / 2 + leaf.not_after.unix_ms() / 2;
    let shown = Shown {
        certificate: &der,
        intermediates: &rest,
        now: UnixTime::since_unix_epoch(Duration::from_millis(middle)),
    };
    match shown.issued_by(roots) {
        Ok(_) => Ok(()),
        Err(Error::InvalidCertificate(CertificateError::UnknownIssuer)) => {
            Err(Distrust::UnknownIssuer)
        }
        Err(error) => Err(Distrust::Other(error.to_string())),
    }
}
