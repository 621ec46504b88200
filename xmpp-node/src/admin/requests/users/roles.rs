//! Describes the settings that name a user. Removing the user takes the name out of them.

use xmpp_core::jid::BareJid;
use xmpp_core::modules::{applications, contact_addresses, invitations};
use xmpp_core::router::Router;

pub(super) fn of(router: &Router, user: BareJid<'_>) -> Vec<String> {
    let mut roles = Vec::new();
    for service in router.room_services() {
        let domain = &service.domain;
        for (list, role) in [
            (&service.owners, "owner of all rooms"),
            (&service.creators, "creator of rooms"),
            (&service.policy.senders, "allowed sender"),
        ] {
            if list.iter().any(|it| it == user.as_str()) {
                let only = if list.len() == 1 { "only " } else { "" };
                roles.push(format!("{only}{role} at {domain}"));
            }
        }
    }

    let purposes = contact_addresses::addresses(router).purposes_of(user);
    roles.extend(purposes.map(|it| format!("{it} contact")));

    for application in applications::all(router) {
        for (jid, role) in [
            (&application.user, "sender"),
            (&application.post_to, "recipient"),
        ] {
            if jid.as_ref().is_some_and(|it| it.as_str() == user.as_str()) {
                roles.push(format!("{role} of application {}", application.name));
            }
        }
    }

    if invitations::table(router).inviters.contains(user.as_str()) {
        roles.push("inviter of new users".to_owned());
    }
    roles
}
