//! The text form of import and export reports.
//!
//! The kinds and reasons in a report are JSON keys, which released programs read, so they cannot be
//! reworded. The text output translates them here instead.

use xmpp_doctor::{Fix, Platform};

/// The text for a key, which is a kind, a reason, or `kind: reason`. Unknown keys are unchanged.
pub(super) fn shown(key: &str) -> String {
    shown_on(&Platform::current(), key)
}

fn shown_on(platform: &Platform, key: &str) -> String {
    let advice = ADVICE.iter().map(|(key, on_hosts, on_kubernetes)| {
        (*key, Fix::either(*on_hosts, *on_kubernetes).on(platform))
    });
    let plain = TEXTS.iter().map(|(key, text)| (*key, (*text).to_owned()));

    let translated = advice.chain(plain).find_map(|(pattern, text)| {
        let Some((before, after)) = pattern.split_once("{}") else {
            return (key == pattern).then_some(text);
        };
        // A kind must not be mistaken for the value at the beginning of a pattern.
        let value = key.strip_prefix(before)?.strip_suffix(after)?;
        (!before.is_empty() || !value.contains(": ")).then(|| text.replace("{}", value))
    });
    translated.unwrap_or_else(|| match key.split_once(": ") {
        Some((kind, reason)) => format!(
            "{}: {}",
            shown_on(platform, kind),
            shown_on(platform, reason)
        ),
        None => key.to_owned(),
    })
}

/// The keys that contain advice, each with its text for hosts and for Kubernetes.
const ADVICE: &[(&str, &str, &str)] = &[
    (
        "the cluster does not serve {}: `xmpp domain add` adds a domain of users, and `xmpp room service add` one of rooms",
        "the cluster does not serve {}: add it with `xmpp domain add` (for users) or `xmpp room service add` (for rooms)",
        "the cluster does not serve {}: add it to spec.domains (for users) or spec.roomServices (for rooms)",
    ),
    (
        "{} switched off here: `xmpp chat enable`, and import again",
        "{} disabled: run `xmpp chat enable`, and import again",
        "{} disabled: change spec.chat in XmppCluster <cluster>, and import again",
    ),
];

/// Each other key and its text. `{}` stands for a value that is copied.
const TEXTS: &[(&str, &str)] = &[
    (
        "contacts and requests",
        "contacts and subscription requests",
    ),
    ("elements of private storage", "private XML elements"),
    ("waiting messages", "offline messages"),
    ("preferences of archives", "archive preferences"),
    ("items of PEP", "PEP items"),
    ("things of further kinds", "other entries"),
    (
        "it has more than 2 MiB, or is beside one that has",
        "larger than 2 MiB, or in the same batch as an entry that is",
    ),
    (
        "users are in use here, so they keep their passwords and all they have, and get only what they lack",
        "users already exist; their passwords and data are kept, and only missing data is added",
    ),
    (
        "rooms were imported before, and keep the settings that they have here",
        "rooms were imported earlier; their current settings are kept",
    ),
    (
        "rooms: a cluster may have {}",
        "rooms: the maximum is {} per cluster",
    ),
    (
        "shared groups of users: a group may have {} members",
        "shared group memberships: the maximum is {} members per group",
    ),
    (
        "archived messages that the source has twice are taken once",
        "duplicate archived messages are imported only once",
    ),
    (
        "members of shared groups who are no users of the source",
        "shared group members that are not users in the source",
    ),
    (
        "rules of privacy lists (XEP-0016) that do more or less than to block an address",
        "privacy list rules (XEP-0016) other than simple blocking of an address",
    ),
    (
        "users have no password: they need the directory, or `xmpp user password`",
        "users have no password: configure directory login, or run `xmpp user password`",
    ),
    (
        "entries of the folder that are read only if a document includes them",
        "files in the directory that are ignored unless an XML document includes them",
    ),
    (
        "rows of nodes and lists that no longer exist",
        "rows that belong to deleted PEP nodes or privacy lists",
    ),
    (
        "rows of the table `{}`, which only ejabberd needs",
        "rows of ejabberd's internal table `{}`",
    ),
    ("times of the last activity", "last activity timestamps"),
    (
        "registrations for push notifications, which clients repeat",
        "push registrations",
    ),
    (
        "nicks that are registered with a room service",
        "nicknames registered with a room service",
    ),
    (
        "rows of ejabberd's table `{}`, which has no counterpart here",
        "rows of the unsupported ejabberd table `{}`",
    ),
    (
        "that a shared group sees other groups: here its members see only each other",
        "visibility between shared groups (members see only their own group)",
    ),
    (
        "shared groups that are not displayed to their own members, or hold who is online",
        "shared groups that are hidden from their own members, or that list online users",
    ),
    (
        "stored messages whose XML is damaged",
        "stored messages with malformed XML",
    ),
    (
        "keys for SCRAM-SHA-512, which is not offered here",
        "SCRAM-SHA-512 credentials (not supported)",
    ),
    (
        "keys of passwords that are damaged",
        "malformed password hashes",
    ),
    (
        "elements <{}/>, which are not known here",
        "unknown <{}/> elements",
    ),
    (
        "subscriptions to PEP that were not approved",
        "unapproved PEP subscriptions",
    ),
    (
        "items of PEP without a payload",
        "PEP items without a payload",
    ),
    (
        "texts of subscription requests",
        "subscription request messages",
    ),
    (
        "nodes of a pubsub service, which is not offered here",
        "pubsub service nodes (only PEP is supported)",
    ),
    (
        "what belongs to rooms that are not persistent, or were destroyed",
        "data of temporary or destroyed rooms",
    ),
    (
        "the setting `{}` of rooms, which has no counterpart here",
        "the unsupported room setting `{}`",
    ),
    (
        "rights to publish in the PEP of another user",
        "permissions to publish to another user's PEP nodes",
    ),
    (
        "the domain {} was not chosen",
        "the domain {} was not selected with --domain",
    ),
    (
        "uploaded files, and the lists of them",
        "uploaded files and their metadata",
    ),
    (
        "files beside the folders of Prosody's hosts are not read",
        "files outside Prosody's host directories are ignored",
    ),
    (
        "Prosody's SQL storage: turn it into files with prosody-migrator",
        "Prosody's SQL storage: convert it to files with prosody-migrator",
    ),
    (
        "files of the store `{}`, which only Prosody needs",
        "files of Prosody's internal store `{}`",
    ),
    (
        "files of Prosody's store `{}`, which has no counterpart here",
        "files of the unsupported Prosody store `{}`",
    ),
    (
        "indexes and temporary files, which only Prosody needs",
        "Prosody's indexes and temporary files",
    ),
    (
        "stored stanzas that are no messages, such as presence in the archive of a room",
        "stored stanzas other than messages, such as presence in a room archive",
    ),
    (
        "that everybody sees a public shared group: here only its members do",
        "public visibility of shared groups (only members see a group)",
    ),
    (
        "`{}` of the members of rooms",
        "the room member attribute `{}`",
    ),
    (
        "only {} is left out, whose address is not valid (RFC 7622)",
        "skipped only {} with an invalid address (RFC 7622)",
    ),
    (
        "its owner is not the bare address of a user or a room",
        "the owner is not the bare JID of a user or room",
    ),
    (
        "{} has users here, and no rooms",
        "{} is a user domain in this cluster, not a room service",
    ),
    (
        "{} has rooms here, and no users",
        "{} is a room service in this cluster, not a user domain",
    ),
    (
        "only the password is left out, so give the user a new one",
        "skipped only the password, so set a new one",
    ),
    (
        "only the shared groups are left out",
        "skipped only the shared groups",
    ),
    (
        "a salt or a key of SCRAM is not Base64",
        "a SCRAM salt or key is not valid Base64",
    ),
    (
        "a key of SCRAM has not the length of its hash",
        "a SCRAM key has the wrong length for its hash function",
    ),
    (
        "the salt of SCRAM must have 1 to 256 bytes",
        "the SCRAM salt must have 1 to 256 bytes",
    ),
    (
        "the iterations of SCRAM must be 1 to 1000000",
        "the SCRAM iteration count must be 1 to 1000000",
    ),
    (
        "only the setting {} is left out, which this server lacks",
        "skipped only the unsupported setting {}",
    ),
    (
        "its time is in the future: check the clocks, and import again",
        "the timestamp is in the future: check the clocks, and import again",
    ),
    (
        "it is older than the days for which the archive keeps messages (`xmpp chat status`)",
        "older than the archive's retention period (see `xmpp chat show`)",
    ),
    (
        "it is not from an occupant of its room",
        "the sender is not an occupant of the room",
    ),
    (
        "only a reserved nick is left out, which is not valid or belongs to no member",
        "skipped only a reserved nickname that is invalid or belongs to no member",
    ),
    (
        "its XML is not one whole element",
        "the XML is not a single complete element",
    ),
    (
        "a stream may not have its XML",
        "the XML is not allowed in an XMPP stream",
    ),
    (
        "it is no <{}/> of jabber:client",
        "not a <{}/> element in the jabber:client namespace",
    ),
    (
        "its sender or recipient is no address",
        "the sender or recipient is not a valid address",
    ),
    (
        "a name or a text has a character that XML may not have",
        "a name or text contains a character that is not allowed in XML",
    ),
    (
        "the preferences of an archive need a default, and may have 1000 valid addresses",
        "archive preferences require a default and allow at most 1000 valid addresses",
    ),
    (
        "a user may block 1000 addresses of 128 KiB together",
        "the blocklist exceeds the maximum of 1000 addresses or 128 KiB",
    ),
    (
        "a room may have 1000 affiliations of 128 KiB together: remove some, and export again",
        "the room exceeds the maximum of 1000 affiliations or 128 KiB: remove some, and export again",
    ),
    (
        "the subject of a room may have 16 KiB",
        "the room subject exceeds 16 KiB",
    ),
    (
        "a node may have 2000 items",
        "the PEP node exceeds the maximum of 2000 items",
    ),
    (
        "a bookmark, or the metadata of an avatar, may have 16 KiB",
        "the bookmark or avatar metadata exceeds 16 KiB",
    ),
    (
        "a roster may have 1000 contacts and 128 KiB",
        "the roster exceeds the maximum of 1000 contacts or 128 KiB",
    ),
    (
        "a user may be in 16 shared groups",
        "the user is in more than 16 shared groups",
    ),
    (
        "the name of a user or a group may have 1023 bytes and no control characters, and that of a group must not be empty",
        "user and group names must have at most 1023 bytes and no control characters, and group names must not be empty",
    ),
];

#[cfg(test)]
mod tests {
    use xmpp_migrate::Notes;

    use super::*;
    use crate::data::report::section;

    #[test]
    fn kinds_reasons_and_values_are_translated() {
        for (key, text) in [
            ("users", "users"),
            ("items of PEP", "PEP items"),
            (
                "the domain a.test was not chosen",
                "the domain a.test was not selected with --domain",
            ),
            (
                "waiting messages: a.test has rooms here, and no users",
                "offline messages: a.test is a room service in this cluster, not a user domain",
            ),
            (
                "users: only the shared groups are left out: a user may be in 16 shared groups",
                "users: skipped only the shared groups: the user is in more than 16 shared groups",
            ),
            ("items of PEP: a new reason", "PEP items: a new reason"),
        ] {
            assert_eq!(shown(key), text);
        }
    }

    #[test]
    fn advice_in_a_pod_names_the_manifest() {
        let pod = Platform::Kubernetes {
            cluster: "chat".to_owned(),
        };
        let key = "items of PEP: PEP is switched off here: `xmpp chat enable`, and import again";
        assert_eq!(
            shown_on(&pod, key),
            "PEP items: PEP is disabled: change spec.chat in XmppCluster chat, and import again"
        );
    }

    #[test]
    fn json_keeps_the_released_keys() {
        let mut notes = Notes::default();
        notes.add("times of the last activity", "ann");
        assert_eq!(
            section("Skipped", &notes),
            "\nSkipped:\n         1  last activity timestamps (ann)\n"
        );
        let json = serde_json::to_value(&notes).expect("notes are JSON");
        assert_eq!(json["times of the last activity"]["count"], 1);
    }
}
