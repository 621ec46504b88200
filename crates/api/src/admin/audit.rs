//! The texts that the declarations of requests use for the audit log.

use super::{Affiliations, Directory, Domain, DomainPart, JitsiLogin, Member, RoomSettings};

pub(super) fn member(member: &Member) -> String {
    match member {
        Member::Name(name) => name.clone(),
        Member::Id(id) => id.to_string(),
    }
}

pub(super) fn list(items: impl IntoIterator<Item: ToString>) -> String {
    let items: Vec<_> = items.into_iter().map(|it| it.to_string()).collect();
    items.join(" ")
}

pub(super) fn user(name: Option<&str>, groups: Option<&[String]>) -> String {
    let name = name.map(|it| format!("display_name={it}"));
    let groups = groups.map(|it| format!("groups={}", it.join(",")));
    list(name.into_iter().chain(groups))
}

pub(super) fn login(login: &JitsiLogin) -> Option<String> {
    let JitsiLogin::Directory(directory) = login else {
        return None;
    };
    Some(format!("directory={}", directory.described()))
}

/// Summarizes the login methods. A directory's location is included because the directory receives
/// passwords.
pub(super) fn domain(domain: &Domain, keep: &[DomainPart]) -> String {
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

/// Text fields, such as the password, are listed without their values.
pub(super) fn room(settings: &RoomSettings, affiliations: &Affiliations) -> String {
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
