//! The settings of a room, and the form by which owners change them (XEP-0045, 10.2; XEP-0004).

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{MAX_OCCUPANTS, Role};
use crate::data_form::{DataForm, Field};
use crate::error::StanzaCondition;
use crate::ns;
use crate::router::{ChecksumHasher, ChecksumInput, Level};
use crate::tag::Child;

/// The longest name, description or password of a room, in bytes.
pub(super) const MAX_TEXT_BYTES: usize = 1023;
/// The name of the archive switch after `muc#roomconfig_`.
pub(super) const ARCHIVING: &str = "enablearchiving";
/// The numbers of occupants that the form offers.
const SIZES: [u32; 9] = [2, 10, 20, 30, 50, 100, 200, 500, MAX_OCCUPANTS];

/// The settings of a room.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomSettings {
    /// A name for people; empty if it has none.
    pub name: String,
    /// What the room is for.
    pub description: String,
    /// What everybody must know who enters; empty if the room is open.
    pub password: String,
    /// The most occupants. Admins and owners may enter beyond that.
    pub max_occupants: u32,
    /// Whether the room stays when the last occupant leaves.
    pub persistent: bool,
    /// Whether only members may enter.
    pub members_only: bool,
    /// Whether only members may speak, and others whom a moderator lets speak.
    pub moderated: bool,
    /// Whether the room is in the list of rooms.
    pub public: bool,
    /// Whether all occupants see the real addresses of the others. If not, only moderators do.
    pub shows_addresses: bool,
    /// Whether everybody who may speak may change the subject.
    pub open_subject: bool,
    /// Whether every occupant of a members-only room may invite others.
    pub open_invitations: bool,
    /// Whether occupants are told that somebody logs the room.  It has no effect on the archive.
    pub logged: bool,
    /// The lowest role that may send private messages through the room; `None` if nobody may.
    pub private_messages: Option<Role>,
    /// The roles whose presences other occupants do not get, in order. In a room of many visitors,
    /// these cause most of the traffic.
    pub silent_roles: Vec<Role>,
}

impl Default for RoomSettings {
    fn default() -> Self {
        Self {
            name: String::new(),
            description: String::new(),
            password: String::new(),
            max_occupants: MAX_OCCUPANTS,
            persistent: false,
            members_only: false,
            moderated: false,
            public: true,
            shows_addresses: false,
            open_subject: false,
            open_invitations: false,
            logged: false,
            private_messages: Some(Role::Visitor),
            silent_roles: Vec::new(),
        }
    }
}

impl ChecksumInput for RoomSettings {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        let Self {
            name,
            description,
            password,
            max_occupants,
            persistent,
            members_only,
            moderated,
            public,
            shows_addresses,
            open_subject,
            open_invitations,
            logged,
            private_messages,
            silent_roles,
        } = self;
        for text in [name, description, password] {
            text.feed(hasher);
        }
        max_occupants.feed(hasher);
        for flag in [
            persistent,
            members_only,
            moderated,
            public,
            shows_addresses,
            open_subject,
            open_invitations,
            logged,
        ] {
            hasher.number(u64::from(*flag));
        }
        hasher.number(private_messages.unwrap_or_default() as u64);
        hasher.number(silent_roles.len() as u64);
        for role in silent_roles {
            hasher.number(*role as u64);
        }
    }
}

/// A field that is either on or off: its name after `muc#roomconfig_`, its label, and the setting.
type Switch = (
    &'static str,
    &'static str,
    fn(&mut RoomSettings) -> &mut bool,
);

/// Who may send private messages: the value in forms, the label, and the lowest role.
const WRITERS: [(&str, &str, Option<Role>); 4] = [
    ("anyone", "Anyone", Some(Role::Visitor)),
    ("participants", "Anyone with Voice", Some(Role::Participant)),
    ("moderators", "Moderators Only", Some(Role::Moderator)),
    ("none", "Nobody", None),
];

/// The roles whose presences can be kept from others: the value in forms, and the label.
const ROLES: [(Role, &str); 3] = [
    (Role::Moderator, "Moderator"),
    (Role::Participant, "Participant"),
    (Role::Visitor, "Visitor"),
];

const SWITCHES: [Switch; 7] = [
    ("persistentroom", "Make Room Persistent?", |it| {
        &mut it.persistent
    }),
    ("publicroom", "Make Room Publicly Searchable?", |it| {
        &mut it.public
    }),
    ("membersonly", "Make Room Members-Only?", |it| {
        &mut it.members_only
    }),
    ("moderatedroom", "Make Room Moderated?", |it| {
        &mut it.moderated
    }),
    (
        "changesubject",
        "Allow Occupants to Change Subject?",
        |it| &mut it.open_subject,
    ),
    ("allowinvites", "Allow Occupants to Invite Others?", |it| {
        &mut it.open_invitations
    }),
    ("enablelogging", "Enable Public Logging?", |it| {
        &mut it.logged
    }),
];

impl RoomSettings {
    /// The bytes that the settings count for.
    pub(super) fn cost(&self) -> u64 {
        (self.name.len() + self.description.len() + self.password.len()) as u64
    }

    /// The form for owners.
    pub(super) fn form(&self, level: Level) -> DataForm {
        let var = |name: &str| format!("muc#roomconfig_{name}");
        let field = |name, kind, label| Field::new(var(name), kind, label);
        let mut current = self.clone();
        let switches = SWITCHES
            .map(|(name, label, setting)| Field::boolean(var(name), label, *setting(&mut current)));
        // Any number is taken, but XEP-0045 registers the field as a list.
        let sizes: BTreeSet<u32> = SIZES.into_iter().chain([self.max_occupants]).collect();
        let max_field = field("maxusers", "list-single", "Maximum Number of Occupants");
        let max_field =
            super::legacy::list_field(level, max_field.options(sizes.iter().zip(&sizes)));
        let shown = ROLES.iter().filter(|(role, _)| self.shows(*role));
        DataForm::form(ns::MUC_CONFIG, "Configuration of the room")
            .with([
                field("roomname", "text-single", "Natural-Language Room Name").value(&self.name),
                field("roomdesc", "text-single", "Short Description of Room")
                    .value(&self.description),
            ])
            .with(switches)
            .with([
                Field::boolean(
                    var("passwordprotectedroom"),
                    "Password Required to Enter?",
                    !self.password.is_empty(),
                ),
                field("roomsecret", "text-private", "Password").value(&self.password),
                max_field.value(self.max_occupants),
                field("whois", "list-single", "Who May Discover Real JIDs?")
                    .value(self.whois())
                    .options([("moderators", "Moderators Only"), ("anyone", "Anyone")]),
                field(
                    "allowpm",
                    "list-single",
                    "Roles that May Send Private Messages",
                )
                .value(self.writers())
                .options(WRITERS.map(|(value, label, _)| (value, label))),
                field(
                    "presencebroadcast",
                    "list-multi",
                    "Roles for which Presence is Broadcasted",
                )
                .values(shown.map(|(role, _)| role.as_str()))
                .options(ROLES.map(|(role, label)| (role.as_str(), label))),
            ])
    }

    /// Whether other occupants see the presence of an occupant with this role.
    pub(super) fn shows(&self, role: Role) -> bool {
        !self.silent_roles.contains(&role)
    }

    /// Who may send private messages, as forms say it.
    pub(super) fn writers(&self) -> &'static str {
        let found = WRITERS
            .iter()
            .find(|(.., role)| *role == self.private_messages);
        found.map_or("none", |(value, ..)| value)
    }

    const fn whois(&self) -> &'static str {
        match self.shows_addresses {
            true => "anyone",
            false => "moderators",
        }
    }

    /// The settings after an owner submitted a form. What the form leaves out stays, and so do the
    /// `fixed` fields.
    ///
    /// # Errors
    /// `not-acceptable` for a value that is not possible.
    pub(super) fn changed(
        &self,
        form: &Child<'_>,
        fixed: &[String],
    ) -> Result<Self, StanzaCondition> {
        let mut new = self.clone();
        let mut protected = None;
        for (name, value) in DataForm::read(form).values() {
            let Some(name) = name
                .strip_prefix("muc#roomconfig_")
                .filter(|name| !fixed.iter().any(|it| it == name))
            else {
                continue;
            };
            match name {
                "roomname" => new.name = short(value)?,
                "roomdesc" => new.description = short(value)?,
                "roomsecret" => new.password = short(value)?,
                "maxusers" => new.max_occupants = parse_max_occupants(value)?,
                "whois" => {
                    new.shows_addresses = match value {
                        "anyone" => true,
                        "moderators" => false,
                        _ => return Err(StanzaCondition::NotAcceptable),
                    }
                }
                "passwordprotectedroom" => protected = Some(switch(value)?),
                "allowpm" => {
                    let known = WRITERS.iter().find(|(known, ..)| *known == value);
                    let (.., role) = known.ok_or(StanzaCondition::NotAcceptable)?;
                    new.private_messages = *role;
                }
                "presencebroadcast" => new.silent_roles = silent_roles(form)?,
                // Unknown fields are those of other servers: see `privacy`.
                _ => {
                    if let Some((_, _, setting)) =
                        SWITCHES.iter().find(|(known, ..)| *known == name)
                    {
                        *setting(&mut new) = switch(value)?;
                    }
                }
            }
        }
        match protected {
            Some(false) => new.password.clear(),
            Some(true) if new.password.is_empty() => return Err(StanzaCondition::NotAcceptable),
            Some(true) | None => {}
        }
        Ok(new)
    }

    /// The codes by which occupants learn what changed (XEP-0045, 10.2.1).
    pub(super) fn codes_of_change(&self, new: &Self) -> Vec<u16> {
        let mut codes = Vec::new();
        if self.logged != new.logged {
            codes.push(if new.logged { 170 } else { 171 });
        }
        if self.shows_addresses != new.shows_addresses {
            codes.push(if new.shows_addresses { 172 } else { 173 });
        }
        let rest = Self {
            logged: new.logged,
            shows_addresses: new.shows_addresses,
            ..self.clone()
        };
        if rest != *new {
            codes.push(104);
        }
        codes
    }
}

/// The field of the archive switch.
pub(super) fn archive_field(is_archived: bool) -> Field {
    Field::boolean(
        format!("muc#roomconfig_{ARCHIVING}"),
        "Store Messages on the Server?",
        is_archived,
    )
}

/// Whether a form turns the archive on or off. `mam` is ejabberd's name for the field.
pub(super) fn archive_switch(form: &Child<'_>) -> Result<Option<bool>, StanzaCondition> {
    let mut wanted = None;
    for (var, value) in DataForm::read(form).values() {
        let name = var.strip_prefix("muc#roomconfig_").unwrap_or(var);
        // Some libraries send the fields that they have not filled in, without a value.
        if matches!(name, ARCHIVING | "mam") && !value.is_empty() {
            wanted = Some(switch(value)? && wanted != Some(false));
        }
    }
    Ok(wanted)
}

/// Whether a form asks for a temporary room. Apps that send the whole form back repeat the default
/// of that field, which is no request.
pub(super) fn asks_for_temporary(form: &Child<'_>) -> bool {
    let value = |name: &str| values_of(form, &format!("muc#roomconfig_{name}")).next();
    let is_whole = SWITCHES.iter().all(|(name, ..)| value(name).is_some());
    !is_whole && value("persistentroom").is_some_and(|it| switch(&it) == Ok(false))
}

/// All values of a field.
pub(super) fn values_of(form: &Child<'_>, var: &str) -> impl Iterator<Item = String> {
    form.children()
        .filter(move |field| field.value("var").as_deref() == Some(var))
        .flat_map(|field| field.children())
        .filter(|value| value.name == "value")
        .map(|value| value.text())
}

fn short(value: &str) -> Result<String, StanzaCondition> {
    match value.len() {
        ..=MAX_TEXT_BYTES => Ok(value.to_owned()),
        _ => Err(StanzaCondition::NotAcceptable),
    }
}

fn switch(value: &str) -> Result<bool, StanzaCondition> {
    match value {
        "1" | "true" => Ok(true),
        "0" | "false" | "" => Ok(false),
        _ => Err(StanzaCondition::NotAcceptable),
    }
}

/// The most occupants that an owner asks for; as many as possible if the owner sets no limit.
fn parse_max_occupants(value: &str) -> Result<u32, StanzaCondition> {
    match value.trim() {
        "" | "0" | "none" => Ok(MAX_OCCUPANTS),
        number => match number.parse::<u32>() {
            Ok(number) => Ok(number.min(MAX_OCCUPANTS)),
            Err(_) => Err(StanzaCondition::NotAcceptable),
        },
    }
}

/// The roles that a form leaves out of those whose presences everybody gets.
fn silent_roles(form: &Child<'_>) -> Result<Vec<Role>, StanzaCondition> {
    let shown: Option<Vec<Role>> = values_of(form, "muc#roomconfig_presencebroadcast")
        .map(|it| Role::from_name(&it))
        .collect();
    let shown = shown.ok_or(StanzaCondition::NotAcceptable)?;
    let silent = ROLES.iter().map(|(role, _)| *role);
    Ok(silent.filter(|role| !shown.contains(role)).collect())
}
