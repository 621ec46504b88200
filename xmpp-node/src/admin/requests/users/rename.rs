//! The request `rename_user`.

use secrecy::ExposeSecret as _;
use xmpp_base::runtime::managed;
use xmpp_core::jid::Jid;
use xmpp_core::modules::incarnation::{Command, RenameObstacle, rename_obstacle};
use xmpp_node_api::admin::{AdminError, ErrorCode, Warning};
use xmpp_node_api::shell::word;

use super::confusable;
use super::lists::show_user;
use super::warnings::warnings_of_name;
use crate::admin::requests::rooms::normalised;
use crate::admin::requests::state::ProposalError::Refused;
use crate::admin::requests::state::{Reader, Writer};

pub(crate) async fn rename_user(
    state: &Writer,
    name: &str,
    new_name: &str,
) -> Result<Vec<Warning>, AdminError> {
    let user = normalised("name", &show_user(state, name).await?.jid)?;
    let new = match new_name.contains('@') {
        true => normalised("new_name", new_name)?,
        false => normalised("new_name", &format!("{new_name}@{}", user.domain()))?,
    };
    let command = rename_command(state, &user, &new)?.into();
    let warnings = warnings_of_name(state, new.as_str(), Some(&user), None);
    match state.propose(&command).await {
        Err(Refused(_)) => {
            rename_command(state, &user, &new)?;
            let text = format!("name: another request changed {user} at the same time");
            Err(AdminError::conflict(text).with_fix("try again"))
        }
        Err(error) => Err(error.into()),
        Ok(()) => Ok(warnings),
    }
}

/// Sealed credentials are bound to a JID, so the command carries them sealed for the new one.
fn rename_command(state: &Reader, user: &Jid, new: &Jid) -> Result<Command, AdminError> {
    let router = state.router();
    if let Some(obstacle) = rename_obstacle(&router, user, new) {
        return Err(refusal(&obstacle, user, new));
    }
    let account = router.user(user.as_str());
    let account = account.ok_or_else(|| refusal(&RenameObstacle::Unknown, user, new))?;
    let sealed = match &account.credentials.sealed[..] {
        [] => Vec::new(),
        sealed => {
            let key = state.sealing_key()?;
            let opened = key
                .open(user.as_str(), sealed)
                .map_err(AdminError::internal)?;
            key.seal(new.as_str(), opened.expose_secret())
                .map_err(AdminError::internal)?
        }
    };
    Ok(Command::Rename {
        user: user.clone(),
        new: new.clone(),
        expected: account.generation(),
        sealed,
    })
}

fn refusal(obstacle: &RenameObstacle, user: &Jid, new: &Jid) -> AdminError {
    let (code, text, fix) = match obstacle {
        RenameObstacle::Unknown => (
            ErrorCode::UnknownUser,
            format!("name: there is no registered user {user}"),
            "list the users with `xmpp user list`".to_owned(),
        ),
        RenameObstacle::OtherDomain => (
            ErrorCode::Invalid,
            format!(
                "new_name: {new} is not a user name in the domain {}",
                user.domain()
            ),
            "choose a name in the same domain; a user cannot move to another domain".to_owned(),
        ),
        RenameObstacle::Taken if user == new => (
            ErrorCode::UserExists,
            format!("new_name: {user} already has this name"),
            "choose another name; names are not case-sensitive".to_owned(),
        ),
        RenameObstacle::Taken => (
            ErrorCode::UserExists,
            format!("new_name: user {new} already exists"),
            format!(
                "choose another name, or free this one: `xmpp user rename {new} OTHER` keeps that user's data, and `xmpp user remove {new}` erases it",
                new = word(new)
            ),
        ),
        RenameObstacle::Confusable(other) => {
            return confusable("new_name", new.as_str(), other.as_str());
        }
        RenameObstacle::Invited => (
            ErrorCode::Conflict,
            format!("new_name: a pending invitation reserves the name {new}"),
            "choose another name, or revoke the invitation; see `xmpp user invitation list`"
                .to_owned(),
        ),
        RenameObstacle::PendingErasure => (
            ErrorCode::Conflict,
            format!("name: the erasure of {user} is pending"),
            format!(
                "restore the user first with `xmpp user enable {user}`",
                user = word(user)
            ),
        ),
        RenameObstacle::RoomService(domain) => (
            ErrorCode::Conflict,
            format!("name: the room service {domain} lists {user} as an owner, creator or sender"),
            managed::either(
                format!(
                    "replace {user} with {new} in the settings of that service first, with `xmpp \
                     room service set` or in the XmppCluster manifest"
                ),
                format!(
                    "replace {user} with {new} in the settings of that service first, in \
                     spec.rooms or spec.roomServices of XmppCluster <cluster>"
                ),
            ),
        ),
        RenameObstacle::PubsubCreator => (
            ErrorCode::Conflict,
            format!("name: the publish-subscribe service lists {user} as a creator of nodes"),
            managed::either(
                format!("replace {user} with {new} first, with `xmpp chat set --pubsub-creator`"),
                format!(
                    "replace {user} with {new} first, in spec.chat.pubsubCreators of XmppCluster \
                     <cluster>"
                ),
            ),
        ),
        RenameObstacle::Jitsi => (
            ErrorCode::Conflict,
            format!("name: {user} or {new} is the account of a Jitsi service"),
            "change the user name in Jitsi's configuration instead".to_owned(),
        ),
    };
    AdminError::new(code, text).with_fix(fix)
}
