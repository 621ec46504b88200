//! `xmpp domain list`, `add`, `set` and `remove`: the domains of users, and how clients log in at
//! each.

pub(super) mod directory;
mod first;
mod reach;
mod remove;
mod self_service;
mod shown;
pub(super) mod tokens;

use std::io::IsTerminal as _;
use std::path::PathBuf;

use clap::{Args, Subcommand};
use xmpp_admin::connection::AdminClient;
use xmpp_admin::nearest::instead;
use xmpp_admin::progress::say;
use xmpp_doctor::former_members;
use xmpp_node_api::admin::{
    Certificate, Directory, Domain, DomainPart, DomainStatus, Done, Request, Secret, Settings, call,
};
use xmpp_node_api::config::validate_served_domain;
use xmpp_node_api::shell::word;

use self::directory::DirectoryOptions;
use self::first::FirstDomain;
use self::reach::ReachOptions;
use self::self_service::SelfServiceOptions;
use self::shown::{render, ways};
use self::tokens::{TokenOptions, described};
use crate::access;
use crate::confirm;
use crate::kept;
use crate::target::Target;
use crate::terminal::inline;
use crate::{Answer, Failure, Output, managed, prompt, typed_name};

/// Arguments of `xmpp domain`.
// With `args_conflicts_with_subcommands`, `xmpp domain --node DIR list` would set the domain
// `list`.
#[derive(Debug, Args)]
#[command(
    subcommand_negates_reqs = true,
    override_usage = "xmpp domain [OPTIONS] <DOMAIN>\n       xmpp domain [OPTIONS] <COMMAND>"
)]
pub(super) struct DomainCommand {
    /// First domain of a new node. Bridges use this domain, and it is the default domain for
    /// users.
    #[arg(required = true, value_parser = typed_name)]
    domain: Option<String>,
    /// Name of this node, unique in the cluster [default: the current name, or the host name].
    #[arg(long, value_parser = typed_name)]
    name: Option<String>,
    #[command(subcommand)]
    command: Option<Further>,
}

#[derive(Debug, Subcommand)]
enum Further {
    /// List the user domains of the running cluster.
    List,
    /// Show the login methods and settings of a domain.
    Show {
        /// Domain name [default: the first domain].
        #[arg(value_parser = typed_name)]
        domain: Option<String>,
    },
    /// Add a user domain to the running cluster.
    Add(Box<Change>),
    /// Change a domain. Omitted options keep their values.
    Set(Box<Change>),
    /// Remove a domain and end its sessions. The first domain cannot be removed, so the command
    /// resets it to the settings in node.toml instead.
    Remove {
        /// Domain name.
        #[arg(value_parser = typed_name)]
        domain: String,
        /// Also remove the domain's users with their contacts, archives and files, and its rooms
        /// in a wildcard service [default: fail if any exist].
        #[arg(long)]
        users: bool,
        /// Skip the confirmation prompt.
        #[arg(long)]
        yes: bool,
    },
}

#[derive(Debug, Args)]
struct Change {
    /// Domain name.
    #[arg(value_parser = typed_name)]
    domain: String,
    /// Allow password login [default: true, unless another login method is specified].
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    passwords: Option<bool>,
    /// Allow anonymous login, without a password or token.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    anonymous: Option<bool>,
    /// Maximum number of concurrent sessions per user, or 0 to use the nodes' `clients.resources`
    /// setting.
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u32).range(0..=1000))]
    resources: Option<u32>,
    /// PEM file with the domain's server certificate, followed by any intermediates.
    // `--certificate` and `--key` are for the admin port.
    #[arg(long, value_name = "FILE", requires = "key_file")]
    certificate_file: Option<PathBuf>,
    /// PEM file with the private key for --certificate-file.
    #[arg(long, value_name = "FILE", requires = "certificate_file")]
    key_file: Option<PathBuf>,
    /// Remove the domain's certificate, and use the node's certificate instead.
    #[arg(long, conflicts_with = "certificate_file")]
    no_certificate: bool,
    /// Disable token login.
    #[arg(long, conflicts_with = "TokenOptions")]
    no_tokens: bool,
    /// Disable directory login. Existing users are kept.
    #[arg(long, conflicts_with_all = directory::GROUPS)]
    no_directory: bool,
    /// Replace the token or directory settings instead of merging them. Applies only if you pass a
    /// token or directory option.
    #[arg(long)]
    replace: bool,
    #[command(flatten)]
    reach: ReachOptions,
    #[command(flatten)]
    self_service: SelfServiceOptions,
    #[command(flatten)]
    tokens: TokenOptions,
    #[command(flatten)]
    directory: DirectoryOptions,
}

impl DomainCommand {
    pub(super) async fn execute(self, target: &Target, output: Output) -> Result<Answer, Failure> {
        match (self.domain, self.name, self.command) {
            (None, None, Some(command)) => command.execute(&target.client()?, output).await,
            (Some(domain), name, None) => {
                managed::refuse("spec.domain")?;
                confirm_single_label(&domain)?;
                FirstDomain { domain, name }.execute(&target.home()?, output)
            }
            _ => Err(Failure::Usage(
                "put the domain after the subcommand; --name cannot be used with a subcommand"
                    .to_owned(),
            )),
        }
    }
}

/// At a terminal, a name without a dot is more likely a mistyped subcommand than a domain.
fn confirm_single_label(domain: &str) -> Result<(), Failure> {
    let is_doubtful =
        !domain.contains('.') && domain != "localhost" && validate_served_domain(domain).is_none();
    if !is_doubtful || !std::io::stdin().is_terminal() {
        return Ok(());
    }
    let warning = format!(
        "`{domain}` is not a subcommand of `xmpp domain`, so it would become this node's domain"
    );
    prompt::confirmed(&warning, "yes", "a dot to the domain")
}

/// Says who keeps which rooms through a group that no directory sets any more.
async fn warn_of_former_members(client: &AdminClient, domain: &str) {
    let groups = former_members::groups(client, Some(domain)).await;
    for finding in groups.iter().map(former_members::finding) {
        say(format_args!("Warning: {}\n", inline(&finding.what)));
    }
    if !groups.is_empty() {
        say("Fix: see `xmpp doctor`, which has the steps to remove or to keep these members\n");
    }
}

impl Further {
    async fn execute(self, client: &AdminClient, output: Output) -> Result<Answer, Failure> {
        let client = &client.with_current_reads(matches!(self, Self::Add(_) | Self::Set(_)));
        let all = list(client).await?;
        let known = |name: &str| {
            all.iter().find(|it| it.name == name).ok_or_else(|| {
                let fix = instead(name, all.iter().map(|it| &*it.name), "xmpp domain list");
                Failure::refused(format!("domain {name} does not exist"), fix)
            })
        };
        match self {
            Self::List => Answer::of(output, &all, || all.iter().map(render).collect()),
            Self::Show { domain } => {
                // A node outside a cluster lists its domain without marking it as the first.
                let first = all.iter().find(|it| it.first).or_else(|| all.first());
                let first = first.map(|it| it.name.as_str());
                let domain = known(domain.as_deref().or(first).unwrap_or_default())?;
                Answer::of(output, domain, || render(domain))
            }
            Self::Add(change) if known(&change.domain).is_ok() => {
                let name = &change.domain;
                Err(Failure::refused(
                    format!("domain {name} already exists"),
                    format!("change it with `xmpp domain set {name}`", name = word(name)),
                ))
            }
            Self::Add(change) => change.execute(client, None, output).await,
            Self::Set(change) => {
                let before = known(&change.domain)?;
                change.execute(client, Some(before), output).await
            }
            Self::Remove { domain, users, yes } => {
                remove::remove(client, output, known(&domain)?, users, yes).await
            }
        }
    }
}

impl Change {
    async fn execute(
        &self,
        client: &AdminClient,
        before: Option<&DomainStatus>,
        output: Output,
    ) -> Result<Answer, Failure> {
        let name = &self.domain;
        let closing = self.reach.request(name, before)?;
        let has_other_request = closing.is_some() || self.self_service.is_named();
        let mut clauses = Vec::new();

        // `put_domain` would detach the first domain from the configuration files.
        if before.is_none() || self.names_login() || !has_other_request {
            clauses.push(self.put(client, before).await?);
        }
        if let Some(closing) = closing {
            clauses.push(self.set_reach(client, before, closing).await?);
        }
        if self.self_service.is_named() {
            let clause = self.self_service.set(client, name, before).await;
            if clause.is_err() && !clauses.is_empty() {
                let stored = clauses.join(", and ");
                say(format_args!(
                    "Warning: a part of the change was stored: {name} {stored}\n"
                ));
            }
            clauses.push(clause?);
        }

        let text = clauses.join(", and ");
        Answer::of(output, &Done {}, || format!("Success: {name} {text}\n"))
    }

    /// Stores the reach, and returns what to say of the domain.
    async fn set_reach(
        &self,
        client: &AdminClient,
        before: Option<&DomainStatus>,
        closing: call::SetReach,
    ) -> Result<String, Failure> {
        let answer = access::change(client, &closing.clone().into()).await;

        // Removing a new domain again could take existing rooms below it out of service.
        if answer.is_ok() {
            self.reach.warn(client, &closing).await;
        } else if before.is_none() {
            let name = &self.domain;
            say(format_args!(
                "Warning: {name} was added, but is open\nFix: close it with `xmpp domain set {name} \
                 --reach domain` before you add users\n",
                name = word(name)
            ));
        }
        answer?;

        let reached = reach::described(closing.reach, &closing.reach_also);
        Ok(format!("reaches {reached}"))
    }

    fn names_login(&self) -> bool {
        (self.passwords, self.anonymous, self.resources) != (None, None, None)
            || self.certificate_file.is_some()
            || self.no_certificate
            || self.no_tokens
            || self.no_directory
            || self.tokens.is_named()
            || self.directory.is_named()
    }

    /// Stores how clients log in, and returns what to say of the domain.
    async fn put(
        &self,
        client: &AdminClient,
        before: Option<&DomainStatus>,
    ) -> Result<String, Failure> {
        let is_partial = before.is_some_and(|it| {
            (it.tokens.is_some() && self.tokens.is_named())
                || (it.directory.is_some() && self.directory.is_named())
        });
        let current = match is_partial && !self.replace {
            true => confirm::current_settings(client, Some(&self.domain)).await?,
            false => Settings::default(),
        };

        let (request, text) = self.request(before, &current)?;
        let mut kept = Vec::new();
        if let Request::PutDomain { domain, .. } = &request {
            let directory = domain.directory.as_ref();
            kept::warn(directory.into_iter().flat_map(|it| self.directory.kept(it)));
            self.directory
                .check(client, &domain.name, directory)
                .await?;
            kept.extend(domain.tokens.iter().filter_map(|it| self.tokens.kept(it)));
        }

        client.call(&request).await?;
        kept::warn(kept);

        if self.no_directory && before.is_some_and(|it| it.directory.is_some()) {
            warn_of_former_passwords();
        }
        let changes_directory = self.no_directory || self.directory.is_named();
        if changes_directory && before.is_some_and(|it| it.directory.is_some()) {
            warn_of_former_members(client, &self.domain).await;
        }
        Ok(text)
    }

    /// The request for a new domain or for an existing one, and what to say after it.
    fn request(
        &self,
        before: Option<&DomainStatus>,
        current: &Settings,
    ) -> Result<(Request, String), Failure> {
        let tokens = self.tokens.read(current.tokens.as_ref())?;
        let directory = self.directory.read(current.directory.as_ref())?;
        let keeps_directory = directory.is_none() && !self.no_directory;
        let kept_directory = before
            .and_then(|it| it.directory.as_ref())
            .filter(|_| keeps_directory);
        let certificate = match (&self.certificate_file, &self.key_file) {
            (Some(chain), Some(key)) => Some(Certificate {
                chain: prompt::read_text(chain)?.to_string(),
                key: Secret::new(prompt::read_text(key)?.to_string()),
            }),
            _ => None,
        };
        let keeps_tokens = tokens.is_none() && !self.no_tokens;
        let keeps_certificate = certificate.is_none() && !self.no_certificate;
        let mut keep = Vec::new();
        if let Some(before) = before {
            if directory.is_some()
                && self.passwords.is_none()
                && before.passwords
                && before.directory.is_none()
            {
                return Err(Failure::Usage(
                    "password login would stay enabled, so users that the directory rejects could still log in with a stored \
                     password. Add --passwords=false to disable password login, or --passwords to keep it (for example, for bots)"
                        .to_owned(),
                ));
            }
            if keeps_tokens
                && keeps_certificate
                && keeps_directory
                && (self.passwords, self.anonymous, self.resources) == (None, None, None)
            {
                return Err(Failure::Usage(
                    "no change was specified; see `xmpp domain set --help`".to_owned(),
                ));
            }
            let stays_with_file =
                before.anonymous_from_file && self.anonymous.is_none() && keeps_tokens;
            let is_from_file = before.anonymous_from_file || !before.replicated;
            if keeps_tokens && before.tokens.is_some() && is_from_file && !stays_with_file {
                let message = format!(
                    "this change would override the token settings for {} that come from the configuration files",
                    before.name
                );
                return Err(Failure::refused(
                    message,
                    "add the token options to this command, or pass --no-tokens",
                ));
            }
            keep.extend((keeps_tokens && before.tokens.is_some()).then_some(DomainPart::Tokens));
            keep.extend(keeps_certificate.then_some(DomainPart::Certificate));
            keep.push(DomainPart::Relays);
            keep.extend(stays_with_file.then_some(DomainPart::Anonymous));
            keep.extend(kept_directory.map(|_| DomainPart::Directory));
        }
        let anonymous = self
            .anonymous
            .unwrap_or_else(|| before.is_some_and(|it| it.anonymous));
        let is_only_way = !anonymous && tokens.is_none() && directory.is_none();
        let domain = Domain {
            name: self.domain.clone(),
            passwords: self
                .passwords
                .or_else(|| before.map(|it| it.passwords))
                .unwrap_or(is_only_way),
            anonymous,
            tokens,
            directory,
            certificate,
            relays: Vec::new(),
            resources: self
                .resources
                .or_else(|| before.and_then(|it| it.resources))
                .filter(|it| *it > 0),
        };
        let kept = before
            .and_then(|it| it.tokens.clone())
            .filter(|_| keeps_tokens);
        let tokens = domain
            .tokens
            .as_ref()
            .map(described)
            .or_else(|| kept.map(|keys| format!("tokens ({keys})")));
        let directory = domain
            .directory
            .as_ref()
            .map(Directory::described)
            .or_else(|| kept_directory.map(|it| it.place.clone()));
        let text = format!(
            "accepts {}",
            ways(directory, domain.passwords, anonymous, tokens)
        );
        Ok((
            Request::PutDomain {
                domain: Box::new(domain),
                keep,
            },
            text,
        ))
    }
}

/// Follows the removal of a directory.
fn warn_of_former_passwords() {
    say(format_args!(
        "Warning: with password login, the passwords that accounts had before the directory can \
         work again\nFix: replace them with `xmpp user password`\n"
    ));
}

pub(super) async fn list(client: &AdminClient) -> Result<Vec<DomainStatus>, Failure> {
    Ok(client.request(call::ListDomains {}).await?)
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::commands::{Cli, Command};

    fn parsed(line: &str) -> DomainCommand {
        match Cli::try_parse_from(line.split(' ')).expect(line).command {
            Some(Command::Domain(command)) => command,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn an_option_before_the_command_does_not_make_it_a_domain() {
        let list = parsed("xmpp domain --node /x list");
        assert!(matches!(
            (list.domain, list.command),
            (None, Some(Further::List))
        ));
        assert_eq!(
            parsed("xmpp domain example.test --name a")
                .domain
                .as_deref(),
            Some("example.test")
        );
    }

    #[test]
    fn a_change_keeps_what_it_does_not_name() {
        let Some(Further::Set(change)) = parsed("xmpp domain set a.test --passwords=false").command
        else {
            panic!("another command");
        };
        let mut before = DomainStatus {
            replicated: true,
            tokens: Some("a key".to_owned()),
            resources: Some(3),
            ..DomainStatus::default()
        };
        let Ok((Request::PutDomain { domain, keep }, _)) =
            change.request(Some(&before), &Settings::default())
        else {
            panic!("no request");
        };
        assert_eq!((domain.passwords, domain.resources), (false, Some(3)));
        assert_eq!(
            keep,
            [
                DomainPart::Tokens,
                DomainPart::Certificate,
                DomainPart::Relays
            ]
        );
        before.replicated = false;
        assert!(
            change.request(Some(&before), &Settings::default()).is_err(),
            "the tokens of the nodes' files would be lost"
        );
    }
}
