//! `xmpp web` manages the users who may log in to the web pages of a node or a callbridge. It edits the password file,
//! so no node or bridge need run.

use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};

use clap::Subcommand;
use serde::Serialize;
use xmpp_web::passwords;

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
            } => {
                let file = usual(file)?;
                let password = match &password_file {
                    Some(path) => first_reading(path)?,
                    None if std::io::stdin().is_terminal() => asked_for()?,
                    None => first_reading(Path::new("-"))?,
                };
                passwords::set(&file, &name, password.expose()).map_err(fault)?;
                done(output, &name, &file, "may log in with the new password")
            }
            Self::Remove { name, file } => {
                let file = usual(file)?;
                if !passwords::remove(&file, &name).map_err(fault)? {
                    return Err(Failure::refused(
                        format!("{}: has no {name}", file.display()),
                        "each of its lines begins with a name; --file names another file",
                    ));
                }
                done(output, &name, &file, "can log in no more")
            }
        }
    }
}

fn done(output: Output, name: &str, file: &Path, what: &str) -> Result<Answer, Failure> {
    Answer::of(output, &Done { name, file }, || {
        format!("Success: {name} {what} ({})\n", file.display())
    })
}

fn fault(error: passwords::PasswordError) -> Failure {
    Failure::Usage(error.to_string())
}
