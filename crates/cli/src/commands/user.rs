//! `xmpp user`: the users, their passwords and their sessions.
//!
//! A password is never an argument, since every user of the machine can read those. It comes from a
//! file, from standard input, or from the terminal without an echo.

use std::borrow::Cow;
use std::convert::Infallible;
use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};

use clap::Subcommand;
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{Request, Secret};
use xmpp_node_api::dns_name;
use xmpp_protocol::jid::Jid;

mod groups;
mod holdings;
mod import;
mod invitations;
mod link;
mod list;
mod lock_out;
mod remove;
mod rename;
mod revoke_device;
mod test_push;

use self::import::import;
use self::invitations::{InvitationCommand, Invite, ResetPassword};
use self::link::Link;
use self::list::List;
pub(crate) use self::list::{details, find};
use self::lock_out::LockOut;
use self::rename::Rename;
use self::revoke_device::RevokeDevice;
use self::test_push::TestPush;
use crate::prompt::{first_reading, unseen};
use crate::{Answer, Failure, Output, done};
use xmpp_admin::nearest::instead;
use xmpp_node_api::shell::word;

#[derive(Debug, Subcommand)]
pub(super) enum UserCommand {
    /// Add a user.
    Add {
        /// Name of the user, or the full address if the user is not in the first domain.
        #[arg(value_parser = typed_user)]
        name: String,
        /// File with the password, or `-` for standard input [default: a prompt, or standard
        /// input].
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
    },
    /// Create a link and QR code with which a person creates an account.
    Invite(Invite),
    /// Create a single-use link and QR code with which a user chooses a new password.
    ResetPassword(ResetPassword),
    /// List or revoke invitations and password resets, and set who may invite.
    #[command(subcommand, alias = "invitations")]
    Invitation(InvitationCommand),
    /// Set a new password for a user, which ends the sessions of the former one.
    Password {
        /// Name or address of the user.
        #[arg(value_parser = typed_user)]
        name: String,
        /// File with the password, or `-` for standard input [default: a prompt, or standard
        /// input].
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
    },
    /// Add users from a file of `name:password` or `name@domain:password` lines. If any line is
    /// invalid, nothing is imported.
    Import {
        /// File to import, or `-` for standard input.
        file: PathBuf,
        /// Replace the passwords of existing users [default: skip these users].
        #[arg(long)]
        replace: bool,
    },
    /// List or search users.
    List(List),
    /// Show the state and devices of a user, and the user's rooms and publish-subscribe nodes.
    Show {
        /// Name or address of the user.
        #[arg(value_parser = typed_user)]
        name: String,
    },
    /// Set the display name or shared groups of a user. Members of a group appear in each other's
    /// contacts.
    #[command(group = clap::ArgGroup::new("change").required(true).multiple(true))]
    Set {
        /// Name or address of the user.
        #[arg(value_parser = typed_user)]
        name: String,
        /// Name shown to other members of the user's groups.
        #[arg(long, value_name = "TEXT", group = "change")]
        display_name: Option<String>,
        /// Group of the user. Can be repeated. Replaces all current groups, except those from a
        /// directory.
        #[arg(long, value_name = "NAME", group = "change")]
        group: Vec<String>,
        /// Remove the user from all groups, except those that LDAP sets.
        #[arg(long, group = "change", conflicts_with = "group")]
        no_groups: bool,
    },
    /// Rename a user. The password, contacts, messages, files and room affiliations are kept.
    Rename(Rename),
    /// End a user's sessions and block new logins. Contacts and messages are kept.
    Disable {
        /// Name or address of the user.
        #[arg(value_parser = typed_user)]
        name: String,
    },
    /// Let a disabled user log in again.
    Enable {
        /// Name or address of the user.
        #[arg(value_parser = typed_user)]
        name: String,
    },
    /// Confirm that an account belongs to the person who has its name in the directory. That person
    /// gets all its data.
    Link(Link),
    /// End one session of a user. The client can log in again.
    EndSession {
        /// Name or address of the user.
        #[arg(value_parser = typed_user)]
        name: String,
        /// Resource of the session, as printed by `xmpp user show`.
        resource: String,
    },
    /// End the login tokens, the session and the push registration of one device.
    RevokeDevice(RevokeDevice),
    /// Send a push notification to each phone of a user, and show the answers.
    TestPush(TestPush),
    /// Lock out a lost device: set a new password, and end all of the user's sessions and push
    /// registrations.
    LockOut(LockOut),
    /// Remove a user, and erase the user's contacts, archive and files.
    Remove {
        /// Name or address of the user.
        #[arg(value_parser = typed_user)]
        name: String,
        /// Also erase the user's messages in all rooms, even if the account is gone already. Other
        /// users keep their direct messages.
        #[arg(long)]
        erase_messages: bool,
        /// Erase the messages of a removed user, although the name is in use again: 1 for the last
        /// one who had it, 2 for the one before.
        #[arg(long, value_name = "N", requires = "erase_messages", value_parser = clap::value_parser!(u32).range(1..))]
        former: Option<u32>,
        /// Skip the confirmation prompt.
        #[arg(long)]
        yes: bool,
    },
}

impl UserCommand {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        match self {
            Self::Add {
                name,
                password_file,
            } => {
                let text = format!("added user {name}");
                let request = put(name.clone(), password_file.as_deref(), false)?;
                let answer = done(client, output, &request, &text).await?;
                crate::full_groups::warn_for_user(client, &name).await;
                Ok(answer)
            }
            Self::Password {
                name,
                password_file,
            } => {
                list::require(client, &name).await?;
                let text = format!("changed the password of {name}");
                let request = put(name, password_file.as_deref(), true)?;
                done(client, output, &request, &text).await
            }
            Self::Import { file, replace } => {
                let answer = import(client, output, &file, replace)
                    .await
                    .map_err(Failure::of_import)?;
                crate::full_groups::warn(client).await;
                Ok(answer)
            }
            Self::LockOut(command) => command.execute(client, output).await,
            Self::Rename(command) => command.execute(client, output).await,
            Self::TestPush(command) => command.execute(client, output).await,
            Self::RevokeDevice(command) => command.execute(client, output).await,
            Self::Invite(command) => command.execute(client, output).await,
            Self::ResetPassword(command) => command.execute(client, output).await,
            Self::Invitation(command) => command.execute(client, output).await,
            Self::Link(command) => command.execute(client, output).await,
            Self::List(list) => list.execute(client, output).await,
            Self::Show { name } => groups::show(client, output, &name).await,
            Self::Set {
                name,
                display_name,
                group,
                no_groups,
            } => {
                let groups = (no_groups || !group.is_empty()).then_some(group);
                groups::set(client, output, &name, display_name, groups).await
            }
            Self::Disable { name } => {
                let text = format!("disabled user {name}, and ended the user's sessions");
                done(client, output, &Request::DisableUser { name }, &text).await
            }
            Self::Enable { name } => {
                let text = format!("enabled user {name}");
                done(client, output, &Request::EnableUser { name }, &text).await
            }
            Self::EndSession { name, resource } => {
                let user = details(client, &name).await?;
                if user.devices.iter().all(|it| it.resource != resource) {
                    let fix = instead(
                        &resource,
                        user.devices.iter().map(|it| &*it.resource),
                        &format!("xmpp user show {name}", name = word(&name)),
                    );
                    return Err(Failure::refused(
                        format!("{name} has no session {resource}"),
                        fix,
                    ));
                }
                let text = format!("ended session {}/{resource}", user.jid);
                done(
                    client,
                    output,
                    &Request::EndSession { name, resource },
                    &text,
                )
                .await
            }
            Self::Remove {
                name,
                erase_messages,
                former,
                yes,
            } => remove::remove(client, output, name, (erase_messages, former), yes).await,
        }
    }
}

/// Reads the name of a user, as it is in addresses: capitals make no other user. The node says what
/// is wrong with a name.
fn typed_user(text: &str) -> Result<String, Infallible> {
    Ok(normal(text).unwrap_or_else(|| text.to_owned()))
}

/// A name or an address as the cluster stores it; none if no address may have such a name.
pub(crate) fn normal(text: &str) -> Option<String> {
    match text.split_once('@') {
        Some((name, domain)) => Some(format!(
            "{}@{}",
            Jid::localpart(name).ok()?,
            dns_name::normal(domain)
        )),
        None => Jid::localpart(text).ok().map(Cow::into_owned),
    }
}

fn put(name: String, file: Option<&Path>, replace: bool) -> Result<Request, Failure> {
    let password = new_password(file)?;
    Ok(Request::PutUser {
        name,
        password,
        replace,
    })
}

pub(super) fn new_password(file: Option<&Path>) -> Result<Secret, Failure> {
    match file {
        Some(file) => first_reading(file),
        None if std::io::stdin().is_terminal() => asked_for(),
        None => first_reading(Path::new("-")),
    }
}

/// Asks for a new password twice, without an echo.
pub(super) fn asked_for() -> Result<Secret, Failure> {
    let first = unseen("Password: ")?;
    let again = unseen("Confirm password: ")?;
    if first != again {
        return Err(Failure::Usage("the passwords do not match".to_owned()));
    }
    if first.is_empty() {
        return Err(Failure::Usage("the password is empty".to_owned()));
    }
    Ok(Secret::new(first))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn capitals_in_a_name_make_no_other_user() {
        for (typed, name) in [
            ("Romeo", "romeo"),
            ("M\u{dc}LLER", "m\u{fc}ller"),
            ("a b", "a b"),
            ("Romeo@Other.Test", "romeo@other.test"),
        ] {
            assert_eq!(typed_user(typed), Ok(name.to_owned()));
        }
    }
}
