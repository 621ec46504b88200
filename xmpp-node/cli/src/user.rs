//! `xmpp user`: the users and their passwords.
//!
//! A password is never an argument, since every user of the machine can read those. It comes from a file, from standard
//! input, or from the terminal without an echo.

use std::borrow::Cow;
use std::convert::Infallible;
use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};

use clap::Subcommand;
use xmpp_core::jid::Jid;
use xmpp_node_api::admin::{Request, Response, Secret, User};
use xmpp_node_api::dns_name;
use xmpp_node_client::admin::AdminClient;

mod import;

use self::import::import;
use super::prompt::{first_reading, unseen};
use super::{Answer, Failure, Output, done, odd};
use xmpp_node_client::nearest::instead;

#[derive(Debug, Subcommand)]
pub(super) enum UserCommand {
    /// Add a user.
    Add {
        /// Name of the user, or the whole address if it is not in the first domain.
        #[arg(value_parser = typed_user)]
        name: String,
        /// File with the password, `-` for standard input [default: a prompt, or standard input].
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
    },
    /// Give a user a new password.
    Password {
        /// Name or address of the user.
        #[arg(value_parser = typed_user)]
        name: String,
        /// File with the password, `-` for standard input [default: a prompt, or standard input].
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
    },
    /// Add the users of a file with lines `name:password` or `name@domain:password`. One faulty line prevents the whole import.
    Import {
        /// The file, `-` for standard input.
        file: PathBuf,
        /// Replace the passwords of existing users [default: skip these users].
        #[arg(long)]
        replace: bool,
    },
    /// List the users.
    List,
    /// Remove a user and close the user's connections.
    Remove {
        /// Name or address of the user.
        #[arg(value_parser = typed_user)]
        name: String,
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
                let text = format!("{name} is accepted");
                let request = put(name, password_file.as_deref(), false)?;
                done(client, output, &request, &text).await
            }
            Self::Password {
                name,
                password_file,
            } => {
                let users = list(client).await?;
                if !users
                    .iter()
                    .any(|user| user.name == name || user.jid == name)
                {
                    let known = users.iter().map(|user| &*user.name);
                    let fix = instead(&name, known, "xmpp user list");
                    return Err(Failure::refused(format!("no user is named {name}"), fix));
                }
                let text = format!("{name} has the new password");
                let request = put(name, password_file.as_deref(), true)?;
                done(client, output, &request, &text).await
            }
            Self::Import { file, replace } => import(client, output, &file, replace).await,
            Self::List => {
                let users = list(client).await?;
                Answer::of(output, &users, || users.iter().map(render).collect())
            }
            Self::Remove { name } => {
                let text = format!("{name} is refused from now on");
                done(client, output, &Request::RemoveUser { name }, &text).await
            }
        }
    }
}

/// Reads the name of a user, as it is in addresses: capitals make no other user. The node says what is wrong with a name.
fn typed_user(text: &str) -> Result<String, Infallible> {
    Ok(normal(text).unwrap_or_else(|| text.to_owned()))
}

/// A name or an address as the cluster stores it; none if no address may have such a name.
fn normal(text: &str) -> Option<String> {
    match text.split_once('@') {
        Some((name, domain)) => Some(format!(
            "{}@{}",
            Jid::localpart(name).ok()?,
            dns_name::normal(domain)
        )),
        None => Jid::localpart(text).ok().map(Cow::into_owned),
    }
}

async fn list(client: &AdminClient) -> Result<Vec<User>, Failure> {
    match client.call(&Request::ListUsers {}).await? {
        Response::Users(users) => Ok(users),
        other => Err(odd(&other)),
    }
}

fn put(name: String, file: Option<&Path>, replace: bool) -> Result<Request, Failure> {
    let password = match file {
        Some(file) => first_reading(file)?,
        None if std::io::stdin().is_terminal() => asked_for()?,
        None => first_reading(Path::new("-"))?,
    };
    Ok(Request::PutUser {
        name,
        password,
        replace,
    })
}

/// Asks for a new password twice, without an echo.
pub(super) fn asked_for() -> Result<Secret, Failure> {
    let (first, again) = (unseen("Password: ")?, unseen("Again: ")?);
    if first != again {
        return Err(Failure::Usage("the two passwords differ".to_owned()));
    }
    if first.is_empty() {
        return Err(Failure::Usage("the password is empty".to_owned()));
    }
    Ok(Secret::new(first))
}

fn render(user: &User) -> String {
    format!(
        "***\nUser      : {}\nAddress   : {}\nResources : {}\nWaiting   : {}\n",
        user.name,
        user.jid,
        user.resources.join(", "),
        user.waiting
    )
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
