//! What the log says of an admin request: on what it acts, what it changes there, and its values. It never has a secret.
//!
//! The values are those of the serialized request, so no field can be forgotten. The matches have no wildcard, so a new request does not
//! compile until its object is decided.

#[cfg(test)]
mod tests;
mod values;

use xmpp_node_api::admin::{
    Affiliations, Directory, Domain, DomainPart, JitsiLogin, Member, Request, RoomSettings,
};

pub(super) use self::values::values;

/// The member, bridge, user, room or domain on which a request acts; `None` if it acts on the node or on the whole cluster.
pub(super) fn object(request: &Request) -> Option<String> {
    let member = |member: &Member| match member {
        Member::Name(name) => name.clone(),
        Member::Id(id) => id.to_string(),
    };
    let object = match request {
        Request::AddLearner { name, .. }
        | Request::PutBridge { name, .. }
        | Request::RotateBridge { name, .. }
        | Request::RetireSecret { name, .. }
        | Request::LimitBridge { name, .. }
        | Request::ShareBridge { name, .. }
        | Request::RemoveBridge { name }
        | Request::PutUser { name, .. }
        | Request::RemoveUser { name }
        | Request::ShowUser { name }
        | Request::PutWebAccount { name, .. }
        | Request::RemoveWebAccount { name }
        | Request::SetUser { name, .. }
        | Request::DisableUser { name }
        | Request::EnableUser { name }
        | Request::ShowRoom { name }
        | Request::CreateRoom { name, .. }
        | Request::SetRoom { name, .. }
        | Request::DestroyRoom { name }
        | Request::LockOutUser { name, .. }
        | Request::DeleteMessage { owner: name, .. }
        | Request::DeleteOfflineMessages { name, .. }
        | Request::ListCreatedRooms { creator: name }
        | Request::DestroyCreatedRooms { creator: name }
        | Request::RemoveDomain { name, .. }
        | Request::RemoveRoomService { domain: name }
        | Request::Initialize { cluster_id: name }
        | Request::Export { owner: name, .. } => name.clone(),
        Request::EndSession { name, resource } => format!("{name}/{resource}"),
        Request::PutDomain { domain, .. } => domain.name.clone(),
        Request::PutRoomService(service) => service.domain.clone(),
        Request::SetJitsi(jitsi) => jitsi.domain.clone(),
        Request::ServeRooms { domain, .. } | Request::RevealSettings { domain } => {
            domain.clone()?
        }
        Request::Join { address, .. } => address.to_string(),
        Request::RemoveMember { member: it } => member(it),
        Request::TransferLeader { to } => member(to.as_ref()?),
        Request::Import(import) => {
            let (first, last) = import.records.first().zip(import.records.last())?;
            format!("{} to {}", first.owner, last.owner)
        }
        Request::FindMessages(search) => search.owner.clone(),
        Request::TryDirectory(wanted) => wanted.domain.clone(),
        Request::ScheduleErasure { targets, .. }
        | Request::CancelErasure { targets }
        | Request::EraseNow { targets } => {
            let targets: Vec<String> = targets.iter().map(ToString::to_string).collect();
            targets.join(" ")
        }
        Request::Status {}
        | Request::Reach { .. }
        | Request::Survivors {}
        | Request::Recover {}
        | Request::ChangeVoters { .. }
        | Request::RaiseLevel { .. }
        | Request::MayRestart { .. }
        | Request::Drain { .. }
        | Request::ListBridges { .. }
        | Request::ListUsers {}
        | Request::FindUsers(_)
        | Request::StopRooms {}
        | Request::ListRooms {}
        | Request::FindRooms(_)
        | Request::ShowLimits {}
        | Request::SetLimits(_)
        | Request::ShowContacts {}
        | Request::SetContacts { .. }
        | Request::ListDomains {}
        | Request::RemoveJitsi {}
        | Request::ShowJitsi {}
        | Request::SetChat(_)
        | Request::ShowChat {}
        | Request::ShowUpload {}
        | Request::ShowStorage {}
        | Request::MoveStore { .. }
        | Request::AcceptStoreGap { .. }
        | Request::ListErasures {}
        | Request::MeasureErasure(_)
        | Request::TopConsumers { .. }
        | Request::ShowFile { .. }
        | Request::DeleteFile { .. }
        | Request::Invite(_)
        | Request::ListWebAccounts {}
        | Request::ReportBackupVolume { .. }
        | Request::Reload {} => return None,
    };
    Some(bounded(&object))
}

/// A summary for the requests whose name does not say what they change. [`values()`] has the details of all requests.
pub(super) fn change(request: &Request) -> Option<String> {
    let change = match request {
        Request::PutUser { replace: true, .. } => "password".to_owned(),
        Request::SetUser {
            display_name,
            groups,
            ..
        } => {
            let name = display_name.iter().map(|it| format!("display_name={it}"));
            let groups = groups.iter().map(|it| format!("groups={}", it.join(",")));
            name.chain(groups).collect::<Vec<_>>().join(" ")
        }
        Request::CreateRoom {
            settings,
            affiliations,
            ..
        }
        | Request::SetRoom {
            settings,
            affiliations,
            ..
        } => of_room(settings, affiliations),
        Request::PutDomain { domain, keep } => of_domain(domain, keep),
        Request::SetJitsi(jitsi) => {
            let JitsiLogin::Directory(directory) = &jitsi.login else {
                return None;
            };
            format!("directory={}", directory.described())
        }
        Request::RemoveDomain { users: true, .. } => "with its users".to_owned(),
        Request::Import(import) => format!(
            "records={} dry_run={}",
            import.records.len(),
            import.dry_run
        ),
        Request::Drain { on } => format!("on={on}"),
        Request::RaiseLevel { to } => format!("to={to}"),
        Request::ChangeVoters { ids } => ids
            .iter()
            .map(ToString::to_string)
            .collect::<Vec<_>>()
            .join(" "),
        Request::SetLimits(change) => serde_json::to_string(change).ok()?,
        Request::PutUser { replace: false, .. }
        | Request::RemoveDomain { users: false, .. }
        | Request::Status { .. }
        | Request::Initialize { .. }
        | Request::Join { .. }
        | Request::Reach { .. }
        | Request::Survivors { .. }
        | Request::Recover { .. }
        | Request::AddLearner { .. }
        | Request::RemoveMember { .. }
        | Request::TransferLeader { .. }
        | Request::MayRestart { .. }
        | Request::PutBridge { .. }
        | Request::RotateBridge { .. }
        | Request::RetireSecret { .. }
        | Request::LimitBridge { .. }
        | Request::ShareBridge { .. }
        | Request::RemoveBridge { .. }
        | Request::ListBridges { .. }
        | Request::RemoveUser { .. }
        | Request::ListUsers { .. }
        | Request::FindUsers { .. }
        | Request::ShowUser { .. }
        | Request::DisableUser { .. }
        | Request::EnableUser { .. }
        | Request::EndSession { .. }
        | Request::ServeRooms { .. }
        | Request::StopRooms { .. }
        | Request::ListRooms { .. }
        | Request::FindRooms { .. }
        | Request::ShowRoom { .. }
        | Request::DestroyRoom { .. }
        | Request::ShowLimits { .. }
        | Request::ShowContacts { .. }
        | Request::SetContacts { .. }
        | Request::ListDomains { .. }
        | Request::PutRoomService { .. }
        | Request::RemoveRoomService { .. }
        | Request::RemoveJitsi { .. }
        | Request::ShowJitsi { .. }
        | Request::SetChat { .. }
        | Request::ShowChat { .. }
        | Request::ShowUpload { .. }
        | Request::ShowStorage { .. }
        | Request::MoveStore { .. }
        | Request::AcceptStoreGap { .. }
        | Request::ScheduleErasure { .. }
        | Request::CancelErasure { .. }
        | Request::EraseNow { .. }
        | Request::ListErasures { .. }
        | Request::MeasureErasure { .. }
        | Request::LockOutUser { .. }
        | Request::TopConsumers { .. }
        | Request::FindMessages { .. }
        | Request::DeleteMessage { .. }
        | Request::ShowFile { .. }
        | Request::DeleteFile { .. }
        | Request::DeleteOfflineMessages { .. }
        | Request::ListCreatedRooms { .. }
        | Request::DestroyCreatedRooms { .. }
        | Request::Export { .. }
        | Request::TryDirectory { .. }
        | Request::Invite { .. }
        | Request::RevealSettings { .. }
        | Request::PutWebAccount { .. }
        | Request::RemoveWebAccount { .. }
        | Request::ListWebAccounts {}
        | Request::ReportBackupVolume { .. }
        | Request::Reload { .. } => return None,
    };
    (!change.is_empty()).then(|| bounded(&change))
}

/// Who may log in. A directory receives passwords, so its place is named.
fn of_domain(domain: &Domain, keep: &[DomainPart]) -> String {
    let part = |part, new: Option<String>| match keep.contains(&part) {
        true => "kept".to_owned(),
        false => new.unwrap_or_else(|| "none".to_owned()),
    };
    format!(
        "passwords={} anonymous={} tokens={} directory={}",
        domain.passwords,
        part(DomainPart::Anonymous, Some(domain.anonymous.to_string())),
        part(
            DomainPart::Tokens,
            domain.tokens.as_ref().map(|_| "set".to_owned())
        ),
        part(
            DomainPart::Directory,
            domain.directory.as_ref().map(Directory::described)
        ),
    )
}

/// Texts, such as the password, appear only by their names.
fn of_room(settings: &RoomSettings, affiliations: &Affiliations) -> String {
    let settings = serde_json::to_value(settings).unwrap_or_default();
    let settings = settings
        .as_object()
        .into_iter()
        .flatten()
        .map(
            |(key, value)| match value.is_boolean() || value.is_number() {
                true => format!("{key}={value}"),
                false => key.clone(),
            },
        );
    let affiliations = affiliations
        .iter()
        .map(|(jid, it)| format!("{jid}={}", format!("{it:?}").to_lowercase()));
    settings.chain(affiliations).collect::<Vec<_>>().join(" ")
}

/// A text of a request, which has not been checked yet, as the log may have it.
pub(super) fn bounded(text: &str) -> String {
    let text = values::without_credentials(text);
    text.chars().take(MAX_CHARACTERS).collect()
}

const MAX_CHARACTERS: usize = 1024;
