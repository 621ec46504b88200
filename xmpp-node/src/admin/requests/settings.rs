//! The request `reveal_settings`. Any member fulfils it.

use xmpp_base::runtime::managed;
use xmpp_core::modules::erasure;
use xmpp_node_api::admin::{AdminError, Directory, Reloaded, Settings};

use super::chat::{disabled_chat, push_timeout};
use super::database::store_backend;
use super::jitsi::settings::jitsi_settings;
use super::rooms::services::room_service_rules;
use super::state::Reader;
use crate::node::Node;
use crate::store::backend::Backend;
use crate::store::external::Login;

pub(super) fn reveal_settings(state: &Reader, domain: Option<&str>) -> Settings {
    let room_service = domain.and_then(|it| room_service_rules(&state.router(), it));
    let was_default_service =
        domain.is_some_and(|it| erasure::was_default_service(&state.router(), it));
    let served = domain.and_then(|it| state.served(it));
    let mut settings = served.as_ref().map(|it| it.settings.clone());
    // A request that omits this secret keeps it, so nobody needs to read it.
    if let Some(Directory::Oidc(oidc)) = settings.as_mut().and_then(|it| it.directory.as_mut()) {
        oidc.client_secret = None;
    }

    let domain = settings.as_ref();
    let push_timeout_seconds = push_timeout(&state.router());
    Settings {
        tokens: domain
            .and_then(|it| it.tokens.clone())
            .or_else(|| Some(served.as_ref()?.tokens.as_ref()?.rules())),
        directory: domain.and_then(|it| it.directory.clone()),
        jitsi: domain.and_then(|it| jitsi_settings(&state.router(), it)),
        room_service,
        was_default_service,
        disabled_chat: disabled_chat(state),
        push_timeout_seconds,
        store_ca: store_ca(state),
    }
}

fn store_ca(state: &Reader) -> Option<String> {
    let key = state.sealing_key().ok()?;
    let backend = Backend::decode(&store_backend(&state.router()));
    let server = backend.current_server()?;
    Login::open(&key, &server.sealed)
        .ok()?
        .ca()
        .map(str::to_owned)
}

/// Reloads the certificates, and tells which keys of the configuration file await a restart.
pub(super) fn reload(node: &Node) -> Result<Reloaded, AdminError> {
    let faults = node.reload();
    if !faults.is_empty() {
        return Err(AdminError::invalid(faults.join("; "))
            .with_fix("fix the files and reload again; the previous certificates remain in use"));
    }

    let reloaded = node.settings.changed_keys().map_err(|error| {
        let text =
            format!("the certificates are up to date, but the node would fail to restart: {error}");
        AdminError::invalid(text).with_fix(managed::either(
            "fix the configuration file; the previous settings remain in use",
            "fix spec.config of XmppCluster <cluster>; the previous settings remain in use",
        ))
    })?;
    Ok(node.with_overridden_keys(reloaded))
}
