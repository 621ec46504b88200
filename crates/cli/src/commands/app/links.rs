//! Says what has become of the invitations and password resets of an application.

use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::say;
use xmpp_node_api::admin::{Application, Scope, UserInvitation, call};
use xmpp_node_api::shell::word;

use crate::access::abridged;

/// The pending links before a command that ends a credential.
pub(super) struct Links(Vec<UserInvitation>);

impl Links {
    /// Empty if the node cannot list them.
    pub(super) async fn read(client: &AdminClient) -> Self {
        let all = client
            .request(call::ListUserInvitations { name: None })
            .await;
        Self(all.map(|it| it.invitations).unwrap_or_default())
    }

    /// Names the application's links, and those that may be its own. `ended` says whether the
    /// command has ended the former.
    pub(super) fn report(&self, application: &Application, ended: bool) {
        let name = &application.name;
        let own = self.listed(|it| it.application.as_ref() == Some(name));
        match own {
            Some(own) if ended => say(format_args!(
                "Note: the links of application {name} have ended: {own}\n"
            )),
            Some(own) => say(format_args!(
                "Warning: the links that application {name} has made still work: {own}\n\
                 Fix: if the old token has leaked, run `xmpp app retire {name} --end-links`\n",
                name = word(name)
            )),
            None => {}
        }

        let may_invite = application.scopes.contains(&Scope::Users);
        if let Some(unknown) = self.listed(|it| may_invite && it.creator_unknown) {
            say(format_args!(
                "Warning: these links have no recorded creator, and still work: {unknown}\n\
                 Fix: if they are the application's, run `xmpp user invitation remove ID`\n"
            ));
        }
    }

    fn listed(&self, is_chosen: impl Fn(&UserInvitation) -> bool) -> Option<String> {
        let chosen = self.0.iter().filter(|it| is_chosen(it));
        let all: Vec<String> = chosen
            .map(|it| format!("{} ({} for {})", it.id, it.kind.as_str(), it.address))
            .collect();
        (!all.is_empty()).then(|| abridged(all.iter().map(String::as_str)))
    }
}
