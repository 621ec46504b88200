//! The labels of the lines in import and export reports.
//!
//! Scripts read the JSON keys, so never reword a key. The texts for people may change.

use serde::{Serialize, Serializer};
use xmpp_node_api::admin::transfer::RecordData;

/// What a line of a report counts. It is serialized as its key, and sorted by it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Label {
    /// The key in JSON and YAML.
    pub key: String,
    /// The text for people.
    pub text: String,
}

impl Label {
    /// Creates a label whose text differs from its key.
    pub fn new(key: impl Into<String>, text: impl Into<String>) -> Self {
        Self {
            key: key.into(),
            text: text.into(),
        }
    }

    /// Appends a reason after a colon.
    #[must_use]
    pub fn with_reason(self, reason: impl Into<Self>) -> Self {
        let reason = reason.into();
        Self::new(
            format!("{}: {}", self.key, reason.key),
            format!("{}: {}", self.text, reason.text),
        )
    }
}

/// For a key that also serves as the text.
impl From<&str> for Label {
    fn from(key: &str) -> Self {
        Self::new(key, key)
    }
}

impl Serialize for Label {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.key)
    }
}

/// The kind of the entries in a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the text of its label describes each variant")]
pub enum RecordKind {
    Users,
    Rooms,
    Contacts,
    Blocked,
    PrivateXml,
    Vcards,
    PepItems,
    OfflineMessages,
    ArchivePreferences,
    ArchivedMessages,
    PubsubNodes,
    PubsubItems,
}

impl From<RecordKind> for Label {
    fn from(kind: RecordKind) -> Self {
        match kind {
            RecordKind::Users => Self::from("users"),
            RecordKind::Rooms => Self::from("rooms"),
            RecordKind::Contacts => Self::new(
                "contacts and requests",
                "contacts and subscription requests",
            ),
            RecordKind::Blocked => Self::from("blocked addresses"),
            RecordKind::PrivateXml => {
                Self::new("elements of private storage", "private XML elements")
            }
            RecordKind::Vcards => Self::from("vCards"),
            RecordKind::PepItems => Self::new("items of PEP", "PEP items"),
            RecordKind::OfflineMessages => Self::new("waiting messages", "offline messages"),
            RecordKind::ArchivePreferences => {
                Self::new("preferences of archives", "archive preferences")
            }
            RecordKind::ArchivedMessages => Self::from("archived messages"),
            RecordKind::PubsubNodes => Self::from("pubsub nodes"),
            RecordKind::PubsubItems => Self::from("pubsub items"),
        }
    }
}

/// Something that an import or export skips, or mentions in a note.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the text of its label describes each variant")]
pub enum Remark<'a> {
    Other,
    TooLarge,
    ExistingUser,
    ExistingRoom,
    TooManyRooms(usize),
    GroupFull(usize),
    DuplicateMessage,
    UnknownGroupMember,
    PrivacyRule,
    NoPassword,
    UnreferencedFile,
    OrphanedRow,
    InternalTable(&'a str),
    LastActivity,
    PushRegistration,
    RegisteredNickname,
    UnsupportedTable(&'a str),
    GroupVisibility,
    HiddenGroup,
    MalformedMessage,
    ScramSha512,
    MalformedPasswordHash,
    UnknownElement(&'a str),
    UnapprovedSubscription,
    EmptyPepItem,
    SubscriptionRequestText,
    PubsubService,
    TemporaryRoom,
    RoomSetting(&'a str),
    PublishPermission,
    DomainNotSelected(&'a str),
    Upload,
    FileOutsideHosts,
    ProsodySql,
    InternalStore(&'a str),
    UnsupportedStore(&'a str),
    ProsodyIndex,
    NotAMessage,
    PublicGroup,
    MemberAttribute(&'a str),
    UnknownUserAttribute(&'a str),
    UnknownAttribute(&'a str, &'a str),
}

impl From<Remark<'_>> for Label {
    fn from(remark: Remark<'_>) -> Self {
        match remark {
            Remark::Other => Self::new("things of further kinds", "other entries"),
            Remark::TooLarge => Self::new(
                "it has more than 2 MiB, or is beside one that has",
                "larger than 2 MiB, or in the same batch as an entry that is",
            ),
            Remark::ExistingUser => Self::new(
                "users are in use here, so they keep their passwords and all they have, and get only what they lack",
                "users already exist; their passwords and data are kept, and only missing data is added",
            ),
            Remark::ExistingRoom => Self::new(
                "rooms were imported before, and keep the settings that they have here",
                "rooms were imported earlier; their current settings are kept",
            ),
            Remark::TooManyRooms(max) => Self::new(
                format!("rooms: a cluster may have {max}"),
                format!("rooms: the maximum is {max} per cluster"),
            ),
            Remark::GroupFull(max) => Self::new(
                format!("shared groups of users: a group may have {max} members"),
                format!("shared group memberships: the maximum is {max} members per group"),
            ),
            Remark::DuplicateMessage => Self::new(
                "archived messages that the source has twice are taken once",
                "duplicate archived messages are imported only once",
            ),
            Remark::UnknownGroupMember => Self::new(
                "members of shared groups who are no users of the source",
                "shared group members that are not users in the source",
            ),
            Remark::PrivacyRule => Self::new(
                "rules of privacy lists (XEP-0016) that do more or less than to block an address",
                "privacy list rules (XEP-0016) other than simple blocking of an address",
            ),
            Remark::NoPassword => Self::new(
                "users have no password: they need the directory, or `xmpp user password`",
                "users have no password: configure directory login, or run `xmpp user password`",
            ),
            Remark::UnreferencedFile => Self::new(
                "entries of the folder that are read only if a document includes them",
                "files in the directory that are ignored unless an XML document includes them",
            ),
            Remark::OrphanedRow => Self::new(
                "rows of nodes and lists that no longer exist",
                "rows that belong to deleted PEP nodes or privacy lists",
            ),
            Remark::InternalTable(table) => Self::new(
                format!("rows of the table `{table}`, which only ejabberd needs"),
                format!("rows of ejabberd's internal table `{table}`"),
            ),
            Remark::LastActivity => {
                Self::new("times of the last activity", "last activity timestamps")
            }
            Remark::PushRegistration => Self::new(
                "registrations for push notifications, which clients repeat",
                "push registrations",
            ),
            Remark::RegisteredNickname => Self::new(
                "nicks that are registered with a room service",
                "nicknames registered with a room service",
            ),
            Remark::UnsupportedTable(table) => Self::new(
                format!("rows of ejabberd's table `{table}`, which has no counterpart here"),
                format!("rows of the unsupported ejabberd table `{table}`"),
            ),
            Remark::GroupVisibility => Self::new(
                "that a shared group sees other groups: here its members see only each other",
                "visibility between shared groups (members see only their own group)",
            ),
            Remark::HiddenGroup => Self::new(
                "shared groups that are not displayed to their own members, or hold who is online",
                "shared groups that are hidden from their own members, or that list online users",
            ),
            Remark::MalformedMessage => Self::new(
                "stored messages whose XML is damaged",
                "stored messages with malformed XML",
            ),
            Remark::ScramSha512 => Self::new(
                "keys for SCRAM-SHA-512, which is not offered here",
                "SCRAM-SHA-512 credentials (not supported)",
            ),
            Remark::MalformedPasswordHash => Self::new(
                "keys of passwords that are damaged",
                "malformed password hashes",
            ),
            Remark::UnknownElement(tag) => Self::new(
                format!("elements <{tag}/>, which are not known here"),
                format!("unknown <{tag}/> elements"),
            ),
            Remark::UnapprovedSubscription => Self::new(
                "subscriptions to PEP that were not approved",
                "unapproved PEP subscriptions",
            ),
            Remark::EmptyPepItem => Self::new(
                "items of PEP without a payload",
                "PEP items without a payload",
            ),
            Remark::SubscriptionRequestText => Self::new(
                "texts of subscription requests",
                "subscription request messages",
            ),
            Remark::PubsubService => Self::new(
                "nodes of a pubsub service, which is not offered here",
                "pubsub nodes, because the service is off or its name is not pubsub.DOMAIN",
            ),
            Remark::TemporaryRoom => Self::new(
                "what belongs to rooms that are not persistent, or were destroyed",
                "data of temporary or destroyed rooms",
            ),
            Remark::RoomSetting(name) => Self::new(
                format!("the setting `{name}` of rooms, which has no counterpart here"),
                format!("the unsupported room setting `{name}`"),
            ),
            Remark::PublishPermission => Self::new(
                "rights to publish in the PEP of another user",
                "permissions to publish to another user's PEP nodes",
            ),
            Remark::DomainNotSelected(domain) => Self::new(
                format!("the domain {domain} was not chosen"),
                format!("the domain {domain} was not selected with --domain"),
            ),
            Remark::Upload => Self::new(
                "uploaded files, and the lists of them",
                "uploaded files and their metadata",
            ),
            Remark::FileOutsideHosts => Self::new(
                "files beside the folders of Prosody's hosts are not read",
                "files outside Prosody's host directories are ignored",
            ),
            Remark::ProsodySql => Self::new(
                "Prosody's SQL storage: turn it into files with prosody-migrator",
                "Prosody's SQL storage: convert it to files with prosody-migrator",
            ),
            Remark::InternalStore(store) => Self::new(
                format!("files of the store `{store}`, which only Prosody needs"),
                format!("files of Prosody's internal store `{store}`"),
            ),
            Remark::UnsupportedStore(store) => Self::new(
                format!("files of Prosody's store `{store}`, which has no counterpart here"),
                format!("files of the unsupported Prosody store `{store}`"),
            ),
            Remark::ProsodyIndex => Self::new(
                "indexes and temporary files, which only Prosody needs",
                "Prosody's indexes and temporary files",
            ),
            Remark::NotAMessage => Self::new(
                "stored stanzas that are no messages, such as presence in the archive of a room",
                "stored stanzas other than messages, such as presence in a room archive",
            ),
            Remark::PublicGroup => Self::new(
                "that everybody sees a public shared group: here only its members do",
                "public visibility of shared groups (only members see a group)",
            ),
            Remark::MemberAttribute(name) => Self::new(
                format!("`{name}` of the members of rooms"),
                format!("the room member attribute `{name}`"),
            ),
            Remark::UnknownAttribute(element, name) => {
                Self::from(format!("the unknown attribute `{name}` of <{element}/>").as_str())
            }
            Remark::UnknownUserAttribute(name) => {
                Self::from(format!("the unknown attribute `{name}` of users").as_str())
            }
        }
    }
}

impl RecordKind {
    /// The kind and the number of the entries in a record.
    #[must_use]
    pub fn of(data: &RecordData) -> (Self, u64) {
        let (kind, count) = match data {
            RecordData::User(_) => (Self::Users, 1),
            RecordData::Room(_) => (Self::Rooms, 1),
            RecordData::Contacts(it) => (Self::Contacts, it.len()),
            RecordData::Blocked(it) => (Self::Blocked, it.len()),
            RecordData::Private(_) => (Self::PrivateXml, 1),
            RecordData::Vcard(_) => (Self::Vcards, 1),
            RecordData::Node(it) if it.roles.is_some() => (Self::PubsubNodes, 1),
            RecordData::Node(it) if it.items.iter().any(|it| it.publisher.is_some()) => {
                (Self::PubsubItems, it.items.len())
            }
            RecordData::Node(it) => (Self::PepItems, it.items.len()),
            RecordData::Waiting(it) => (Self::OfflineMessages, it.len()),
            RecordData::ArchivePreferences(_) => (Self::ArchivePreferences, 1),
            RecordData::Archive(it) => (Self::ArchivedMessages, it.len()),
        };
        (kind, count as u64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Notes;

    #[test]
    fn merged_notes_keep_the_text_and_serialize_only_the_key() {
        let mut notes = Notes::default();
        notes.add(Label::from(RecordKind::PepItems).with_reason("why"), "ann");
        let mut merged = Notes::default();
        merged.extend(&notes);

        assert_eq!(merged.0["items of PEP: why"].text, "PEP items: why");
        assert_eq!(
            serde_json::to_string(&merged).expect("notes are JSON"),
            r#"{"items of PEP: why":{"count":1,"examples":["ann"]}}"#
        );
    }
}
