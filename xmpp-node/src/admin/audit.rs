//! What the log says of an admin request: on what it acts, and what it changes there. It never has a secret.

use xmpp_node_api::admin::{
    Affiliations, Directory, Domain, DomainPart, JitsiLogin, Member, Request, RoomSettings,
};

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
        | Request::SetUser { name, .. }
        | Request::DisableUser { name }
        | Request::EnableUser { name }
        | Request::ShowRoom { name }
        | Request::CreateRoom { name, .. }
        | Request::SetRoom { name, .. }
        | Request::DestroyRoom { name }
        | Request::RemoveDomain { name, .. }
        | Request::RemoveRoomService { domain: name }
        | Request::Initialize { cluster_id: name }
        | Request::Export { owner: name, .. } => name.clone(),
        Request::EndSession { name, resource } => format!("{name}/{resource}"),
        Request::PutDomain { domain, .. } => domain.name.clone(),
        Request::PutRoomService(service) => service.domain.clone(),
        Request::SetJitsi(jitsi) => jitsi.domain.clone(),
        Request::ServeRooms { domain, .. } => domain.clone()?,
        Request::Join { address, .. } => address.to_string(),
        Request::RemoveMember { member: it } => member(it),
        Request::TransferLeader { to } => member(to.as_ref()?),
        Request::Import(import) => {
            let (first, last) = import.records.first().zip(import.records.last())?;
            format!("{} to {}", first.owner, last.owner)
        }
        _ => return None,
    };
    Some(bounded(&object))
}

/// What the name of a request does not say of its change.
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
        Request::SetJitsi(jitsi) => match &jitsi.login {
            JitsiLogin::Directory(it) => format!("directory={}", it.described()),
            _ => return None,
        },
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
        _ => return None,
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
        domain.anonymous,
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

/// The fields of a request have not been checked yet.
fn bounded(text: &str) -> String {
    text.chars().take(MAX_CHARACTERS).collect()
}

const MAX_CHARACTERS: usize = 1024;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admin::parse;

    #[test]
    fn object_and_change_are_told_without_secrets() {
        for (name, body, told) in [
            (
                "put_user",
                r#"{"name":"ann","password":"s3cr3t"}"#,
                (Some("ann"), None),
            ),
            (
                "put_user",
                r#"{"name":"ann","password":"s3cr3t","replace":true}"#,
                (Some("ann"), Some("password")),
            ),
            (
                "put_bridge",
                r#"{"name":"cb1","secret":"s3cr3t"}"#,
                (Some("cb1"), None),
            ),
            (
                "end_session",
                r#"{"name":"ann","resource":"phone"}"#,
                (Some("ann/phone"), None),
            ),
            (
                "set_user",
                r#"{"name":"ann","groups":["a","b"]}"#,
                (Some("ann"), Some("groups=a,b")),
            ),
            (
                "set_room",
                r#"{"name":"hall","settings":{"password":"s3cr3t"}}"#,
                (Some("hall"), Some("password")),
            ),
            (
                "set_room",
                r#"{"name":"hall","settings":{"public":false},"affiliations":{"e@x.test":"outcast"}}"#,
                (Some("hall"), Some("public=false e@x.test=outcast")),
            ),
            (
                "remove_domain",
                r#"{"name":"x.test","users":true}"#,
                (Some("x.test"), Some("with its users")),
            ),
            (
                "move_store",
                r#"{"postgresql":"postgresql://a:s3cr3t@x/d"}"#,
                (None, None),
            ),
        ] {
            let request = parse(name, body.as_bytes()).expect("a request");
            assert_eq!(
                (object(&request).as_deref(), change(&request).as_deref()),
                told,
                "{body}"
            );
        }
    }
}
