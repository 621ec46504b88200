//! Why a node skips imported data: values of [`LeftOut::reason`](crate::admin::transfer::LeftOut).
//!
//! A phrase may be followed by a colon and its cause. The router's own phrases are in
//! `xmpp_rules::wire_text`.

#![expect(missing_docs, reason = "each phrase describes itself")]

/// A phrase that contains one value.
#[derive(Clone, Copy, Debug)]
pub struct Template {
    before: &'static str,
    after: &'static str,
}

impl Template {
    /// The phrase with this value.
    #[must_use]
    pub fn fill(self, value: impl std::fmt::Display) -> String {
        format!("{}{value}{}", self.before, self.after)
    }

    /// The value, if `text` is this phrase.
    #[must_use]
    pub fn value_in(self, text: &str) -> Option<&str> {
        let value = text.strip_prefix(self.before)?.strip_suffix(self.after)?;
        // A preceding phrase must not be mistaken for a value at the beginning.
        (!self.before.is_empty() || !value.contains(": ")).then_some(value)
    }
}

/// Whether the node has imported the rest of the record.
#[must_use]
pub fn is_partial(reason: &str) -> bool {
    reason.starts_with(ONLY) || reason.starts_with(NOT_ALL)
}

/// Begins a reason for skipping one part of a record.
pub const ONLY: &str = "only ";
/// Begins a reason for skipping some entries of a record.
const NOT_ALL: &str = "not all ";

pub const DOMAIN_NOT_SERVED: Template = Template {
    before: "the cluster does not serve ",
    after: ": `xmpp domain add` adds a domain of users, and `xmpp room service add` one of rooms",
};
pub const SERVICE_DISABLED: Template = Template {
    before: "",
    after: " switched off here: `xmpp chat enable`, and import again",
};
pub const ADDRESS_SKIPPED: Template = Template {
    before: "only ",
    after: " is left out, whose address is not valid (RFC 7622)",
};
pub const INVALID_OWNER: &str = "its owner is not the bare address of a user or a room";
pub const NOT_A_ROOM_SERVICE: Template = Template {
    before: "",
    after: " has users here, and no rooms",
};
pub const NOT_A_USER_DOMAIN: Template = Template {
    before: "",
    after: " has rooms here, and no users",
};
pub const PASSWORD_SKIPPED: &str = "only the password is left out, so give the user a new one";
pub const GROUPS_SKIPPED: &str = "only the shared groups are left out";
pub const SCRAM_NOT_BASE64: &str = "a salt or a key of SCRAM is not Base64";
pub const SETTING_SKIPPED: Template = Template {
    before: "only the setting ",
    after: " is left out, which this server lacks",
};
pub const FUTURE_TIMESTAMP: &str = "its time is in the future: check the clocks, and import again";
pub const PAST_RETENTION: &str =
    "it is older than the days for which the archive keeps messages (`xmpp chat status`)";
pub const NOT_FROM_OCCUPANT: &str = "it is not from an occupant of its room";
pub const NICKNAME_SKIPPED: &str =
    "only a reserved nick is left out, which is not valid or belongs to no member";
pub const NOT_ONE_ELEMENT: &str = "its XML is not one whole element";
pub const RESTRICTED_XML: &str = "a stream may not have its XML";
pub const WRONG_STANZA_KIND: Template = Template {
    before: "it is no <",
    after: "/> of jabber:client",
};
pub const INVALID_STANZA_ADDRESS: &str = "its sender or recipient is no address";
pub const INVALID_CHARACTER: &str = "a name or a text has a character that XML may not have";
pub const ROOM_EXTRAS_SKIPPED: &str =
    "only the archive switch and the ban reasons were skipped: they require cluster level 7";
pub const GROUPS_FULL: &str = "only shared groups were skipped: a group has the maximum of 1000 members, or the \
     shared_roster storage budget is exhausted (see `xmpp cluster limits`)";
pub const ROSTER_FULL: &str = "not all contacts were imported: the roster has the maximum of 1000 contacts, or the \
     roster storage budget is exhausted (see `xmpp cluster limits`)";
pub const PEP_FULL: &str = "not all items were imported: the user's storage limit is reached, or the pep \
     storage budget is exhausted (see `xmpp cluster limits`)";
pub const QUEUE_FULL: &str = "not all offline messages were imported: the user's queue is full, or half of the \
     state_bytes limit is in use (see `xmpp cluster limits`)";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_template_finds_its_value_but_no_preceding_phrase() {
        let text = NOT_A_USER_DOMAIN.fill("a.test");
        assert_eq!(NOT_A_USER_DOMAIN.value_in(&text), Some("a.test"));
        assert_eq!(NOT_A_USER_DOMAIN.value_in(&format!("users: {text}")), None);
        assert_eq!(NOT_A_ROOM_SERVICE.value_in(&text), None);
    }

    #[test]
    fn reasons_for_a_part_of_a_record_are_partial() {
        for reason in [
            PASSWORD_SKIPPED,
            GROUPS_SKIPPED,
            NICKNAME_SKIPPED,
            ROOM_EXTRAS_SKIPPED,
            GROUPS_FULL,
            ROSTER_FULL,
            PEP_FULL,
            QUEUE_FULL,
            &ADDRESS_SKIPPED.fill("a member"),
            &SETTING_SKIPPED.fill("x"),
        ] {
            assert!(is_partial(reason), "{reason}");
        }
        assert!(!is_partial(INVALID_OWNER));
    }
}
