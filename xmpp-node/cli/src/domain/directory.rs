//! The options that name the directory of a domain, and the trial of such settings.

use std::path::PathBuf;

use clap::{ArgGroup, Args, ValueEnum};
use xmpp_node_api::admin::{Directory, Hook, Ldap, LdapTls, Oidc, Request, Response, TryDirectory};
use xmpp_node_client::admin::AdminClient;
use xmpp_node_client::progress::{say, step};

use crate::terminal::inline;
use crate::{Failure, odd, prompt};

/// They are one setting: naming a server replaces all that the domain had.
#[derive(Debug, Args)]
#[command(next_help_heading = "Directory")]
#[command(group(ArgGroup::new("directory").args(["ldap_url", "oidc_issuer", "hook_url"])))]
pub(crate) struct DirectoryOptions {
    #[command(flatten)]
    ldap: LdapOptions,
    #[command(flatten)]
    oidc: OidcOptions,
    #[command(flatten)]
    hook: HookOptions,
    /// Only members of these groups may log in: a filter of LDAP, or a name in tokens; can be given several times [default: all users].
    #[arg(
        long,
        value_name = "GROUPS",
        requires = "directory",
        conflicts_with = "hook_url"
    )]
    login_groups: Vec<String>,
    /// The members of each of these groups have each other in their rosters: a filter of LDAP, or a name in tokens, or `*`.
    #[arg(
        long,
        value_name = "GROUPS",
        requires = "directory",
        conflicts_with = "hook_url"
    )]
    shared_groups: Vec<String>,
    /// PEM file with the CA of the server's certificate [default: the CAs of each node's system].
    #[arg(long, value_name = "FILE", requires = "directory")]
    directory_ca_file: Option<PathBuf>,
    /// Do not try the settings of the directory first.
    #[arg(long)]
    no_directory_check: bool,
}

#[derive(Debug, Args)]
#[group(requires = "ldap_url", conflicts_with_all = ["OidcOptions", "HookOptions"])]
struct LdapOptions {
    /// Check passwords at this LDAP server: ldaps://HOST, or ldap://HOST with STARTTLS; can be given several times.
    #[arg(long, value_name = "URL", requires = "ldap_base")]
    ldap_url: Vec<String>,
    /// The entry below which the users are, such as ou=people,dc=example,dc=test.
    #[arg(long, value_name = "DN")]
    ldap_base: Option<String>,
    /// The server is Active Directory: users log in by sAMAccountName, and objectGUID identifies them.
    #[arg(long, requires = "ldap_bind_dn")]
    active_directory: bool,
    /// Finds a user, with %u for the name [default: (uid=%u)].
    #[arg(long, value_name = "FILTER")]
    ldap_filter: Option<String>,
    /// The account that searches [default: anonymous].
    #[arg(long, value_name = "DN", requires = "ldap_bind_password_file")]
    ldap_bind_dn: Option<String>,
    /// File with its password, `-` for standard input.
    #[arg(long, value_name = "FILE", requires = "ldap_bind_dn")]
    ldap_bind_password_file: Option<PathBuf>,
    /// How connections are protected [default: verified].
    #[arg(long, value_name = "HOW")]
    ldap_tls: Option<Tls>,
    /// An attribute such as entryUUID that identifies a person, so that another one of the same name is refused.
    #[arg(long, value_name = "NAME")]
    ldap_id_attribute: Option<String>,
    /// The entry below which the groups are [default: --ldap-base].
    #[arg(long, value_name = "DN")]
    ldap_group_base: Option<String>,
    /// How often the leader compares the directory with the users, or 0 for never [default: 300].
    #[arg(long, value_name = "SECONDS")]
    ldap_sync_seconds: Option<u32>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Tls {
    /// TLS or STARTTLS, with a valid certificate.
    Verified,
    /// The same with any certificate.
    Unverified,
    /// Passwords cross the network as they are.
    Off,
}

#[derive(Debug, Args)]
#[group(requires = "oidc_issuer", conflicts_with = "HookOptions")]
struct OidcOptions {
    /// Let users log in with the tokens of this issuer of OpenID Connect.
    #[arg(long, value_name = "URL", requires = "oidc_audience")]
    oidc_issuer: Option<String>,
    /// An accepted value of `aud`; can be given several times.
    #[arg(long, value_name = "TEXT")]
    oidc_audience: Vec<String>,
    /// The claim with the user's name or address [default: `preferred_username`].
    #[arg(long, value_name = "CLAIM")]
    oidc_name_claim: Option<String>,
    /// The claim with the name that colleagues see [default: name].
    #[arg(long, value_name = "CLAIM")]
    oidc_display_claim: Option<String>,
    /// The claim with the user's groups [default: groups].
    #[arg(long, value_name = "CLAIM")]
    oidc_groups_claim: Option<String>,
}

#[derive(Debug, Args)]
#[group(requires = "hook_url")]
struct HookOptions {
    /// Check passwords by a POST to this URL.
    #[arg(long, value_name = "URL", requires = "hook_secret_file")]
    hook_url: Option<String>,
    /// File with the secret that the hook gets as a bearer token, `-` for standard input.
    #[arg(long, value_name = "FILE")]
    hook_secret_file: Option<PathBuf>,
}

impl DirectoryOptions {
    /// The settings; none if no server is named.
    pub(crate) fn read(&self) -> Result<Option<Directory>, Failure> {
        let ca = self
            .directory_ca_file
            .as_deref()
            .map(prompt::read_text)
            .transpose()?
            .map(|it| it.to_string());
        if let (Some(url), Some(file)) = (&self.hook.hook_url, &self.hook.hook_secret_file) {
            return Ok(Some(Directory::Hook(Box::new(Hook {
                url: url.clone(),
                secret: prompt::read_secret(file)?,
                ca,
            }))));
        }
        if let Some(issuer) = &self.oidc.oidc_issuer {
            let (given, usual) = (&self.oidc, Oidc::default());
            return Ok(Some(Directory::Oidc(Box::new(Oidc {
                issuer: issuer.clone(),
                audiences: given.oidc_audience.clone(),
                ca,
                name_claim: given.oidc_name_claim.clone().unwrap_or(usual.name_claim),
                display_claim: given
                    .oidc_display_claim
                    .clone()
                    .unwrap_or(usual.display_claim),
                groups_claim: given
                    .oidc_groups_claim
                    .clone()
                    .unwrap_or(usual.groups_claim),
                login_groups: self.login_groups.clone(),
                shared_groups: self.shared_groups.clone(),
            }))));
        }
        let given = &self.ldap;
        let Some(base) = given.ldap_base.clone() else {
            return Ok(None);
        };
        let usual = if given.active_directory {
            Ldap::active_directory()
        } else {
            Ldap::default()
        };
        Ok(Some(Directory::Ldap(Box::new(Ldap {
            urls: given.ldap_url.clone(),
            tls: match given.ldap_tls {
                None | Some(Tls::Verified) => LdapTls::Verified,
                Some(Tls::Unverified) => LdapTls::Unverified,
                Some(Tls::Off) => LdapTls::Off,
            },
            ca,
            bind_dn: given.ldap_bind_dn.clone(),
            bind_password: given
                .ldap_bind_password_file
                .as_deref()
                .map(prompt::read_secret)
                .transpose()?,
            base,
            filter: given.ldap_filter.clone().unwrap_or(usual.filter),
            id_attribute: given.ldap_id_attribute.clone().or(usual.id_attribute),
            group_base: given.ldap_group_base.clone(),
            login_groups: any_of(&self.login_groups),
            shared_groups: any_of(&self.shared_groups),
            sync_seconds: given.ldap_sync_seconds.unwrap_or(usual.sync_seconds),
        }))))
    }

    /// Lets the node try the settings, and fails if nobody could log in with them.
    pub(crate) async fn check(
        &self,
        client: &AdminClient,
        domain: &str,
        directory: Option<&Directory>,
    ) -> Result<(), Failure> {
        let Some(directory) = directory.filter(|_| !self.no_directory_check) else {
            return Ok(());
        };
        let request = TryDirectory {
            domain: domain.to_owned(),
            directory: Some(directory.clone()),
        };
        let report = match client
            .call(&Request::TryDirectory(Box::new(request)))
            .await?
        {
            Response::DirectoryReport(report) => report,
            other => return Err(odd(&other)),
        };
        for found in &report.found {
            step(format_args!("{}", inline(found)));
        }
        for warning in &report.warnings {
            say(format_args!(
                "Warning: {}; {}\n",
                inline(&warning.to_string()),
                inline(&warning.fix)
            ));
        }
        report.faults.first().map_or(Ok(()), |fault| {
            Err(Failure::refused(
                format!("nothing was changed: {fault}"),
                format!(
                    "{}; --no-directory-check takes the settings as they are",
                    fault.fix
                ),
            ))
        })
    }
}

/// One filter of LDAP for what any of these finds.
fn any_of(filters: &[String]) -> Option<String> {
    let bracketed = |it: &String| {
        if it.starts_with('(') {
            it.clone()
        } else {
            format!("({it})")
        }
    };
    (!filters.is_empty())
        .then(|| format!("(|{})", filters.iter().map(bracketed).collect::<String>()))
}
