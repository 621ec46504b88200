//! The push registrations of a user, and the request `test_push`.

use xmpp_core::jid::BareJid;
use xmpp_core::modules::push::{self, Command};
use xmpp_core::router::Router;
use xmpp_node_api::admin::{AdminError, PushRegistration};

use super::lists::show_user;
use crate::admin::requests::rooms::normalised;
use crate::admin::requests::state::Writer;
use crate::node::status::push_result;

pub(crate) async fn test_push(state: &Writer, name: &str) -> Result<(), AdminError> {
    let user = show_user(state, name).await?;
    let obstacle = if !push::is_on(&state.router()) {
        Some(("push is off", "turn it on; `xmpp chat show` says how"))
    } else if user.disabled.is_some() {
        Some(("the user is disabled", "enable the user"))
    } else if user.push.is_empty() {
        let fix = "let the user open the app; `xmpp doctor` names refused registrations";
        Some(("no app has registered", fix))
    } else {
        None
    };
    if let Some((cause, fix)) = obstacle {
        let text = format!(
            "name: {} gets no push notifications, because {cause}",
            user.jid
        );
        return Err(AdminError::conflict(text).with_fix(fix));
    }

    let command = Command::Test(normalised("name", &user.jid)?);
    Ok(state.propose(&command.into()).await?)
}

pub(super) fn registrations(router: &Router, user: BareJid<'_>) -> Vec<PushRegistration> {
    let all = push::devices(router, user).map(|it| PushRegistration {
        id: it.number,
        resource: it.resource.to_owned(),
        app_server: it.app_server.to_owned(),
        pending: it.is_pending,
        last_result: it.last.map(push_result),
    });
    all.collect()
}
