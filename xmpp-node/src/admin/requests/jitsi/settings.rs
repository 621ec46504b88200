//! Reads the settings of an installation back from the domains, room services and users that they
//! have made.

use xmpp_core::modules::accounts;
use xmpp_core::modules::jitsi::{self, Site};
use xmpp_core::router::Router;
use xmpp_node_api::admin::{
    AdminError, Domain, Jitsi, JitsiAccount, JitsiLogin, JitsiProgram, Secret,
};

use crate::admin::requests::users::prepared;

/// The settings of the installation whose participants have this domain.
pub(crate) fn jitsi_settings(router: &Router, domain: &Domain) -> Option<Jitsi> {
    let site = jitsi::site(router).filter(|it| it.domain == domain.name)?;
    let service = router
        .room_services()
        .find(|it| it.domain == site.conferences);
    let owners = service.into_iter().flat_map(|it| &it.owners);
    let auth = site.focus.split_once('@')?.1;
    let is_program = |it: &String| site.accounts.contains(it) && it.ends_with(&format!("@{auth}"));
    Some(Jitsi {
        domain: site.domain.clone(),
        auth_domain: Some(auth.to_owned()),
        guest_domain: site.guests.clone(),
        hidden_domain: Some(site.hidden.clone()),
        muc_domain: Some(site.conferences.clone()),
        internal_muc_domain: Some(site.breweries.clone()),
        accounts: accounts_of(site),
        keeps_passwords: true,
        login: match (domain.tokens.clone(), domain.directory.clone()) {
            (Some(tokens), _) => JitsiLogin::Tokens {
                tokens,
                allow_empty: domain.anonymous,
            },
            (None, Some(directory)) => JitsiLogin::Directory(directory),
            (None, None) if domain.passwords => JitsiLogin::Passwords,
            (None, None) => JitsiLogin::Anonymous,
        },
        keeps_ldap_settings: false,
        guests: site.guests.is_some(),
        relays: domain.relays.clone(),
        features: super::features::in_force(router, site),
        admins: owners.filter(|it| !is_program(it)).cloned().collect(),
    })
}

/// Checks the passwords that a request sets, and returns them with the addresses of their
/// accounts.
pub(super) fn jitsi_passwords(
    router: &Router,
    wanted: &Jitsi,
    site: &Site,
) -> Result<Vec<(String, Secret)>, AdminError> {
    let mut passwords = Vec::new();
    for (address, account) in site.accounts.iter().zip(&wanted.accounts) {
        if !account.password.expose().is_empty() {
            prepared(&account.password)?;
            passwords.push((address.clone(), account.password.clone()));
        } else if accounts::account(router, address).is_none() {
            let text = format!("accounts: {address} does not exist yet, so a password is required");
            return Err(AdminError::invalid(text).with_fix("specify a password for the account"));
        }
    }
    Ok(passwords)
}

/// The state does not distinguish jibri from jigasi, because they have the same rights.
fn accounts_of(site: &Site) -> Vec<JitsiAccount> {
    let mut others = [JitsiProgram::Jibri, JitsiProgram::Jigasi].into_iter();
    let account = |address: &String| {
        let (user, domain) = address.split_once('@')?;
        let program = match address {
            it if *it == site.focus => JitsiProgram::Jicofo,
            it if *it == site.videobridge => JitsiProgram::Jvb,
            it if Some(it) == site.transcriber.as_ref() => JitsiProgram::Transcriber,
            _ if domain == site.hidden => JitsiProgram::Recorder,
            _ => others.next()?,
        };
        Some(JitsiAccount {
            program,
            user: Some(user.to_owned()),
            password: Secret::new(String::new()),
        })
    };
    site.accounts.iter().filter_map(account).collect()
}
