//! Keeps an installation from changing who may log in at a domain that has a directory already.

use xmpp_node_api::admin::{Directory, Domain, Jitsi, Ldap};

use crate::admin::requests::domains::settle_web_client;

/// See [`Jitsi::keeps_ldap_settings`] and [`Jitsi::keeps_passwords`].
pub(super) fn keep_settings(wanted: &Jitsi, new: &mut Domain, present: &Domain) {
    if wanted.keeps_passwords && new.directory.is_some() && present.directory.is_some() {
        new.passwords = present.passwords;
    }
    if let (Some(Directory::Ldap(ldap)), Some(Directory::Ldap(old))) =
        (&mut new.directory, &present.directory)
        && wanted.keeps_ldap_settings
    {
        ldap.id_attribute.clone_from(&old.id_attribute);
        ldap.group_base.clone_from(&old.group_base);
        ldap.login_groups.clone_from(&old.login_groups);
        ldap.shared_groups.clone_from(&old.shared_groups);
        ldap.sync_seconds = old.sync_seconds;
        new.passwords = present.passwords;
    }
}

/// How the new directory would change the users of the present one. The way to the servers of LDAP
/// may differ.
pub(super) fn change(present: &Directory, new: Option<&Directory>) -> Option<String> {
    let fields = |it: &Ldap| {
        [
            ("base", Some(it.base.clone())),
            ("filter", Some(it.filter.clone())),
            ("id_attribute", it.id_attribute.clone()),
            ("group_base", it.group_base.clone()),
            ("login_groups", it.login_groups.clone()),
            ("shared_groups", it.shared_groups.clone()),
        ]
    };
    match (present, new) {
        (Directory::Ldap(old), Some(Directory::Ldap(new))) => {
            let mut pairs = fields(old).into_iter().zip(fields(new));
            let ((field, _), _) = pairs.find(|(old, new)| old != new)?;
            Some(format!(
                "whose ldap.{field} differs from the Jitsi settings"
            ))
        }
        (_, Some(new)) => {
            let mut new = new.clone();
            settle_web_client(Some(&mut new), Some(present));
            (new != *present).then(|| "whose settings differ from the Jitsi settings".to_owned())
        }
        (_, None) => Some("whose users would no longer be able to log in".to_owned()),
    }
}
