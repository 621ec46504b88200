//! `xmpp user revoke-device`.

use clap::Args;
use xmpp_admin::connection::AdminClient;
use xmpp_admin::nearest::instead;
use xmpp_node_api::admin::Request;
use xmpp_node_api::shell::word;

use super::{details, typed_user};
use crate::{Answer, Failure, Output, done};

#[derive(Debug, Args)]
pub(crate) struct RevokeDevice {
    /// Name or address of the user.
    #[arg(value_parser = typed_user)]
    name: String,
    /// Id or resource of the device, as printed by `xmpp user show`.
    device: String,
}

impl RevokeDevice {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        let Self { name, device } = self;
        let known = details(client, &name).await?.known_devices;
        // A client chooses its resource, and could choose the id of another device.
        let by_id = known.iter().find(|it| it.id == device);
        let by_resource = || {
            known
                .iter()
                .find(|it| it.resource.as_ref() == Some(&device))
        };
        let Some(found) = by_id.or_else(by_resource) else {
            let ids = known.iter().map(|it| &*it.id);
            return Err(Failure::refused(
                format!("{name} has no known device {device}"),
                instead(
                    &device,
                    ids,
                    &format!("xmpp user show {name}", name = word(&name)),
                ),
            ));
        };
        let device = found.id.clone();
        let text = format!(
            "revoked device {device} of {name}: its tokens, session and push registration have ended. \
             If the device has stored the password, also run `xmpp user lock-out {name}`",
            name = word(&name)
        );
        done(
            client,
            output,
            &Request::RevokeDevice { name, device },
            &text,
        )
        .await
    }
}
