//! Converts the settings and affiliations of rooms.

use xmpp_core::modules::muc::{self, Affiliation, Role, Switch, Switches};
use xmpp_core::router::Level;
use xmpp_node_api::admin::{AffiliationName, RoleName, RoomSettings};

/// The roles that an occupant can have, in the order of [`muc::RoomSettings::silent_roles`].
const ROLES: [(RoleName, Role); 3] = [
    (RoleName::Moderator, Role::Moderator),
    (RoleName::Participant, Role::Participant),
    (RoleName::Visitor, Role::Visitor),
];

/// The old settings with the fields that `new` has.
pub fn changed(old: muc::RoomSettings, new: &RoomSettings) -> muc::RoomSettings {
    let role = |wanted| {
        ROLES
            .iter()
            .find(|(name, _)| *name == wanted)
            .map(|(_, role)| *role)
    };
    let silent = |shown: &Vec<RoleName>| {
        let silent = ROLES.iter().filter(|(name, _)| !shown.contains(name));
        silent.map(|(_, role)| *role).collect()
    };
    muc::RoomSettings {
        name: new.title.clone().unwrap_or(old.name),
        description: new.description.clone().unwrap_or(old.description),
        password: new
            .password
            .as_ref()
            .map_or(old.password, |it| it.expose().to_owned()),
        max_occupants: new.max_occupants.unwrap_or(old.max_occupants),
        persistent: new.persistent.unwrap_or(old.persistent),
        members_only: new.members_only.unwrap_or(old.members_only),
        moderated: new.moderated.unwrap_or(old.moderated),
        public: new.public.unwrap_or(old.public),
        shows_addresses: new.non_anonymous.unwrap_or(old.shows_addresses),
        open_subject: new.change_subject.unwrap_or(old.open_subject),
        open_invitations: new.allow_invites.unwrap_or(old.open_invitations),
        logged: new.logged.unwrap_or(old.logged),
        private_messages: new.private_messages.map_or(old.private_messages, role),
        silent_roles: new
            .broadcast_presence
            .as_ref()
            .map_or(old.silent_roles, silent),
    }
}

/// All settings but the password, the archive switch and the [`switches`].
pub fn settings(of: &muc::RoomSettings) -> RoomSettings {
    let lowest = ROLES
        .iter()
        .find(|(_, role)| Some(*role) == of.private_messages);
    let shown = ROLES
        .iter()
        .filter(|(_, role)| !of.silent_roles.contains(role));
    RoomSettings {
        title: Some(of.name.clone()),
        description: Some(of.description.clone()),
        password: None,
        max_occupants: Some(of.max_occupants),
        persistent: Some(of.persistent),
        public: Some(of.public),
        members_only: Some(of.members_only),
        moderated: Some(of.moderated),
        non_anonymous: Some(of.shows_addresses),
        change_subject: Some(of.open_subject),
        allow_invites: Some(of.open_invitations),
        logged: Some(of.logged),
        private_messages: Some(lowest.map_or(RoleName::None, |(name, _)| *name)),
        broadcast_presence: Some(shown.map(|(name, _)| *name).collect()),
        ..RoomSettings::default()
    }
}

/// The switches that settings name. Below its level, a switch is off anyway, so that value is left
/// out.
pub fn switches(settings: &RoomSettings, level: Level) -> Switches {
    let named = |it: Switch| Some((it, settings.switch(it.info().name)?));
    let named = Switch::ALL.into_iter().filter_map(named);
    named
        .filter(|(switch, is_on)| *is_on || level >= switch.level())
        .collect()
}

/// Adds to settings all switches of a room that the cluster can store at its level.
pub fn show_switches(settings: &mut RoomSettings, room: &muc::Room, level: Level) {
    for switch in Switch::ALL.into_iter().filter(|it| level >= it.level()) {
        settings.set_switch(switch.info().name, Some(room.is_on(switch)));
    }
}

/// The affiliation of this name.
pub const fn affiliation(name: AffiliationName) -> Affiliation {
    match name {
        AffiliationName::Outcast => Affiliation::Outcast,
        AffiliationName::None => Affiliation::None,
        AffiliationName::Member => Affiliation::Member,
        AffiliationName::Admin => Affiliation::Admin,
        AffiliationName::Owner => Affiliation::Owner,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_admin_api_has_a_field_for_each_switch_of_the_core() {
        let names = Vec::from_iter(RoomSettings::default().switches().map(|(name, _)| name));
        assert_eq!(names, Switch::ALL.map(|it| it.info().name));

        for switch in Switch::ALL {
            let mut settings = RoomSettings::default();
            settings.set_switch(switch.info().name, Some(true));
            assert_eq!(switches(&settings, Level::NEWEST), [(switch, true)].into());
        }
    }

    #[test]
    fn each_setting_is_shown_as_it_was_set_and_the_others_stay() {
        let usual = muc::RoomSettings::default;
        let before = serde_json::to_value(settings(&usual())).expect("JSON");
        for (key, old) in before.as_object().expect("an object") {
            let new = match key.as_str() {
                "title" | "description" => "text".into(),
                "max_occupants" => 7.into(),
                "private_messages" => "none".into(),
                "broadcast_presence" => vec!["moderator"].into(),
                _ => serde_json::Value::from(old != true),
            };
            let change =
                serde_json::from_value(serde_json::json!({ key: new })).expect("a setting");
            let mut expected = before.clone();
            expected[key] = new;
            let after = settings(&changed(usual(), &change));
            assert_eq!(serde_json::to_value(after).expect("JSON"), expected);
        }
    }
}
