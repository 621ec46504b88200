//! The request `set_acme`.

use xmpp_base::runtime::managed;
use xmpp_core::modules::acme::{self, Command, Settings};
use xmpp_core::router::ConfigureError;
use xmpp_node_api::admin::{Acme, AdminError, ErrorCode};
use xmpp_node_api::dns_name;

use super::state::ProposalError::Refused;
use super::state::{Reader, Writer};
use crate::node::acme::{candidates, new_account_key};

pub(super) async fn set_acme(state: &Writer, wanted: Acme) -> Result<(), AdminError> {
    if wanted.enabled && !managed::resource().is_empty() {
        let text = "enabled: ACME is not available on Kubernetes";
        return Err(AdminError::new(ErrorCode::Forbidden, text)
            .with_fix("set a cert-manager issuer in spec.tls"));
    }
    if let Some(Err(fault)) =
        (wanted.ca.as_ref()).map(|it| xmpp_files::pem::stored_certificates(it))
    {
        return Err(AdminError::invalid(format!("ca: {fault}")));
    }
    let sealing = state.sealing_key()?;
    let account_key = new_account_key(&sealing).map_err(AdminError::internal)?;
    let settings = Box::new(Settings {
        enabled: wanted.enabled,
        directory: wanted.directory,
        terms_accepted: wanted.terms_accepted,
        email: wanted.email,
        ca: wanted.ca,
        port: wanted.port,
        skip_check: wanted.skip_check,
        exclude: wanted
            .exclude
            .iter()
            .map(|it| dns_name::normal(it))
            .collect(),
    });
    check_excluded(state, &settings.exclude)?;
    let command = Command::Configure {
        settings,
        account_key,
        expected: wanted.generation,
    };
    let done = state.propose(&command.into()).await;
    done.map_err(|error| match error {
        Refused(ConfigureError::Changed) => AdminError::conflict(
            "generation: another request has changed the ACME settings; nothing was changed",
        )
        .with_fix("check the settings with `xmpp acme show`, and repeat the command"),
        error => error.into(),
    })
}

/// After a typo, the CA would publish the name that was meant. A name that is already excluded
/// need not exist any more.
fn check_excluded(state: &Reader, names: &[String]) -> Result<(), AdminError> {
    let router = state.router();
    let known = candidates(&router, state.domains());
    let old = &acme::state(&router).settings.exclude;
    let Some(unknown) = names
        .iter()
        .find(|it| !known.contains(*it) && !old.contains(it))
    else {
        return Ok(());
    };
    let text =
        format!("exclude: {unknown} is not a name for which the cluster orders a certificate");
    let known = Vec::from_iter(known).join(", ");
    Err(AdminError::invalid(text).with_fix(format!("name one of {known}")))
}
