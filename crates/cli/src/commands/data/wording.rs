//! The text for people of the reasons for which a node skips imported data.
//!
//! Nodes send released phrases instead of codes, and these phrases are the JSON keys of the report.

use xmpp_doctor::{Fix, Platform};
use xmpp_migrate::Label;
use xmpp_node_api::wire_text::import::{self, Template};
use xmpp_rules::wire_text as core_text;

/// The label for a node's reason. An unknown reason is its own text.
pub(super) fn label(reason: &str) -> Label {
    let platform = Platform::current();
    Label::new(reason, platform.runnable(&text_on(&platform, reason)))
}

fn text_on(platform: &Platform, reason: &str) -> String {
    for (template, on_hosts, on_kubernetes) in ADVICE {
        if let Some(value) = template.value_in(reason) {
            let text = Fix::either(*on_hosts, *on_kubernetes).on(platform);
            return text.replace("{}", value);
        }
    }

    for (template, text) in TEMPLATES {
        if let Some(value) = template.value_in(reason) {
            return text.replace("{}", value);
        }
    }

    if let Some((_, text)) = PHRASES.iter().find(|(phrase, _)| *phrase == reason) {
        return (*text).to_owned();
    }

    match reason.split_once(": ") {
        Some((phrase, cause)) => format!(
            "{}: {}",
            text_on(platform, phrase),
            text_on(platform, cause)
        ),
        None => reason.to_owned(),
    }
}

/// The reasons that contain advice, each with its text for hosts and for Kubernetes.
const ADVICE: &[(Template, &str, &str)] = &[
    (
        import::DOMAIN_NOT_SERVED,
        "the cluster does not serve {}: add it with `xmpp domain add` (for users) or `xmpp room service add` (for rooms)",
        "the cluster does not serve {}: add it to spec.domains (for users) or spec.roomServices (for rooms)",
    ),
    (
        import::SERVICE_DISABLED,
        "{} disabled: run `xmpp chat enable`, and import again",
        "{} disabled: change spec.chat in XmppCluster <cluster>, and import again",
    ),
];

/// The other reasons that contain a value, which replaces `{}` in the text.
const TEMPLATES: &[(Template, &str)] = &[
    (
        import::ADDRESS_SKIPPED,
        "skipped only {} with an invalid address (RFC 7622)",
    ),
    (
        import::NOT_A_ROOM_SERVICE,
        "{} is a user domain in this cluster, not a room service",
    ),
    (
        import::NOT_A_USER_DOMAIN,
        "{} is a room service in this cluster, not a user domain",
    ),
    (
        import::SETTING_SKIPPED,
        "skipped only the unsupported setting {}",
    ),
    (
        import::WRONG_STANZA_KIND,
        "not a <{}/> element in the jabber:client namespace",
    ),
];

const PHRASES: &[(&str, &str)] = &[
    (
        import::INVALID_OWNER,
        "the owner is not the bare JID of a user or room",
    ),
    (
        import::PASSWORD_SKIPPED,
        "skipped only the password, so set a new one",
    ),
    (import::GROUPS_SKIPPED, "skipped only the shared groups"),
    (
        import::SCRAM_NOT_BASE64,
        "a SCRAM salt or key is not valid Base64",
    ),
    (
        core_text::SCRAM_KEY_LENGTH,
        "a SCRAM key has the wrong length for its hash function",
    ),
    (
        core_text::SCRAM_SALT_LENGTH,
        "the SCRAM salt must have 1 to 256 bytes",
    ),
    (
        core_text::SCRAM_ITERATIONS,
        "the SCRAM iteration count must be 1 to 1000000",
    ),
    (
        import::FUTURE_TIMESTAMP,
        "the timestamp is in the future: check the clocks, and import again",
    ),
    (
        import::PAST_RETENTION,
        "older than the archive's retention period (see `xmpp chat show`)",
    ),
    (
        import::NOT_FROM_OCCUPANT,
        "the sender is not an occupant of the room",
    ),
    (
        import::NICKNAME_SKIPPED,
        "skipped only a reserved nickname that is invalid or belongs to no member",
    ),
    (
        import::NOT_ONE_ELEMENT,
        "the XML is not a single complete element",
    ),
    (
        import::RESTRICTED_XML,
        "the XML is not allowed in an XMPP stream",
    ),
    (
        import::INVALID_STANZA_ADDRESS,
        "the sender or recipient is not a valid address",
    ),
    (
        import::INVALID_CHARACTER,
        "a name or text contains a character that is not allowed in XML",
    ),
    (
        core_text::INVALID_ARCHIVE_PREFERENCES,
        "archive preferences require a default and allow at most 1000 valid addresses",
    ),
    (
        core_text::BLOCKLIST_TOO_LARGE,
        "the blocklist exceeds the maximum of 1000 addresses or 128 KiB",
    ),
    (
        core_text::TOO_MANY_AFFILIATIONS,
        "the room exceeds the maximum of 1000 affiliations or 128 KiB: remove some, and export again",
    ),
    (
        core_text::SUBJECT_TOO_LARGE,
        "the room subject exceeds 16 KiB",
    ),
    (
        core_text::TOO_MANY_ITEMS,
        "the PEP node exceeds the maximum of 2000 items",
    ),
    (
        core_text::ITEM_TOO_LARGE,
        "the bookmark or avatar metadata exceeds 16 KiB",
    ),
    (
        core_text::ROSTER_TOO_LARGE,
        "the roster exceeds the maximum of 1000 contacts or 128 KiB",
    ),
    (
        core_text::TOO_MANY_GROUPS,
        "the user is in more than 16 shared groups",
    ),
    (
        core_text::INVALID_GROUP_NAME,
        "user and group names must have at most 1023 bytes and no control characters, and group names must not be empty",
    ),
];

#[cfg(test)]
mod tests {
    use xmpp_migrate::{Notes, RecordKind, Remark};

    use super::*;
    use crate::commands::data::report::section;

    #[test]
    fn kinds_reasons_and_values_are_translated() {
        for (kind, reason, text) in [
            (
                RecordKind::OfflineMessages,
                "a.test has rooms here, and no users",
                "offline messages: a.test is a room service in this cluster, not a user domain",
            ),
            (
                RecordKind::Users,
                "only the shared groups are left out: a user may be in 16 shared groups",
                "users: skipped only the shared groups: the user is in more than 16 shared groups",
            ),
            (
                RecordKind::PepItems,
                "a new reason",
                "PEP items: a new reason",
            ),
        ] {
            let line = Label::from(kind).with_reason(label(reason));
            assert_eq!(line.text, text);
            assert!(line.key.ends_with(reason), "{line:?}");
        }
    }

    #[test]
    fn advice_in_a_pod_names_the_manifest() {
        let pod = Platform::Kubernetes {
            cluster: "chat".to_owned(),
        };
        let key = "PEP is switched off here: `xmpp chat enable`, and import again";
        assert_eq!(
            text_on(&pod, key),
            "PEP is disabled: change spec.chat in XmppCluster chat, and import again"
        );
    }

    #[test]
    fn json_keeps_the_released_keys() {
        let mut notes = Notes::default();
        notes.add(Remark::LastActivity, "ann");
        assert_eq!(
            section("Skipped", &notes),
            "\nSkipped:\n         1  last activity timestamps (ann)\n"
        );
        let json = serde_json::to_value(&notes).expect("notes are JSON");
        assert_eq!(json["times of the last activity"]["count"], 1);
    }
}
