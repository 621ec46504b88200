//! Refuses malformed HTTP URLs, except those that are stored already.

use xmpp_core::modules::{acme, invitations};
use xmpp_node_api::admin::{AdminError, Request};
use xmpp_node_api::http_url::UrlField;

use super::state::Reader;
use super::upload_state::last_upload_settings;
use super::webhooks::Callbacks;

pub(super) fn check_new_urls(state: &Reader, request: &Request) -> Result<(), AdminError> {
    match request.validate_new_urls(&stored_urls(state, request)) {
        Some(error) => Err(AdminError::invalid(error.to_string())),
        None => Ok(()),
    }
}

/// The present URLs of the object that a request changes.
fn stored_urls(state: &Reader, request: &Request) -> Vec<String> {
    let router = || state.router();
    let texts = |urls: Vec<UrlField<'_>>| urls.iter().map(|it| it.1.to_owned()).collect();
    let of_domain = |name| state.served(name).map(|it| texts(it.settings.http_urls()));

    let stored = match request {
        Request::PutDomain { domain, .. } => of_domain(&domain.name),
        Request::SetJitsi(jitsi) => of_domain(&jitsi.domain),
        Request::TryDirectory(trial) => of_domain(&trial.domain),
        Request::SetChat(_) => {
            last_upload_settings(state, &router()).map(|it| texts(it.http_urls()))
        }
        Request::SetAcme(_) => Some(vec![acme::state(&router()).settings.directory.clone()]),
        // This URL is stored without its final slash.
        Request::SetUserInvitations { .. } => {
            invitations::base_url(&router()).map(|it| vec![it.to_owned(), format!("{it}/")])
        }
        Request::PutApplication { application, .. } => {
            Callbacks::of(&state.router(), &application.name)
                .webhook()
                .map(|it| vec![it.url.clone()])
        }
        _ => None,
    };
    stored.unwrap_or_default()
}
