//! Finds the fields of a submitted form that ask for more privacy than the room will give.
//!
//! Clients send the fields of other servers, and values for fields that the service has fixed. The
//! room ignores these, unless its owner would then rely on a protection that does not exist.

use std::collections::{BTreeMap, BTreeSet};

use super::history::MAX_HISTORY_MESSAGES;
use super::rights::Review;
use super::room::LOCKED_MS;
use super::settings::{archive_switch, values_of};
use super::{Affiliation, Role, Room, RoomSettings, change_room, extras, find_room};
use crate::data_form::DataForm;
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::router::Effects;
use crate::tag::Child;

/// A form that an owner has submitted, and its effect.
pub(super) struct Submission<'a> {
    pub(super) form: &'a Child<'a>,
    /// The bare JID of the owner.
    pub(super) sender: &'a str,
    pub(super) room: &'a Room,
    pub(super) new: &'a RoomSettings,
    pub(super) is_archived: bool,
}

impl Submission<'_> {
    /// The text of the error, if the form must be refused.
    pub(super) fn objection(&self) -> Result<Option<String>, StanzaCondition> {
        if let Some(name) = self.unmet_fixed_field()? {
            return Ok(Some(format!(
                "The room service does not let owners change muc#roomconfig_{name}. Submit the \
                 form again with its present value, or ask the administrator"
            )));
        }

        // Each name is checked once, because a check may read the whole form.
        let form = DataForm::read(self.form);
        let fields: BTreeMap<&str, &str> = form.values().collect();
        Ok(fields.into_iter().find_map(|(var, value)| {
            let advice = self.alternative_to(var, value.trim())?;
            Some(format!(
                "This server does not support {var}. Correct the form: {advice}"
            ))
        }))
    }

    fn unmet_fixed_field(&self) -> Result<Option<&'static str>, StanzaCondition> {
        let asked = self.room.settings.changed(self.form, &[])?;
        let new = self.new;
        let may_write =
            |settings: &RoomSettings, role| settings.private_messages.is_some_and(|it| role >= it);
        let roles = [Role::Visitor, Role::Participant, Role::Moderator];

        let fields = [
            ("membersonly", asked.members_only && !new.members_only),
            (
                "roomsecret",
                !asked.password.is_empty() && asked.password != new.password,
            ),
            ("publicroom", !asked.public && new.public),
            ("persistentroom", !asked.persistent && new.persistent),
            ("whois", !asked.shows_addresses && new.shows_addresses),
            (
                "allowinvites",
                !asked.open_invitations && new.open_invitations,
            ),
            ("enablelogging", !asked.logged && new.logged),
            (
                "enablearchiving",
                archive_switch(self.form)? == Some(false) && self.is_archived,
            ),
            (
                "allowpm",
                roles
                    .iter()
                    .any(|it| !may_write(&asked, *it) && may_write(new, *it)),
            ),
            (
                "presencebroadcast",
                asked.silent_roles.iter().any(|it| new.shows(*it)),
            ),
        ];
        Ok(fields
            .into_iter()
            .find(|(_, is_unmet)| *is_unmet)
            .map(|(name, _)| name))
    }

    /// What to do instead, if a field of XEP-0045, Prosody or ejabberd asks for an unmet
    /// protection.
    fn alternative_to(&self, var: &str, value: &str) -> Option<&'static str> {
        let new = self.new;
        let is_off = matches!(value, "0" | "false");
        let is_open = !new.members_only && new.password.is_empty();

        let (is_unmet, advice) = match var {
            // Not `muc#maxhistoryfetch`, which Monal sets to 0 because it reads the archive.
            "muc#roomconfig_historylength" => (
                self.is_archived
                    && value
                        .parse()
                        .is_ok_and(|it: usize| it < MAX_HISTORY_MESSAGES),
                "to keep no history, turn off muc#roomconfig_enablearchiving",
            ),
            "muc#roomconfig_getmemberlist" => (
                new.members_only
                    && new.shows_addresses
                    && values_of(self.form, var).all(|it| it != "participant"),
                "to hide the members, set muc#roomconfig_whois to moderators",
            ),
            "muc#roomconfig_roomadmins" => (
                self.omits(var, Affiliation::Admin),
                "edit the list of admins instead",
            ),
            "muc#roomconfig_roomowners" => (
                self.omits(var, Affiliation::Owner),
                "edit the list of owners instead",
            ),
            "{http://prosody.im/protocol/muc}roomconfig_allowmemberinvites" => (
                is_off && new.open_invitations,
                "turn off muc#roomconfig_allowinvites instead",
            ),
            "allow_private_messages" => (
                is_off && new.private_messages.is_some(),
                "set muc#roomconfig_allowpm instead",
            ),
            "allow_private_messages_from_visitors" => (
                matches!(value, "nobody" | "moderators")
                    && new.private_messages == Some(Role::Visitor),
                "set muc#roomconfig_allowpm instead",
            ),
            "allow_query_users" => (
                is_off,
                "omit the field, as occupants can always query each other",
            ),
            "public_list" => (
                is_off && is_open && new.public,
                "to hide the occupants, turn off muc#roomconfig_publicroom",
            ),
            "captcha_protected" => (
                matches!(value, "1" | "true") && is_open,
                "set a password, or make the room members-only",
            ),
            _ => return None,
        };
        is_unmet.then_some(advice)
    }

    /// Whether a list leaves out somebody else who has this affiliation.
    fn omits(&self, var: &str, affiliation: Affiliation) -> bool {
        let listed: BTreeSet<String> = values_of(self.form, var)
            .map(|it| it.to_ascii_lowercase())
            .collect();
        let mut all = self.room.affiliations.iter();
        all.any(|(jid, it)| *it == affiliation && jid != self.sender && !listed.contains(jid))
    }
}

/// Gives a new room the protections of a refused form. Otherwise the room would open with its
/// defaults, and a client that ignores the error would get less privacy by the refusal.
pub(super) fn protect_new_room(
    cx: &mut Effects<'_>,
    name: BareJid<'_>,
    asked: RoomSettings,
    is_archived: bool,
) {
    // A service may open its rooms at once.
    let is_new = |room: &Room| {
        room.locked || room.occupants.len() == 1 && cx.now() < room.created + LOCKED_MS
    };
    if !find_room(cx, name).is_some_and(is_new) {
        return;
    }

    if !is_archived {
        extras::set_archived(cx, name, false);
    }
    let review = Review::begin(cx, name, |_| true);
    change_room(cx, name, |Room { settings, .. }| {
        settings.members_only |= asked.members_only;
        settings.moderated |= asked.moderated;
        settings.public &= asked.public;
        settings.shows_addresses &= asked.shows_addresses;
        settings.open_invitations &= asked.open_invitations;
        if !asked.password.is_empty() {
            settings.password = asked.password;
        }
    });
    review.finish(cx, None, ("", ""));
}
