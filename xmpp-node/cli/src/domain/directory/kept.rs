//! The settings of a directory that weaken security, and that omitted options keep.

use xmpp_node_api::admin::{Directory, Ldap, LdapTls};

use super::{DirectoryOptions, LdapOptions};
use crate::kept::Kept;

impl DirectoryOptions {
    /// What is risky about the `directory` that results from these options, and was not named.
    pub(crate) fn kept(&self, directory: &Directory) -> Vec<Kept> {
        if !self.is_named() {
            return Vec::new();
        }

        let (mut kept, ca, shares_groups) = match directory {
            Directory::Ldap(it) => (self.ldap.kept(it), &it.ca, it.shared_groups.is_some()),
            Directory::Oidc(it) => (Vec::new(), &it.ca, !it.shared_groups.is_empty()),
            Directory::Hook(it) => (Vec::new(), &it.ca, false),
        };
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

        tls.into_iter().chain(sync).collect()
    }
}
