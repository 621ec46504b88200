//! What rooms do differently at earlier levels, where that takes code of its own.

use super::admin::{change_role, removed};
use super::departures::remove_occupants;
use super::guards::{admitted_as, domains_of, has_guards, is_banned, is_user_domain};
use super::{Affiliation, Role, find_room};
use crate::data_form::{DataForm, Field};
use crate::jid::{BareJid, Jid};
use crate::router::{Effects, Level};

/// Three fields were announced as text, although XEP-0045 registers them as lists.
pub(super) fn list_field(level: Level, field: Field) -> Field {
    if level < Level::ROOM_FORM_LISTS {
        field.into_text()
    } else {
        field
    }
}

/// The label from XEP-0045, or the one that was sent below level 6.
pub(super) fn label(level: Level, standard: &'static str, earlier: &'static str) -> &'static str {
    if level >= Level::ROOM_FORM_LABELS {
        standard
    } else {
        earlier
    }
}

/// Restores the labels that the configuration form has below level 6.
pub(super) fn with_labels(level: Level, form: DataForm) -> DataForm {
    if level >= Level::ROOM_FORM_LABELS {
        return form;
    }
    form.relabeled(|label| {
        Some(match label {
            "Natural-Language Room Name" => "Name",
            "Short Description of Room" => "Description",
            "Make Room Persistent?" => "Keep the room when it is empty",
            "Make Room Publicly Searchable?" => "Show the room in the list of rooms",
            "Make Room Members-Only?" => "Only members may enter",
            "Make Room Moderated?" => {
                "Only members may speak, and others whom a moderator lets speak"
            }
            "Allow Occupants to Change Subject?" => "All who may speak may change the subject",
            "Allow Occupants to Invite Others?" => "All occupants may invite others",
            "Enable Public Logging?" => "Tell occupants that somebody logs the room",
            "Password Required to Enter?" => "A password is needed to enter",
            "Maximum Number of Occupants" => "Most occupants",
            "Who May Discover Real JIDs?" => "Who sees the real addresses of occupants",
            "Roles that May Send Private Messages" => "Who may send private messages",
            "Roles for which Presence is Broadcasted" => "Whose presence all occupants see",
            "Anyone" => "All occupants",
            "Anyone with Voice" => "All who may speak",
            "Moderators Only" | "Moderator" => "Moderators",
            "Participant" => "Others who may speak",
            "Visitor" => "Visitors",
            _ => return None,
        })
    })
}

/// Gives the occupants of an address the role that goes with its new affiliation, or removes them.
/// From [`Level::OCCUPANT_REVIEW`] on, `rights` does that.
pub(super) fn follow_affiliation(
    cx: &mut Effects<'_>,
    name: BareJid<'_>,
    address: &str,
    (old, new): (Affiliation, Affiliation),
    why: (&str, &str),
) {
    let Some(room) = find_room(cx, name) else {
        return;
    };
    let moderated = room.settings.moderated;
    let members_only = room.settings.members_only;
    let shuts_out_domain = members_only && new == Affiliation::None && is_user_domain(cx, address);
    let is_admitted = |jid: &Jid| admitted_as(cx, name, jid) >= Affiliation::Member;
    let occupants = room.occupants.iter();
    let theirs = occupants.filter(|(_, one)| {
        let of_domain = has_guards(cx) && domains_of(cx, &one.address).any(|it| it == address);
        let must_leave = || {
            is_banned(cx, name, &one.address)
                || shuts_out_domain && old >= Affiliation::Member && !is_admitted(&one.address)
        };
        one.address.bare_str() == address || of_domain && must_leave()
    });
    let theirs: Vec<(String, Role, bool, bool)> = theirs
        .map(|(nick, one)| {
            let jid = &one.address;
            let by_domain = one.affiliation(cx, name) == Affiliation::None && is_admitted(jid);
            (nick.clone(), one.role, is_banned(cx, name, jid), by_domain)
        })
        .collect();
    for (nick, role, banned, by_domain) in theirs {
        let new = if by_domain { Affiliation::Member } else { new };
        let code = match new {
            Affiliation::Outcast => Some(301),
            Affiliation::None if banned => Some(301),
            Affiliation::None if members_only => Some(321),
            _ => None,
        };
        if let Some(code) = code {
            remove_occupants(cx, name, vec![removed(&nick, code, why)]);
            continue;
        }
        let first = new.first_role(moderated);
        let role = match old.max(new) >= Affiliation::Admin {
            true => first,
            false => role.max(first),
        };
        change_role(cx, name, &nick, role, why);
    }
}

/// Removes the strangers from a room that has become members-only, below the same level.
pub(super) fn remove_strangers(cx: &mut Effects<'_>, name: BareJid<'_>) {
    let occupants = find_room(cx, name)
        .into_iter()
        .flat_map(|it| it.occupants.iter());
    let strangers =
        occupants.filter(|(_, it)| admitted_as(cx, name, &it.address) < Affiliation::Member);
    let strangers = strangers
        .map(|(nick, _)| removed(nick, 322, ("", "")))
        .collect();
    remove_occupants(cx, name, strangers);
}
