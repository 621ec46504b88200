//! The settings of a room: as a list, as fields, and as the change that the fields ask for.

use maud::{Html, html};
use xmpp_admin_pages::page::rows;
use xmpp_core::modules::muc::Switch;
use xmpp_node_api::admin::{AdminError, RoleName, RoomDetails, RoomSettings, Secret};

use crate::admin_pages::admin::form::{Form, Kind, invalid};
use crate::admin_pages::admin::parts::text;

/// The name of a field, its label, and its setting.
type Checkbox = (
    &'static str,
    &'static str,
    fn(&mut RoomSettings) -> &mut Option<bool>,
);

const CHECKBOXES: [Checkbox; 9] = [
    ("settings.persistent", "Persistent", |it| &mut it.persistent),
    ("settings.public", "Publicly searchable", |it| {
        &mut it.public
    }),
    ("settings.members_only", "Members-only", |it| {
        &mut it.members_only
    }),
    ("settings.moderated", "Moderated", |it| &mut it.moderated),
    (
        "settings.non_anonymous",
        "Non-anonymous (real addresses are visible)",
        |it| &mut it.non_anonymous,
    ),
    (
        "settings.change_subject",
        "Allow occupants to change the subject",
        |it| &mut it.change_subject,
    ),
    (
        "settings.allow_invites",
        "Allow occupants to invite others",
        |it| &mut it.allow_invites,
    ),
    ("settings.logged", "Public logging", |it| &mut it.logged),
    ("settings.archived", "Store messages", |it| &mut it.archived),
];

const BOOKMARK: &str = "Bookmark for all members";

/// The roles that occupants have, from the highest down.
const ROLES: [(RoleName, &str); 3] = [
    (RoleName::Moderator, "moderators"),
    (RoleName::Participant, "participants"),
    (RoleName::Visitor, "visitors"),
];

/// The lowest roles that may send private messages.
const SENDERS: [(RoleName, (&str, &str)); 4] = [
    (RoleName::Visitor, ("visitor", "Anyone")),
    (
        RoleName::Participant,
        ("participant", "Participants and moderators"),
    ),
    (RoleName::Moderator, ("moderator", "Moderators")),
    (RoleName::None, ("none", "Nobody")),
];

fn senders(settings: &RoomSettings) -> (&'static str, &'static str) {
    let found = SENDERS
        .iter()
        .find(|(role, _)| Some(*role) == settings.private_messages);
    found.map(|(_, option)| *option).unwrap_or_default()
}

fn is_seen(settings: &RoomSettings, role: RoleName) -> bool {
    settings
        .broadcast_presence
        .iter()
        .flatten()
        .any(|it| *it == role)
}

/// The name of each checkbox, its label, and whether it is checked.
fn checkboxes(settings: &RoomSettings) -> impl Iterator<Item = (String, &'static str, bool)> {
    let mut copy = settings.clone();
    let common =
        CHECKBOXES.map(|(name, label, setting)| (name.to_owned(), label, *setting(&mut copy)));
    let switches = Switch::ALL.map(|it| {
        (
            field_of(it),
            it.info().label,
            settings.switch(it.info().name),
        )
    });
    let all = common.into_iter().chain(switches);
    all.map(|(name, label, value)| (name, label, value == Some(true)))
}

fn field_of(switch: Switch) -> String {
    format!("settings.{}", switch.info().name)
}

pub(super) fn shown(details: &RoomDetails) -> Html {
    let settings = &details.settings;
    let some = |value: Option<&str>| html! { @match value.filter(|it| !it.is_empty()) { Some(value) => (text(value)), None => "None" } };
    let yes = |is: bool| html! { @if is { "Yes" } @else { "No" } };
    let seen: Vec<&str> = ROLES
        .iter()
        .filter(|(role, _)| is_seen(settings, *role))
        .map(|(_, name)| *name)
        .collect();
    let others = [
        ("Title", some(settings.title.as_deref())),
        ("Description", some(settings.description.as_deref())),
        (
            "Maximum occupants",
            html! { (settings.max_occupants.unwrap_or_default()) },
        ),
        (
            "Roles that may send private messages",
            html! { (senders(settings).1) },
        ),
        (
            "Roles for which presence is broadcast",
            some(Some(&seen.join(", "))),
        ),
        ("Password-protected", yes(details.room.password)),
        (BOOKMARK, yes(details.bookmark == Some(true))),
    ];
    let switches = checkboxes(settings).map(|(_, label, is_on)| (label, yes(is_on)));
    rows(others.into_iter().chain(switches))
}

pub(super) fn fields(form: &Form, details: &RoomDetails) -> Html {
    let settings = &details.settings;
    let max = settings.max_occupants.unwrap_or_default().to_string();
    let password = if details.room.password {
        "Leave empty to keep the current password."
    } else {
        "Leave empty for a room without a password."
    };
    html! {
        (form.setting(Kind::Text, "settings.title", "Title", settings.title.as_deref().unwrap_or_default(), ""))
        (form.setting(Kind::Lines, "settings.description", "Description", settings.description.as_deref().unwrap_or_default(), ""))
        (form.setting(Kind::Number, "settings.max_occupants", "Maximum occupants", &max, "1 to 1000."))
        (form.setting(Kind::Choice(&SENDERS.map(|it| it.1)), "settings.private_messages", "Roles that may send private messages", senders(settings).0, ""))
        (form.field(Kind::Secret, "settings.password", "New password", password))
        @if details.room.password { (form.checkbox("no_password", "Remove the password", false)) }
        fieldset {
            legend { "Options" }
            @for (name, label, is_on) in checkboxes(settings) { (form.checkbox(&name, label, is_on)) }
            (form.checkbox("bookmark", BOOKMARK, details.bookmark == Some(true)))
        }
        fieldset {
            legend { "Roles for which presence is broadcast" }
            @for (role, name) in ROLES { (form.checkbox(name, name, is_seen(settings, role))) }
        }
    }
}

/// The settings that the visitor has changed. What an owner has changed in others meanwhile stays.
pub(super) fn change(form: &Form, present: &RoomSettings) -> Result<RoomSettings, AdminError> {
    let max_occupants = form.edited("settings.max_occupants").map(|it| {
        it.parse()
            .map_err(|_| invalid("settings.max_occupants", "must be 1 to 1000"))
    });
    let senders = form.edited("settings.private_messages").map(|chosen| {
        let found = SENDERS.iter().find(|(_, (value, _))| *value == chosen);
        let unlisted = || {
            invalid(
                "settings.private_messages",
                "must be one of the listed values",
            )
        };
        found.map(|(role, _)| *role).ok_or_else(unlisted)
    });
    let has_new_roles = ROLES.iter().any(|(_, name)| form.switched(name).is_some());
    let seen = ROLES
        .iter()
        .filter(|(role, name)| {
            form.switched(name)
                .unwrap_or_else(|| is_seen(present, *role))
        })
        .map(|(role, _)| *role);
    let password = match (
        form.get("settings.password"),
        form.is_checked("no_password"),
    ) {
        ("", false) => None,
        (password, false) | (password @ "", true) => Some(Secret::new(password.to_owned())),
        (_, true) => {
            return Err(invalid(
                "settings.password",
                "must be empty if you remove the password",
            ));
        }
    };

    let mut change = RoomSettings {
        title: form.edited("settings.title"),
        description: form.edited("settings.description"),
        password,
        max_occupants: max_occupants.transpose()?,
        private_messages: senders.transpose()?,
        broadcast_presence: has_new_roles.then(|| seen.collect()),
        ..RoomSettings::default()
    };
    for (name, _, setting) in CHECKBOXES {
        *setting(&mut change) = form.switched(name);
    }
    for switch in Switch::ALL {
        change.set_switch(switch.info().name, form.switched(&field_of(switch)));
    }
    Ok(change)
}
