//! The options that name the directory of a domain, and the trial of such settings.

mod kept;

use std::collections::BTreeMap;
use std::mem::discriminant;
use std::path::PathBuf;

use clap::{ArgGroup, Args, ValueEnum};
use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::{say, step};
use xmpp_node_api::admin::{Directory, Hook, Ldap, LdapTls, Oidc, Secret, TryDirectory, call};

use crate::terminal::inline;
use crate::{Failure, prompt};

/// The groups of arguments that together have all settings of a directory.
pub(crate) const GROUPS: [&str; 4] = ["directory", "LdapOptions", "OidcOptions", "HookOptions"];

/// Each option changes only its own setting. A directory of another kind starts from the defaults.
#[derive(Debug, Default, PartialEq, Args)]
#[command(next_help_heading = "Directory")]
#[command(group(ArgGroup::new("directory").multiple(true).args([
    "ldap_url", "oidc_issuer", "hook_url", "login_groups", "shared_groups", "no_shared_groups",
    "directory_ca_file", "no_directory_ca",
])))]
pub(crate) struct DirectoryOptions {
    #[command(flatten)]
    ldap: LdapOptions,
    #[command(flatten)]
    oidc: OidcOptions,
    #[command(flatten)]
    hook: HookOptions,
    /// Restrict login to members of these groups. Specify an LDAP filter, or a group name from the
    /// groups claim of OpenID Connect tokens. Can be repeated
    /// [default: all users].
    #[arg(long, value_name = "GROUPS")]
    login_groups: Vec<String>,
    /// Groups whose members appear in each other's rosters. Specify an LDAP filter, a group name
    /// from the groups claim of OpenID Connect tokens, or `*`.
    #[arg(long, value_name = "GROUPS")]
    shared_groups: Vec<String>,
    /// Stop sharing the groups of the directory.
    #[arg(long, conflicts_with = "shared_groups")]
    no_shared_groups: bool,
    /// PEM file with the CA of the directory server [default: each node's system trust store].
    #[arg(long, value_name = "FILE")]
    directory_ca_file: Option<PathBuf>,
    /// Remove the CA of the directory server, and use each node's system trust store instead.
    #[arg(long, conflicts_with = "directory_ca_file")]
    no_directory_ca: bool,
    /// Save the directory settings without testing them.
    #[arg(long)]
    no_directory_check: bool,
}

#[derive(Debug, Default, PartialEq, Args)]
#[group(conflicts_with_all = ["OidcOptions", "HookOptions"])]
struct LdapOptions {
    /// Check passwords at this LDAP server: ldaps://HOST, or ldap://HOST with STARTTLS. Can be
    /// repeated.
    #[arg(long, value_name = "URL")]
    ldap_url: Vec<String>,
    /// Base DN for user searches, such as ou=people,dc=example,dc=test.
    #[arg(long, value_name = "DN")]
    ldap_base: Option<String>,
    /// Use Active Directory conventions: sAMAccountName is the login name, and objectGUID is the
    /// user ID.
    #[arg(long)]
    active_directory: bool,
    /// User search filter, in which %u is the login name [default: (uid=%u)].
    #[arg(long, value_name = "FILTER")]
    ldap_filter: Option<String>,
    /// DN of the LDAP account that performs searches [default: anonymous].
    #[arg(long, value_name = "DN")]
    ldap_bind_dn: Option<String>,
    /// File with the bind password, or `-` for standard input.
    #[arg(long, value_name = "FILE")]
    ldap_bind_password_file: Option<PathBuf>,
    /// Remove the bind DN and its password, and search anonymously.
    #[arg(long, conflicts_with_all = ["ldap_bind_dn", "ldap_bind_password_file", "active_directory"])]
    no_ldap_bind: bool,
    /// TLS mode for LDAP connections [default: verified].
    #[arg(long, value_name = "HOW")]
    ldap_tls: Option<Tls>,
    /// Attribute that identifies a person, used to detect renames and reused names [default: the
    /// server's id of the entry, such as entryUUID].
    #[arg(long, value_name = "NAME")]
    ldap_id_attribute: Option<String>,
    /// Base DN for group searches [default: --ldap-base].
    #[arg(long, value_name = "DN")]
    ldap_group_base: Option<String>,
    /// Interval in seconds for synchronizing users with the directory, or 0 to disable [default:
    /// 300].
    #[arg(long, value_name = "SECONDS")]
    ldap_sync_seconds: Option<u32>,
}

#[derive(Debug, Clone, Copy, PartialEq, ValueEnum)]
enum Tls {
    /// TLS or STARTTLS, with a valid certificate.
    Verified,
    /// TLS or STARTTLS, without certificate verification.
    Unverified,
    /// No TLS. Passwords are sent unencrypted.
    Off,
}

#[derive(Debug, Default, PartialEq, Args)]
#[group(conflicts_with = "HookOptions")]
struct OidcOptions {
    /// Allow login with tokens from this OpenID Connect issuer.
    #[arg(long, value_name = "URL")]
    oidc_issuer: Option<String>,
    /// Accepted value of the token's `aud` (audience) claim. Can be repeated.
    #[arg(long, value_name = "TEXT")]
    oidc_audience: Vec<String>,
    /// ID of the client as which the web client logs users in. It must also be an
    /// audience. An empty value removes it.
    #[arg(long, value_name = "ID")]
    oidc_client_id: Option<String>,
    /// File with the secret of that client, or `-` for standard input [default: a public client].
    #[arg(long, value_name = "FILE")]
    oidc_client_secret_file: Option<PathBuf>,
    /// Remove the client secret, and log users in as a public client.
    #[arg(long, conflicts_with = "oidc_client_secret_file")]
    no_oidc_client_secret: bool,
    /// Scope that the web client requests besides `openid`. Can be repeated. An empty value
    /// restores the default [default: profile, email and, if needed and offered, groups].
    #[arg(long, value_name = "SCOPE")]
    oidc_scope: Vec<String>,
    /// Token claim that contains the user's name or address [default: `preferred_username`].
    #[arg(long, value_name = "CLAIM")]
    oidc_name_claim: Option<String>,
    /// Token claim that contains the user's display name [default: name].
    #[arg(long, value_name = "CLAIM")]
    oidc_display_claim: Option<String>,
    /// Token claim that contains the user's groups [default: groups].
    #[arg(long, value_name = "CLAIM")]
    oidc_groups_claim: Option<String>,
    /// Token claim that permanently identifies a person, such as oid for Microsoft Entra ID
    /// [default: sub].
    #[arg(long, value_name = "CLAIM")]
    oidc_id_claim: Option<String>,
    /// Also accept addresses at this domain in the name claim. The part before the @ is the user
    /// name. Can be repeated.
    #[arg(long, value_name = "DOMAIN")]
    oidc_name_domain: Vec<String>,
    /// Accept only tokens in which a claim has this value. Repeat it to require further claims, or
    /// to allow further values of one claim.
    #[arg(long, value_name = "CLAIM=VALUE", value_parser = required_claim)]
    oidc_require_claim: Vec<(String, String)>,
    /// Let a token without the groups claim end the issuer's memberships, even if its app has
    /// never had the claim [default: false].
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    oidc_clear_groups_without_claim: Option<bool>,
}

#[derive(Debug, Default, PartialEq, Args)]
struct HookOptions {
    /// Check passwords with a POST request to this URL.
    #[arg(long, value_name = "URL")]
    hook_url: Option<String>,
    /// File with the bearer token to send to --hook-url, or `-` for standard input.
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
            *ca = Some(prompt::read_ca(file)?);
        } else if self.no_directory_ca {
            *ca = None;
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
        let given = &self.ldap;
        let preset = Ldap::active_directory();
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
        if self.no_shared_groups {
            ldap.shared_groups = None;
        }
        set(&mut ldap.sync_seconds, given.ldap_sync_seconds);
        ldap.tls = match given.ldap_tls {
            None => ldap.tls,
            Some(Tls::Verified) => LdapTls::Verified,
            Some(Tls::Unverified) => LdapTls::Unverified,
            Some(Tls::Off) => LdapTls::Off,
        };
        if let Some(file) = &given.ldap_bind_password_file {
            ldap.bind_password = Some(prompt::read_secret(file)?);
        } else if given.no_ldap_bind {
            (ldap.bind_dn, ldap.bind_password) = (None, None);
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
        if self.no_shared_groups {
            oidc.shared_groups.clear();
        }
        set_list(&mut oidc.name_domains, &given.oidc_name_domain);
        set(
            &mut oidc.clear_groups_without_claim,
            given.oidc_clear_groups_without_claim,
        );
        if let Some(id) = &given.oidc_client_id {
            // An empty ID removes the present one.
            oidc.client_id = (!id.is_empty() || oidc.client_id.is_some()).then(|| id.clone());
        }
        if let Some(file) = &given.oidc_client_secret_file {
            oidc.client_secret = Some(prompt::read_secret(file)?);
        } else if given.no_oidc_client_secret {
            oidc.client_secret = Some(Secret::new(String::new()));
        }
        if !given.oidc_scope.is_empty() {
            let scopes = given.oidc_scope.iter().flat_map(|it| it.split_whitespace());
            oidc.scopes = Some(scopes.map(str::to_owned).collect());
        } else if given.oidc_client_id.as_deref() == Some("") {
            oidc.scopes = None;
        }
        if let Some(claim) = &given.oidc_id_claim {
            // The default is omitted, because any other value needs level 6.
            oidc.id_claim = (claim != "sub").then(|| claim.clone());
        }
        if !given.oidc_require_claim.is_empty() {
            oidc.required_claims = BTreeMap::new();
        }
        for (claim, value) in given.oidc_require_claim.iter().cloned() {
            oidc.required_claims.entry(claim).or_default().push(value);
        }
        require(!oidc.issuer.is_empty(), "--oidc-issuer")?;
        require(!oidc.audiences.is_empty(), "--oidc-audience")
    }

    fn change_hook(&self, hook: &mut Hook) -> Result<(), Failure> {
        if !(self.login_groups.is_empty() && self.shared_groups.is_empty()) {
            return Err(Failure::Usage(
                "--login-groups and --shared-groups cannot be used with a hook (--hook-url)"
                    .to_owned(),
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
        let report = client
            .request(call::TryDirectory(Box::new(request)))
            .await?;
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
        if let Some(open) = report.open_accounts.filter(|_| report.faults.is_empty()) {
            say(format_args!(
                "Warning: {}; disable the accounts of people who have left with `xmpp user disable`\n",
                inline(&open.to_string())
            ));
        }
        for group in report.vacant_groups.iter().filter(|it| !it.has_left) {
            say(format_args!(
                "Warning: the group {} has no members, so a directory group with this name gets its rooms: {}\n",
                inline(&group.name),
                inline(&group.rooms.join(", "))
            ));
        }
        report.faults.first().map_or(Ok(()), |fault| {
            Err(Failure::refused(
                format!("nothing was changed: {fault}"),
                format!(
                    "{}; to save the settings anyway, add --no-directory-check",
                    fault.fix
                ),
            ))
        })
    }
}

fn required_claim(text: &str) -> Result<(String, String), &'static str> {
    text.split_once('=')
        .map(|(claim, value)| (claim.to_owned(), value.to_owned()))
        .ok_or("expected CLAIM=VALUE, such as hd=example.test")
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
    Failure::Usage(format!("directory login requires {option}"))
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
