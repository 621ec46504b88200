//! The request `reveal_settings`. Any member fulfils it.

use xmpp_core::modules::erasure;
use xmpp_node_api::admin::{Directory, Settings};

use crate::node::Node;
use crate::store::backend::Backend;
use crate::store::external::Login;

impl Node {
    pub(super) fn reveal_settings(&self, domain: Option<&str>) -> Settings {
        let room_service = domain.and_then(|it| self.room_service_rules(it));
        let was_default_service = domain
            .is_some_and(|it| erasure::was_default_service(&self.streams.applied.router(), it));
        let served = domain.and_then(|it| self.served(it));
        let mut settings = served.as_ref().map(|it| it.settings.clone());
        // A request that omits this secret keeps it, so nobody needs to read it.
        if let Some(Directory::Oidc(oidc)) = settings.as_mut().and_then(|it| it.directory.as_mut())
        {
            oidc.client_secret = None;
        }

        let domain = settings.as_ref();
        Settings {
            tokens: domain
                .and_then(|it| it.tokens.clone())
                .or_else(|| Some(served.as_ref()?.tokens.as_ref()?.rules())),
            directory: domain.and_then(|it| it.directory.clone()),
            jitsi: domain.and_then(|it| self.jitsi_settings(it)),
            room_service,
            was_default_service,
            disabled_chat: self.disabled_chat(),
            push_timeout_seconds: self.push_timeout(),
            store_ca: self.store_ca(),
        }
    }

    fn store_ca(&self) -> Option<String> {
        let key = self.streams.sealing.load_full()?;
        let backend = Backend::decode(&self.store_backend());
        let server = backend.current_server()?;
        Login::open(&key, &server.sealed)
            .ok()?
            .ca()
            .map(str::to_owned)
    }
}
