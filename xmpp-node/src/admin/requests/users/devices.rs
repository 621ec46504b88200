//! The known devices of a user, and the request `revoke_device`.

use xmpp_base::system;
use xmpp_core::modules::devices::{self, Command};
use xmpp_core::router::Router;
use xmpp_core::user_agent::DeviceId;
use xmpp_node_api::admin::{AdminError, KnownDevice};
use xmpp_node_api::time::Timestamp;

use super::lists::show_user;
use crate::admin::requests::rooms::normalised;
use crate::admin::requests::state::Writer;

pub(crate) async fn revoke_device(
    state: &Writer,
    name: &str,
    device: &str,
) -> Result<(), AdminError> {
    let user = normalised("name", &show_user(state, name).await?.jid)?;
    let id = DeviceId::parse(device)
        .ok_or_else(|| AdminError::invalid("device: is not the id of a device"))?;
    // The device may be revoked already, perhaps by this request.
    state
        .propose_unless_gone(&Command::Revoke(user, id).into())
        .await
}

/// The devices of the user with this bare JID, the one with the latest login first.
pub(super) fn known(router: &Router, user: &str) -> Vec<KnownDevice> {
    let now = system::now().unix_ms();
    let known = devices::list(router, user).iter().rev().map(|device| {
        let tokens = devices::tokens(router, user, device.agent.id);
        let expires = tokens.iter().map(|it| it.expires).max();
        KnownDevice {
            id: device.agent.id.to_string(),
            software: device.agent.software.clone(),
            name: device.agent.name.clone(),
            resource: device.resource.clone(),
            last_login: Timestamp::from_unix_ms(device.last_login),
            token_expires: expires.filter(|it| *it > now).map(Timestamp::from_unix_ms),
        }
    });
    known.collect()
}
