//! Requests about room services.

use xmpp_admin::nearest::instead;
use xmpp_base::runtime::managed;
use xmpp_base::security::sealing;
use xmpp_core::modules::erasure;
use xmpp_core::modules::muc::{self, MAX_SERVICES, ServicePolicy};
use xmpp_core::router::{ConfigureError, Router};
use xmpp_node_api::admin::{AdminError, ErasureTarget, ErrorCode, RoomService};
use xmpp_node_api::shell::word;

use super::changes::archive_switch;
use super::{changes, normalised};
use crate::admin::requests::domains::taken;
use crate::admin::requests::state::ProposalError::Refused;
use crate::admin::requests::state::Writer;

pub(crate) async fn put_room_service(
    state: &Writer,
    wanted: &RoomService,
) -> Result<(), AdminError> {
    let all = |field, addresses: &[String]| {
        addresses
            .iter()
            .map(|it| Ok(normalised(field, it)?.to_string()))
            .collect::<Result<Vec<String>, AdminError>>()
    };
    let salt = sealing::random().map_err(AdminError::internal)?;
    let mut service = muc::RoomService::new(&wanted.domain, u128::from_le_bytes(salt), &[], &[]);
    service.creators = all("creators", &wanted.creators)?;
    service.owners = all("owners", &wanted.owners)?;
    let policy = ServicePolicy {
        defaults: changes::changed(muc::RoomSettings::default(), &wanted.defaults),
        unlocked: wanted.unlocked,
        fixed: wanted.fixed.clone(),
        senders: all("senders", &wanted.senders)?,
        wildcard: wanted.wildcard.clone(),
    };
    let archived = archive_switch(&state.router(), &wanted.defaults);
    let is_same = |it: &muc::RoomService| {
        (&it.domain, &it.creators, &it.owners, &it.policy)
            == (&service.domain, &service.creators, &service.owners, &policy)
            && archived.is_none_or(|is_on| is_on != it.unarchived)
    };
    let is_in_force = {
        let router = state.router();
        router.room_services().any(is_same) && !erasure::is_suspended(&router, &wanted.domain)
    };
    if is_in_force {
        return Ok(());
    }

    let command = match archived {
        Some(is_on) => muc::Command::PutServiceWithArchive(service.into(), policy, is_on),
        None => muc::Command::PutService(service.into(), policy),
    };
    let done = state.propose(&command.into()).await;
    done.map_err(|error| match (error, &wanted.wildcard) {
        (Refused(ConfigureError::Exists), None) => taken("domain", &wanted.domain),
        (Refused(ConfigureError::Exists), Some(wildcard)) => taken(
            "domain",
            &format!("{} or a domain matching {wildcard}", wanted.domain),
        ),
        (Refused(ConfigureError::InUse), _) => of_former_tenant(&wanted.domain),
        (Refused(ConfigureError::Full), _) => AdminError::conflict(format!(
            "domain: the cluster has the maximum of {MAX_SERVICES} room services"
        ))
        .with_fix("remove a room service, or use one wildcard service for all tenants"),
        (error, _) => error.into(),
    })
}

pub(crate) async fn remove_room_service(state: &Writer, domain: &str) -> Result<(), AdminError> {
    let command = muc::Command::RemoveService(domain.to_owned()).into();
    let done = state.propose(&command).await;
    done.map_err(|error| match error {
        Refused(ConfigureError::Unknown) => unknown_room_service(&state.router(), "domain", domain),
        error => error.into(),
    })
}

pub(crate) fn room_service_rules(router: &Router, domain: &str) -> Option<RoomService> {
    router
        .room_services()
        .find(|it| it.domain == domain)
        .map(shown)
}

pub(super) fn unknown_room_service(router: &Router, field: &str, domain: &str) -> AdminError {
    let fix = instead(
        domain,
        router.room_services().map(|it| it.domain.as_str()),
        "xmpp room service list",
    );
    AdminError::new(
        ErrorCode::UnknownDomain,
        format!("{field}: there is no room service {domain}"),
    )
    .with_fix(fix)
}

pub(super) fn of_former_tenant(domain: &str) -> AdminError {
    let text = format!("domain: {domain} still has the rooms of a domain that was removed");
    let target = ErasureTarget::RoomService {
        domain: domain.to_owned(),
    };
    AdminError::conflict(text).with_fix(managed::either(format!(
        "erase them with `xmpp erasure now {target}`, or restore them with `xmpp erasure cancel {target}`", target = word(&target)
    ), format!("erase them with `xmpp erasure now {target}`, or choose another domain", target = word(&target))))
}

pub(super) fn shown(service: &muc::RoomService) -> RoomService {
    let ServicePolicy {
        defaults,
        unlocked,
        fixed,
        senders,
        wildcard,
    } = service.policy.clone();
    RoomService {
        domain: service.domain.clone(),
        creators: service.creators.clone(),
        owners: service.owners.clone(),
        senders,
        defaults: changes::settings(&defaults, !service.unarchived),
        fixed,
        unlocked,
        wildcard,
    }
}
