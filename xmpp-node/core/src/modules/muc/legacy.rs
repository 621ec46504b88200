//! What rooms do differently at earlier levels, where that takes code of its own.

use crate::data_form::{DataForm, Field};
use crate::router::Level;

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
