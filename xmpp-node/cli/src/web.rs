//! `xmpp web` manages the users who may log in to the web pages of a node or a callbridge. It edits the password file,
//! so no node or bridge need run.

use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};

use clap::{Subcommand, ValueEnum};
use serde::Serialize;
use xmpp_web::{Role, passwords};

use super::prompt::first_reading;
use super::target::Target;
use super::user::asked_for;
use super::{Answer, Failure, Output};
use xmpp_node::settings::PASSWORDS;

#[derive(Debug, Subcommand)]
pub(super) enum WebCommand {
    /// Add a user, or set a new password and end the user's sessions.
    Passwd {
        /// Name of the user: letters, digits, `.`, `-`, `_` and `@`.
        name: String,
        /// Password file, created if it is missing [default: that of the node].
        #[arg(long, value_name = "FILE")]
        file: Option<PathBuf>,
        /// File with the password, `-` for standard input [default: a prompt, or standard input].
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
        /// What the user may do on the pages of a node [default: the present role, or read-only].
        #[arg(long)]
        role: Option<RoleName>,
    },
    /// Give a user another role, and end the user's sessions.
    Role {
        /// Name of the user.
        name: String,
        /// What the user may do on the pages of a node.
        role: RoleName,
        /// Password file [default: that of the node].
        #[arg(long, value_name = "FILE")]
        file: Option<PathBuf>,
    },
    /// List the users with their roles.
    List {
        /// Password file [default: that of the node].
        #[arg(long, value_name = "FILE")]
        file: Option<PathBuf>,
    },
    /// Remove a user and end the user's sessions.
    Remove {
        /// Name of the user.
        name: String,
        /// Password file [default: that of the node].
        #[arg(long, value_name = "FILE")]
        file: Option<PathBuf>,
    },
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum RoleName {
    /// May see the pages.
    ReadOnly,
    /// May also change users, rooms and domains, and download backups.
    Admin,
}

#[derive(Serialize)]
struct Account {
    name: String,
    role: Role,
}

#[derive(Serialize)]
struct Done<'a> {
    name: &'a str,
    file: &'a Path,
}

impl WebCommand {
    pub(super) fn execute(self, target: &Target, output: Output) -> Result<Answer, Failure> {
        let usual = |file: Option<PathBuf>| -> Result<PathBuf, Failure> {
            match (file, target.set_up()) {
                (Some(file), _) => Ok(file),
                (None, Some(home)) => Ok(home.state()?.join(PASSWORDS)),
                (None, None) => Ok(target.dir().join(PASSWORDS)),
            }
        };
        match self {
            Self::Passwd {
                name,
                file,
                password_file,
                role,
            } => {
                let file = usual(file)?;
                let password = match &password_file {
                    Some(path) => first_reading(path)?,
                    None if std::io::stdin().is_terminal() => asked_for()?,
                    None => first_reading(Path::new("-"))?,
                };
                passwords::set(&file, &name, password.expose()).map_err(fault)?;
                if let Some(role) = role {
                    set_role(&file, &name, role)?;
                }
                let mut answer = done(output, &name, &file, "may log in with the new password")?;
                let is_read_only = passwords::list(&file)
                    .map_err(fault)?
                    .contains(&(name, Role::ReadOnly));
                if role.is_none() && is_read_only && matches!(output, Output::Text | Output::Wide) {
                    answer.text +=
                        "On the pages of a node it is read-only; `xmpp web role` changes that.\n";
                }
                Ok(answer)
            }
            Self::Role { name, role, file } => {
                let file = usual(file)?;
                let role = set_role(&file, &name, role)?;
                done(
                    output,
                    &name,
                    &file,
                    &format!("has the role {}", word(role)),
                )
            }
            Self::List { file } => {
                let file = usual(file)?;
                let all = if file.exists() {
                    passwords::list(&file).map_err(fault)?
                } else {
                    Vec::new()
                };
                let all: Vec<_> = all
                    .into_iter()
                    .map(|(name, role)| Account { name, role })
                    .collect();
                Answer::of(output, &all, || match all.is_empty() {
                    true => format!(
                        "Nobody can log in: `xmpp web passwd` adds a user to {}\n",
                        file.display()
                    ),
                    false => all
                        .iter()
                        .map(|it| format!("{:<9}  {}\n", word(it.role), it.name))
                        .collect(),
                })
            }
            Self::Remove { name, file } => {
                let file = usual(file)?;
                if !passwords::remove(&file, &name).map_err(fault)? {
                    return Err(unknown(&file, &name));
                }
                done(output, &name, &file, "can log in no more")
            }
        }
    }
}

fn set_role(file: &Path, name: &str, role: RoleName) -> Result<Role, Failure> {
    let role = match role {
        RoleName::ReadOnly => Role::ReadOnly,
        RoleName::Admin => Role::Admin,
    };
    let exists = passwords::set_role(file, name, role).map_err(fault)?;
    exists.then_some(role).ok_or_else(|| unknown(file, name))
}

const fn word(role: Role) -> &'static str {
    match role {
        Role::ReadOnly => "read-only",
        Role::Admin => "admin",
    }
}

fn unknown(file: &Path, name: &str) -> Failure {
    Failure::refused(
        format!("{}: has no {name}", file.display()),
        "each of its lines begins with a name; --file names another file",
    )
}

fn done(output: Output, name: &str, file: &Path, what: &str) -> Result<Answer, Failure> {
    Answer::of(output, &Done { name, file }, || {
        format!("Success: {name} {what} ({})\n", file.display())
    })
}

fn fault(error: passwords::PasswordError) -> Failure {
    Failure::Usage(error.to_string())
}
