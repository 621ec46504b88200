//! Verifies clients of the internal ports: webpki checks the chain, and this module the role. The
//! other end is in [`xmpp_net::tls`].

use std::sync::Arc;

use rustls::Error;
use rustls::server::danger::ClientCertVerifier;
use xmpp_net::identity::{PeerIdentity, Role};
use xmpp_net::tls::{Judge, RoleError, Shown};

/// Accepts certificates of the internal CA with a role that the port accepts.
#[derive(Debug)]
pub(super) struct RoleVerifier {
    chain: Arc<dyn ClientCertVerifier>,
    accepts: fn(Role) -> bool,
}

impl RoleVerifier {
    pub(super) fn new(chain: Arc<dyn ClientCertVerifier>, accepts: fn(Role) -> bool) -> Self {
        Self { chain, accepts }
    }
}

impl Judge for RoleVerifier {
    fn judge(&self, shown: &Shown<'_>) -> Result<(), Error> {
        self.chain
            .verify_client_cert(shown.certificate, shown.intermediates, shown.now)?;
        let identity =
            PeerIdentity::of_certificate(shown.certificate).map_err(RoleError::Identity)?;
        if (self.accepts)(identity.role) {
            Ok(())
        } else {
            Err(RoleError::Refused(identity.uri()).into())
        }
    }
}
