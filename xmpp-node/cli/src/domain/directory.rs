//! The options that name the directory of a domain, and the trial of such settings.

use std::mem::discriminant;
use std::path::PathBuf;

use clap::{ArgGroup, Args, ValueEnum};
use xmpp_node_api::admin::{
    Directory, Hook, Ldap, LdapTls, Oidc, Request, Response, Secret, TryDirectory,
};
use xmpp_node_client::admin::AdminClient;
use xmpp_node_client::progress::{say, step};

use crate::terminal::inline;
use crate::{Failure, odd, prompt};

/// The groups of arguments that together have all settings of a directory.
pub(crate) const GROUPS: [&str; 4] = ["directory", "LdapOptions", "OidcOptions", "HookOptions"];

/// Each option changes only its own setting. A directory of another kind starts from the defaults.
#[derive(Debug, Default, PartialEq, Args)]
#[command(next_help_heading = "Directory")]
#[command(group(ArgGroup::new("directory").multiple(true).args([
    "ldap_url", "oidc_issuer", "hook_url", "login_groups", "shared_groups", "directory_ca_file",
])))]
pub(crate) struct DirectoryOptions {
    #[command(flatten)]
    ldap: LdapOptions,
    #[command(flatten)]
    oidc: OidcOptions,
    #[command(flatten)]
    hook: HookOptions,
    /// Only members of these groups may log in: a filter of LDAP, or a name in tokens; can be given several times [at first: all users].
    #[arg(long, value_name = "GROUPS")]
    login_groups: Vec<String>,
    /// The members of each of these groups have each other in their rosters: a filter of LDAP, or a name in tokens, or `*`.
    #[arg(long, value_name = "GROUPS")]
    shared_groups: Vec<String>,
    /// PEM file with the CA of the server's certificate [at first: the CAs of each node's system].
    #[arg(long, value_name = "FILE")]
    directory_ca_file: Option<PathBuf>,
    /// Do not try the settings of the directory first.
    #[arg(long)]
    no_directory_check: bool,
}

#[derive(Debug, Default, PartialEq, Args)]
#[group(conflicts_with_all = ["OidcOptions", "HookOptions"])]
struct LdapOptions {
    /// Check passwords at this LDAP server: ldaps://HOST, or ldap://HOST with STARTTLS; can be given several times.
    #[arg(long, value_name = "URL")]
    ldap_url: Vec<String>,
    /// The entry below which the users are, such as ou=people,dc=example,dc=test.
    #[arg(long, value_name = "DN")]
    ldap_base: Option<String>,
    /// The server is Active Directory: users log in by sAMAccountName, and objectGUID identifies them.
    #[arg(long)]
    active_directory: bool,
    /// Finds a user, with %u for the name [at first: (uid=%u)].
    #[arg(long, value_name = "FILTER")]
    ldap_filter: Option<String>,
    /// The account that searches [at first: anonymous].
    #[arg(long, value_name = "DN")]
    ldap_bind_dn: Option<String>,
    /// File with its password, `-` for standard input.
    #[arg(long, value_name = "FILE")]
    ldap_bind_password_file: Option<PathBuf>,
    /// How connections are protected [at first: verified].
    #[arg(long, value_name = "HOW")]
    ldap_tls: Option<Tls>,
    /// An attribute such as entryUUID that identifies a person, so that another one of the same name is refused.
    #[arg(long, value_name = "NAME")]
    ldap_id_attribute: Option<String>,
    /// The entry below which the groups are [at first: --ldap-base].
    #[arg(long, value_name = "DN")]
    ldap_group_base: Option<String>,
    /// How often the leader compares the directory with the users, or 0 for never [at first: 300].
    #[arg(long, value_name = "SECONDS")]
    ldap_sync_seconds: Option<u32>,
}

#[derive(Debug, Clone, Copy, PartialEq, ValueEnum)]
enum Tls {
    /// TLS or STARTTLS, with a valid certificate.
    Verified,
    /// The same with any certificate.
    Unverified,
    /// Passwords cross the network as they are.
    Off,
}

#[derive(Debug, Default, PartialEq, Args)]
#[group(conflicts_with = "HookOptions")]
struct OidcOptions {
    /// Let users log in with the tokens of this issuer of OpenID Connect.
    #[arg(long, value_name = "URL")]
    oidc_issuer: Option<String>,
    /// An accepted value of `aud`; can be given several times.
    #[arg(long, value_name = "TEXT")]
    oidc_audience: Vec<String>,
    /// The claim with the user's name or address [at first: `preferred_username`].
    #[arg(long, value_name = "CLAIM")]
    oidc_name_claim: Option<String>,
    /// The claim with the name that colleagues see [at first: name].
    #[arg(long, value_name = "CLAIM")]
    oidc_display_claim: Option<String>,
    /// The claim with the user's groups [at first: groups].
    #[arg(long, value_name = "CLAIM")]
    oidc_groups_claim: Option<String>,
}

#[derive(Debug, Default, PartialEq, Args)]
struct HookOptions {
    /// Check passwords by a POST to this URL.
    #[arg(long, value_name = "URL")]
    hook_url: Option<String>,
    /// File with the secret that the hook gets as a bearer token, `-` for standard input.
    #[arg(long, value_name = "FILE")]
    hook_secret_file: Option<PathBuf>,
}

impl DirectoryOptions {
    pub(crate) fn is_named(&self) -> bool {
        *self
            != Self {
                no_directory_check: self.no_directory_check,
                ..Self::default()
            }
    }

    /// The `current` settings with the named changes; none if no option is named.
    pub(crate) fn read(&self, current: Option<&Directory>) -> Result<Option<Directory>, Failure> {
        if !self.is_named() {
            return Ok(None);
        }
        let mut directory = match (self.named_kind(), current) {
            (Some(new), Some(current)) if discriminant(&new) != discriminant(current) => new,
            (_, Some(current)) => current.clone(),
            (Some(new), None) => new,
            (None, None) => return Err(missing("--ldap-url, --oidc-issuer or --hook-url")),
        };
        let ca = match &mut directory {
            Directory::Ldap(it) => self.change_ldap(it).map(|()| &mut it.ca)?,
            Directory::Oidc(it) => self.change_oidc(it).map(|()| &mut it.ca)?,
            Directory::Hook(it) => self.change_hook(it).map(|()| &mut it.ca)?,
        };
        if let Some(file) = &self.directory_ca_file {
            *ca = Some(prompt::read_text(file)?.to_string());
        }
        Ok(Some(directory))
    }

    /// The defaults of the kind of directory whose options are named.
    fn named_kind(&self) -> Option<Directory> {
        if self.ldap != LdapOptions::default() {
            Some(Directory::Ldap(Box::default()))
        } else if self.oidc != OidcOptions::default() {
            Some(Directory::Oidc(Box::default()))
        } else {
            let empty = Hook {
                url: String::new(),
                secret: Secret::new(String::new()),
                ca: None,
            };
            (self.hook != HookOptions::default()).then(|| Directory::Hook(empty.into()))
        }
    }

    fn change_ldap(&self, ldap: &mut Ldap) -> Result<(), Failure> {
        let (given, preset) = (&self.ldap, Ldap::active_directory());
        // Repeating the option must not widen a filter that was narrowed since.
        if given.active_directory {
            if ldap.filter == Ldap::default().filter {
                ldap.filter = preset.filter;
            }
            ldap.id_attribute = ldap.id_attribute.take().or(preset.id_attribute);
        }
        set_list(&mut ldap.urls, &given.ldap_url);
        set(&mut ldap.base, given.ldap_base.clone());
        set(&mut ldap.filter, given.ldap_filter.clone());
        set(&mut ldap.bind_dn, given.ldap_bind_dn.clone());
        set(&mut ldap.id_attribute, given.ldap_id_attribute.clone());
        set(&mut ldap.group_base, given.ldap_group_base.clone());
        set(&mut ldap.login_groups, any_of(&self.login_groups));
        set(&mut ldap.shared_groups, any_of(&self.shared_groups));
        set(&mut ldap.sync_seconds, given.ldap_sync_seconds);
        ldap.tls = match given.ldap_tls {
            None => ldap.tls,
            Some(Tls::Verified) => LdapTls::Verified,
            Some(Tls::Unverified) => LdapTls::Unverified,
            Some(Tls::Off) => LdapTls::Off,
        };
        if let Some(file) = &given.ldap_bind_password_file {
            ldap.bind_password = Some(prompt::read_secret(file)?);
        }
        let binds =
            given.active_directory || ldap.bind_dn.is_some() || ldap.bind_password.is_some();
        require(!ldap.urls.is_empty(), "--ldap-url")?;
        require(
            !ldap.base.is_empty() || given.ldap_base.is_some(),
            "--ldap-base",
        )?;
        require(!binds || ldap.bind_dn.is_some(), "--ldap-bind-dn")?;
        require(
            !binds || ldap.bind_password.is_some(),
            "--ldap-bind-password-file",
        )
    }

    fn change_oidc(&self, oidc: &mut Oidc) -> Result<(), Failure> {
        let given = &self.oidc;
        set(&mut oidc.issuer, given.oidc_issuer.clone());
        set(&mut oidc.name_claim, given.oidc_name_claim.clone());
        set(&mut oidc.display_claim, given.oidc_display_claim.clone());
        set(&mut oidc.groups_claim, given.oidc_groups_claim.clone());
        set_list(&mut oidc.audiences, &given.oidc_audience);
        set_list(&mut oidc.login_groups, &self.login_groups);
        set_list(&mut oidc.shared_groups, &self.shared_groups);
        require(!oidc.issuer.is_empty(), "--oidc-issuer")?;
        require(!oidc.audiences.is_empty(), "--oidc-audience")
    }

    fn change_hook(&self, hook: &mut Hook) -> Result<(), Failure> {
        if !(self.login_groups.is_empty() && self.shared_groups.is_empty()) {
            return Err(Failure::Usage(
                "--login-groups and --shared-groups cannot be used with a hook".to_owned(),
            ));
        }
        set(&mut hook.url, self.hook.hook_url.clone());
        if let Some(file) = &self.hook.hook_secret_file {
            hook.secret = prompt::read_secret(file)?;
        }
        require(!hook.url.is_empty(), "--hook-url")?;
        require(!hook.secret.expose().is_empty(), "--hook-secret-file")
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

fn set<T>(setting: &mut T, named: Option<impl Into<T>>) {
    if let Some(named) = named {
        *setting = named.into();
    }
}

fn set_list(setting: &mut Vec<String>, named: &[String]) {
    set(setting, Some(named).filter(|it| !it.is_empty()));
}

fn require(is_set: bool, option: &str) -> Result<(), Failure> {
    is_set.then_some(()).ok_or_else(|| missing(option))
}

fn missing(option: &str) -> Failure {
    Failure::Usage(format!("the directory needs {option}"))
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
