//! The request `share_certificate`.

use xmpp_base::runtime::managed;
use xmpp_base::security::tls::authorities::shared::{self, Sealed};
use xmpp_base::system::spawn_blocking;
use xmpp_core::modules::shared_certificate::{Certificate, Command};
use xmpp_node_api::admin::{AdminError, ErrorCode};

use super::state::Writer;
use crate::node::settings::Settings;

/// Shares the node's present certificate, so that the apps which have accepted it need no new
/// trust.
pub(super) async fn share_certificate(state: &Writer, config: &Settings) -> Result<(), AdminError> {
    let sealing = state.sealing_key()?;
    let in_use = state.domains().shared_certificate(&state.router());
    if in_use.is_some() {
        return Ok(());
    }

    let tls = &config.tls;
    let dir = tls.ca_dir().ok_or_else(not_of_cluster)?.to_owned();
    let own = tls.shown().in_force();
    let read = spawn_blocking(move || shared::of_node(&dir, &own, &sealing)).await;
    let Sealed { chain, key } = read
        .unwrap_or_else(|error| Err(error.into()))
        .map_err(|error| AdminError::new(ErrorCode::Internal, format!("{error:#}")))?
        .ok_or_else(not_of_cluster)?;

    let command = Command::Put(Certificate { chain, key }).into();
    Ok(state.propose(&command).await?)
}

fn not_of_cluster() -> AdminError {
    let text = "this node's certificate was not issued by a CA that the members hold";
    AdminError::conflict(text).with_fix(managed::either(
        "install one certificate on all members with `xmpp domain set <domain> --certificate-file \
         <file> --key-file <file>`",
        "do nothing: all members already present the certificate of spec.tls",
    ))
}
