//! Warns when the group of all users, or the room of a group, has reached a limit.
//!
//! It asks for the status, whose cost does not grow with the users of a group.

use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::say;
use xmpp_node_api::admin::Group;
use xmpp_node_api::status::NodeStatus;

use crate::terminal::inline;

/// Warns of the limits in all domains.
pub(crate) async fn warn(client: &AdminClient) {
    if let Ok(status) = client.status().await {
        print(&status);
    }
}

/// Warns if the domain of a new user can share no further contacts.
pub(crate) async fn warn_for_user(client: &AdminClient, name: &str) {
    let Ok(mut status) = client.status().await else {
        return;
    };

    let first = status.serves.as_ref().map(|it| it.domain.as_str());
    let own = name.split_once('@').map(|(_, domain)| domain).or(first);
    status
        .full_groups
        .retain(|domain, _| own == Some(domain.as_str()));
    status.full_rooms.clear();
    status.cut_rooms.clear();
    print(&status);
}

/// Warns of the limits of one group.
pub(crate) async fn warn_for_group(client: &AdminClient, group: &Group) {
    if (group.everyone || !group.rooms.is_empty())
        && let Ok(mut status) = client.status().await
    {
        let is_own = |jid: &String| group.rooms.iter().any(|it| it.jid == *jid);
        status
            .full_groups
            .retain(|domain, _| group.everyone && *domain == group.domain);
        status.full_rooms.retain(is_own);
        status.cut_rooms.retain(is_own);
        print(&status);
    }
}

fn print(status: &NodeStatus) {
    for finding in xmpp_doctor::full_groups::findings(status) {
        say(format_args!(
            "Warning: {}\nFix: see `xmpp doctor`\n",
            inline(&finding.what)
        ));
    }
}
