//! Warns before a change that a Kubernetes operator may revert.

use maud::{Html, html};
use xmpp_admin_pages::page::with_commands;

/// The warning for the dialog at `path`. `resource` is empty on a node without an operator.
pub(super) fn warning(resource: &str, path: &str) -> Html {
    let text = match path {
        _ if resource.is_empty() => return Html::default(),
        "/user/remove" => {
            "If a Secret referenced by the manifest lists this user, the operator creates the \
             user again, without the erased data. Delete the key from that Secret instead."
        }
        "/user/password" | "/user/lock-out" => {
            "If a Secret referenced by the manifest lists this user, also change the password in \
             that Secret. Otherwise the operator may set the old password again, for example \
             after a restore."
        }
        "/user/rename" => {
            "If a Secret referenced by the manifest lists this user, rename that key afterwards. \
             Until then, the operator provides an empty account under the old name."
        }
        "/user/reset" => {
            "If a Secret referenced by the manifest lists this user, the operator replaces the \
             chosen password when that entry changes, and after a restore."
        }
        "/room/retention" => {
            "If `spec.chat.roomArchiveDays` lists this room, the operator reverts this change. Edit the manifest instead."
        }
        "/group/take" | "/group/everyone" | "/group/remove" => {
            "The operator restores whatever `spec.groups` lists. To remove that, edit the manifest."
        }
        "/domain/login" | "/domain/remove" => {
            "If `spec.domains` or `spec.jitsi` defines this domain, the operator reverts this change. Edit the manifest instead."
        }
        _ => return Html::default(),
    };
    html! { p.note { strong { (resource) " manages this cluster. " } (with_commands(text)) } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_changes_that_an_operator_may_revert_have_a_warning() {
        let resource = "XmppCluster chat/xmpp";
        assert!(
            warning(resource, "/domain/login")
                .into_string()
                .contains(resource)
        );
        assert_eq!(warning("", "/domain/login").into_string(), "");
        assert_eq!(warning(resource, "/room/destroy").into_string(), "");
    }
}
