//! `xmpp web` manages the users who may log in to the web pages of a node or a callbridge. It
//! changes the cluster if it can. Otherwise it edits the password file, and says so.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand, ValueEnum};
use serde::Serialize;
use xmpp_admin::connection::{AdminClient, ClientError};
use xmpp_admin_pages::{Role, passwords};
use xmpp_node_api::admin::{ErrorCode, Request, Secret, WebAccount, WebRole, call};
use xmpp_rules::Level;

use crate::commands::user::new_password;
use crate::target::Target;
use crate::{Answer, Failure, Output};
use xmpp_base::security::identity::PASSWORDS;
use xmpp_node_api::shell::word;

#[derive(Debug, Subcommand)]
pub(super) enum WebCommand {
    /// Add a web account.
    Add(Account),
    /// Show the role of a web account.
    Show {
        /// Account name.
        name: String,
        /// Read this password file instead of querying the node.
        #[arg(long, value_name = "FILE")]
        file: Option<PathBuf>,
    },
    /// Change the password or role of a web account, and end its sessions.
    #[command(group = clap::ArgGroup::new("change").args(["password", "password_file", "role"]).required(true).multiple(true))]
    Set {
        #[command(flatten)]
        account: Account,
        /// Prompt for a new password, or read it from standard input.
        #[arg(long)]
        password: bool,
    },
    /// Add a web account, or set a new password and end the account's sessions.
    #[command(hide = true)]
    Passwd(Account),
    /// Change the role of a web account, and end its sessions.
    #[command(hide = true)]
    Role {
        /// Account name.
        name: String,
        /// New role of the account.
        role: RoleName,
        /// Edit only this password file [default: apply the change on all cluster members].
        #[arg(long, value_name = "FILE")]
        file: Option<PathBuf>,
    },
    /// List the web accounts and their roles.
    List {
        /// Read this password file instead of querying the node.
        #[arg(long, value_name = "FILE")]
        file: Option<PathBuf>,
    },
    /// Remove a web account and end its sessions.
    Remove {
        /// Account name.
        name: String,
        /// Remove the account from all members, even if it does not exist on this node.
        #[arg(long, conflicts_with = "file")]
        force: bool,
        /// Edit only this password file [default: apply the change on all cluster members].
        #[arg(long, value_name = "FILE")]
        file: Option<PathBuf>,
    },
}

#[derive(Debug, Args)]
pub(super) struct Account {
    /// Account name: letters, digits, `.`, `-`, `_` and `@`.
    name: String,
    /// Edit only this password file, which is created if it is missing [default: apply the change
    /// on all cluster members].
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// File with the password, or `-` for standard input [default: a prompt, or standard input].
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
    /// Role of the account [default: the current role, or read-only].
    #[arg(long)]
    role: Option<RoleName>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum RoleName {
    /// Can view the pages.
    ReadOnly,
    /// Can view all pages, change users, rooms and domains, and download backups.
    Admin,
}

#[derive(Serialize)]
struct Done<'a> {
    name: &'a str,
    file: &'a Path,
    /// Whether the change applies to all members.
    replicated: bool,
}

/// Where a command finds the accounts.
struct Accounts {
    file: PathBuf,
    /// The node, if its cluster can change accounts now.
    cluster: Option<AdminClient>,
    /// Why only the file is used, unless `--file` asks for that.
    obstacle: Option<&'static str>,
}

impl WebCommand {
    pub(super) async fn execute(self, target: &Target, output: Output) -> Result<Answer, Failure> {
        let (Self::Add(Account { file, .. })
        | Self::Passwd(Account { file, .. })
        | Self::Set {
            account: Account { file, .. },
            ..
        }
        | Self::Show { file, .. }
        | Self::Role { file, .. }
        | Self::List { file }
        | Self::Remove { file, .. }) = &self;
        let accounts = Accounts::find(target, file.clone()).await?;
        if let Self::Add(Account { name, .. }) = &self
            && accounts.list().await?.iter().any(|it| it.name == *name)
        {
            return Err(Failure::refused(
                format!("web account {name} already exists"),
                format!("change it with `xmpp web set {name}`", name = word(name)),
            ));
        }
        match self {
            Self::Show { name, .. } => {
                let account = accounts.get(&name).await?;
                Answer::of(output, &account, || accounts.line(&account))
            }
            Self::Set { account, password } => {
                accounts.get(&account.name).await?;
                let file = account.password_file.as_deref();
                let password = (password || file.is_some()).then(|| new_password(file));
                accounts
                    .put(&account.name, password.transpose()?, account.role)
                    .await?;
                accounts.done(output, &account.name, "was updated")
            }
            Self::Add(account) | Self::Passwd(account) => {
                let password = new_password(account.password_file.as_deref())?;
                let Account { name, role, .. } = account;
                accounts.put(&name, Some(password), role).await?;
                let mut answer =
                    accounts.done(output, &name, "can log in with the new password")?;
                let all = accounts.list().await?;
                let is_read_only = all
                    .iter()
                    .any(|it| it.name == name && it.role == WebRole::ReadOnly);
                if role.is_none() && is_read_only && matches!(output, Output::Text | Output::Wide) {
                    answer.text += "The account is read-only on a node's web pages. To change that, use `xmpp web set --role admin`.\n";
                }
                Ok(answer)
            }
            Self::Role { name, role, .. } => {
                accounts.put(&name, None, Some(role)).await?;
                accounts.done(
                    output,
                    &name,
                    &format!("has the role {}", role_name(role.into())),
                )
            }
            Self::List { .. } => {
                let all = accounts.list().await?;
                Answer::of(output, &all, || match all.is_empty() {
                    true => format!(
                        "No web accounts exist. Run `xmpp web add` to add one to {}\n",
                        accounts.location()
                    ),
                    false => all.iter().map(|it| accounts.line(it)).collect(),
                })
            }
            Self::Remove { name, force, .. } => {
                accounts.remove(&name, force).await?;
                accounts.done(output, &name, "was removed")
            }
        }
    }
}

impl Accounts {
    async fn find(target: &Target, file: Option<PathBuf>) -> Result<Self, Failure> {
        if let Some(file) = file {
            return Ok(Self {
                file,
                cluster: None,
                obstacle: None,
            });
        }
        let dir = target
            .set_up()
            .map_or_else(|| Ok(target.files_dir()), |home| home.state())?;
        let client = target.client()?;
        let obstacle = match client.status().await {
            Ok(it) if it.cluster_id.is_none() => Some("the node is not in a cluster yet"),
            Ok(it) if it.leader.is_none() => Some("the node has no leader"),
            Ok(it) => it
                .level
                .is_none_or(|it| it.current < Level::WEB_ACCOUNTS.0)
                .then_some("the cluster is below feature level 6"),
            Err(ClientError::Unreachable { .. }) => Some("the node does not answer"),
            Err(error) => return Err(error.into()),
        };
        if let Some(obstacle) = obstacle.filter(|_| target.is_remote()) {
            return Err(Failure::refused(
                format!("the cluster's web accounts are not available: {obstacle}"),
                "run the command on the node's host to use the local password file",
            ));
        }
        Ok(Self {
            file: dir.join(PASSWORDS),
            cluster: obstacle.is_none().then_some(client),
            obstacle,
        })
    }

    async fn list(&self) -> Result<Vec<WebAccount>, Failure> {
        let of_file = |(name, role)| WebAccount {
            name,
            role: match role {
                Role::ReadOnly => WebRole::ReadOnly,
                Role::Admin => WebRole::Admin,
            },
            replicated: false,
        };
        match &self.cluster {
            Some(client) => Ok(client.request(call::ListWebAccounts {}).await?),
            None if !self.file.exists() => Ok(Vec::new()),
            None => Ok(passwords::list(&self.file)
                .map_err(to_failure)?
                .into_iter()
                .map(of_file)
                .collect()),
        }
    }

    async fn get(&self, name: &str) -> Result<WebAccount, Failure> {
        let found = self.list().await?.into_iter().find(|it| it.name == name);
        found.ok_or_else(|| {
            Failure::refused(
                format!("web account {name} does not exist"),
                "check the name with `xmpp web list`, or use `xmpp web add`",
            )
        })
    }

    fn line(&self, it: &WebAccount) -> String {
        let is_local = self.cluster.is_some() && !it.replicated;
        let scope = if is_local {
            "  (from this node's file)"
        } else {
            ""
        };
        format!("{:<9}  {}{scope}\n", role_name(it.role), it.name)
    }

    async fn put(
        &self,
        name: &str,
        password: Option<Secret>,
        role: Option<RoleName>,
    ) -> Result<(), Failure> {
        if let Some(client) = &self.cluster {
            let name = name.to_owned();
            let role = role.map(WebRole::from);
            return match client
                .call(&Request::PutWebAccount {
                    name,
                    password,
                    role,
                })
                .await
            {
                // The exit code is the same as with a file.
                Err(ClientError::Refused(it)) if it.code == ErrorCode::Invalid => {
                    Err(Failure::Usage(it.message))
                }
                other => Ok(other.map(drop)?),
            };
        }
        if let Some(password) = password {
            passwords::set(&self.file, name, password.expose()).map_err(to_failure)?;
        }
        let role = match role {
            None => return Ok(()),
            Some(RoleName::ReadOnly) => Role::ReadOnly,
            Some(RoleName::Admin) => Role::Admin,
        };
        let exists = passwords::set_role(&self.file, name, role).map_err(to_failure)?;
        exists
            .then_some(())
            .ok_or_else(|| unknown(&self.file, name))
    }

    async fn remove(&self, name: &str, force: bool) -> Result<(), Failure> {
        let Some(client) = &self.cluster else {
            let existed = passwords::remove(&self.file, name).map_err(to_failure)?;
            return existed
                .then_some(())
                .ok_or_else(|| unknown(&self.file, name));
        };
        if !force && !self.list().await?.iter().any(|it| it.name == name) {
            return Err(Failure::refused(
                format!("this node has no web account {name}"),
                "check the name with `xmpp web list`; add --force if the account exists only on other members",
            ));
        }
        let name = name.to_owned();
        client.call(&Request::RemoveWebAccount { name }).await?;
        Ok(())
    }

    fn location(&self) -> String {
        match self.cluster {
            Some(_) => "all members".to_owned(),
            None => self.file.display().to_string(),
        }
    }

    fn done(&self, output: Output, name: &str, what: &str) -> Result<Answer, Failure> {
        let done = Done {
            name,
            file: &self.file,
            replicated: self.cluster.is_some(),
        };
        let warning = self.obstacle.map(|it| {
            format!("Warning: this change applies only to this node, because {it}. Repeat the command on each member, or run it again later to apply it to the whole cluster (a removal then requires --force).\n")
        });
        Answer::of(output, &done, || {
            format!(
                "Success: {name} {what} ({})\n{}",
                self.location(),
                warning.unwrap_or_default()
            )
        })
    }
}

impl From<RoleName> for WebRole {
    fn from(role: RoleName) -> Self {
        match role {
            RoleName::ReadOnly => Self::ReadOnly,
            RoleName::Admin => Self::Admin,
        }
    }
}

const fn role_name(role: WebRole) -> &'static str {
    match role {
        WebRole::ReadOnly => "read-only",
        WebRole::Admin => "admin",
    }
}

fn unknown(file: &Path, name: &str) -> Failure {
    Failure::refused(
        format!("{}: account {name} does not exist", file.display()),
        "check the name with `xmpp web list`, or specify another file with --file",
    )
}

fn to_failure(error: passwords::PasswordError) -> Failure {
    Failure::Usage(error.to_string())
}
