//! The settings of a directory that weaken security, and that omitted options keep.

use xmpp_node_api::admin::{Directory, Ldap, LdapTls, Oidc};
use xmpp_node_api::shell::word;

use super::{DirectoryOptions, LdapOptions, OidcOptions};
use crate::kept::Kept;

impl DirectoryOptions {
    /// What is risky about the `directory` that results from these options, and was not named.
    pub(crate) fn kept(&self, directory: &Directory) -> Vec<Kept> {
        if !self.is_named() {
            return Vec::new();
        }

        let (mut kept, ca, shares_groups) = match directory {
            Directory::Ldap(it) => (self.ldap.kept(it), &it.ca, it.shared_groups.is_some()),
            Directory::Oidc(it) => (self.oidc.kept(it), &it.ca, !it.shared_groups.is_empty()),
            Directory::Hook(it) => (Vec::new(), &it.ca, false),
        };
        if self.hook.hook_url.is_some() && self.hook.hook_secret_file.is_none() {
            let effect = "the previous bearer token is sent to --hook-url";
            kept.push(Kept::new(effect, "--hook-secret-file"));
        }
        if ca.is_some() && self.directory_ca_file.is_none() {
            let effect = "the previous CA is still trusted for the directory server";
            kept.push(Kept::new(effect, "--no-directory-ca"));
        }
        if shares_groups && self.shared_groups.is_empty() {
            let effect = "members of the shared groups still see each other's presence";
            kept.push(Kept::new(effect, "--no-shared-groups"));
        }
        kept
    }
}

impl LdapOptions {
    fn kept(&self, ldap: &Ldap) -> Vec<Kept> {
        let tls = match ldap.tls {
            LdapTls::Verified => None,
            LdapTls::Unverified => Some("the certificate of the LDAP server is still not verified"),
            LdapTls::Off => Some("passwords are still sent to the LDAP server unencrypted"),
        };
        let tls = tls.filter(|_| self.ldap_tls.is_none());
        let tls = tls.map(|effect| Kept::new(effect, "--ldap-tls verified"));

        // Only the synchronization ends the sessions of users whom the directory has removed.
        let usual = Ldap::default().sync_seconds;
        let sync = match ldap.sync_seconds {
            0 => Some("users are still not synchronized with LDAP".to_owned()),
            seconds => (seconds > usual)
                .then(|| format!("users are still synchronized with LDAP only every {seconds} s")),
        };
        let sync = sync.filter(|_| self.ldap_sync_seconds.is_none());
        let sync = sync.map(|effect| Kept::new(effect, format!("--ldap-sync-seconds {usual}")));

        tls.into_iter()
            .chain(sync)
            .chain(self.kept_searches(ldap))
            .collect()
    }

    /// Only the directory knows whether a search finds more people than the default does.
    fn kept_searches(&self, ldap: &Ldap) -> Vec<Kept> {
        let mut kept = Vec::new();

        let presets = [Ldap::default().filter, Ldap::active_directory().filter];
        if self.ldap_filter.is_none() && !presets.contains(&ldap.filter) {
            let effect = format!("the filter {} still decides who can log in", ldap.filter);
            let usual = &presets[usize::from(self.active_directory)];
            kept.push(Kept::new(effect, format!("--ldap-filter {}", word(usual))));
        }

        let other_base = ldap.group_base.as_ref().filter(|it| **it != ldap.base);
        if let Some(base) = other_base.filter(|_| self.ldap_group_base.is_none()) {
            let effect = format!("the groups below {base} still count");
            kept.push(Kept::new(
                effect,
                format!("--ldap-group-base {}", word(&ldap.base)),
            ));
        }

        let names_account = self.ldap_bind_dn.is_some() || self.ldap_bind_password_file.is_some();
        if ldap.bind_password.is_some() && !self.ldap_url.is_empty() && !names_account {
            let effect = "the previous bind password is sent to the servers of --ldap-url";
            kept.push(Kept::new(effect, "--no-ldap-bind"));
        }
        kept
    }
}

impl OidcOptions {
    /// Users may be able to choose the value of another claim than the default one.
    fn kept(&self, oidc: &Oidc) -> Vec<Kept> {
        let usual = Oidc::default();
        let claims = [
            (
                "name",
                &self.oidc_name_claim,
                &oidc.name_claim,
                &usual.name_claim,
            ),
            (
                "groups",
                &self.oidc_groups_claim,
                &oidc.groups_claim,
                &usual.groups_claim,
            ),
        ];

        claims
            .into_iter()
            .filter(|(_, given, claim, usual)| given.is_none() && claim != usual)
            .map(|(what, _, claim, usual)| {
                let effect = format!("the claim {claim} still determines a user's {what}");
                Kept::new(effect, format!("--oidc-{what}-claim {usual}"))
            })
            .collect()
    }
}
