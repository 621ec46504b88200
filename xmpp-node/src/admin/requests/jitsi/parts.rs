//! The site, the domains and the room services that the settings of Jitsi stand for.

use xmpp_base::security::sealing;
use xmpp_core::jid::Jid;
use xmpp_core::modules::jitsi::Site;
use xmpp_node_api::admin::{
    AdminError, Domain, Jitsi, JitsiLogin, JitsiProgram, RoomService, RoomSettings,
};

use super::{MAX_RESOURCES, Names, features};
use crate::admin::requests::rooms;

pub(super) fn site(wanted: &Jitsi) -> Result<Site, AdminError> {
    let names = wanted.domains();
    let address = |(at, account): (usize, &xmpp_node_api::admin::JitsiAccount)| {
        let user = Jid::localpart(
            account
                .user
                .as_deref()
                .unwrap_or_else(|| account.program.user()),
        );
        let user =
            user.map_err(|error| AdminError::invalid(format!("accounts[{at}].user: {error}")))?;
        Ok(format!(
            "{user}@{}",
            if account.program.is_hidden() {
                &names.hidden
            } else {
                &names.auth
            }
        ))
    };
    let accounts: Vec<String> = wanted
        .accounts
        .iter()
        .enumerate()
        .map(address)
        .collect::<Result<_, AdminError>>()?;
    let of = |program| {
        Some(
            accounts[wanted
                .accounts
                .iter()
                .position(|it| it.program == program)?]
            .clone(),
        )
    };
    let salt = sealing::random().map_err(AdminError::internal)?;
    Ok(Site {
        domain: wanted.domain.clone(),
        guests: (wanted.guests && wanted.login != JitsiLogin::Anonymous).then_some(names.guest),
        hidden: names.hidden,
        conferences: names.muc,
        breweries: names.internal_muc,
        focus: of(JitsiProgram::Jicofo).unwrap_or_default(),
        videobridge: of(JitsiProgram::Jvb).unwrap_or_default(),
        transcriber: of(JitsiProgram::Transcriber),
        accounts,
        features: features::split(&wanted.features).0,
        salt: u128::from_le_bytes(salt),
    })
}

pub(super) fn domains(wanted: &Jitsi, site: &Site) -> Vec<Domain> {
    let domain = |name: String| {
        let is_for_guests = Some(&name) == site.guests.as_ref();
        let (passwords, anonymous, tokens) = match &wanted.login {
            // A guest logs in by resuming with a token.
            JitsiLogin::Tokens { tokens, .. } if is_for_guests => {
                (false, true, Some(tokens.clone()))
            }
            _ if is_for_guests => (false, true, None),
            _ if name != site.domain => (true, false, None),
            JitsiLogin::Anonymous => (false, true, None),
            JitsiLogin::Passwords => (true, false, None),
            JitsiLogin::Directory(_) => (false, false, None),
            JitsiLogin::Tokens {
                tokens,
                allow_empty,
            } => (false, *allow_empty, Some(tokens.clone())),
        };
        let directory = match &wanted.login {
            JitsiLogin::Directory(it) if name == site.domain => Some(it.clone()),
            _ => None,
        };
        Domain {
            resources: (passwords || directory.is_some()).then_some(MAX_RESOURCES),
            directory,
            relays: wanted.relays.clone(),
            certificate: None,
            name,
            passwords,
            anonymous,
            tokens,
        }
    };
    Names::of(site).users.into_iter().map(domain).collect()
}

pub(super) fn services(wanted: &Jitsi, site: &Site) -> Result<Vec<RoomService>, AdminError> {
    let names = Names::of(site);
    let auth = wanted.domains().auth;
    let programs = site
        .accounts
        .iter()
        .zip(&wanted.accounts)
        .filter(|(_, it)| !it.program.is_hidden())
        .map(|(address, _)| Ok(address.clone()));
    let admins = wanted
        .admins
        .iter()
        .map(|it| Ok(rooms::normalised("admins", it)?.to_string()));
    let owners: Vec<String> = programs.chain(admins).collect::<Result<_, AdminError>>()?;
    // Jitsi's web page puts the tenant behind the first label.
    let label = site.conferences.split('.').next().unwrap_or_default();
    let service = |domain: &String| RoomService {
        domain: domain.clone(),
        creators: owners.clone(),
        owners: owners.clone(),
        // Users of the cluster's other domains have not logged in as far as Jitsi is concerned.
        senders: if *domain == site.breweries {
            vec![auth.clone()]
        } else {
            names.users.clone()
        },
        defaults: RoomSettings {
            public: Some(false),
            non_anonymous: Some(true),
            ..RoomSettings::default()
        },
        fixed: [
            "persistentroom",
            "publicroom",
            "moderatedroom",
            "presencebroadcast",
        ]
        .map(str::to_owned)
        .into(),
        unlocked: true,
        wildcard: (*domain == site.conferences && site.features.tenants)
            .then(|| format!("{label}.*.{}", site.domain)),
    };
    Ok(names.rooms.iter().map(service).collect())
}
