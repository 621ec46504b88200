//! Requests that create or change a chat room.

use xmpp_core::modules::muc::{self, Affiliation, Role, RoomChange};
use xmpp_core::router::{ConfigureError, Level};
use xmpp_node_api::admin::{
    AdminError, AffiliationName, Affiliations, ErrorCode, RoleName, RoomSettings,
};

use super::normalised;
use crate::consensus::ConsensusError;
use crate::node::Node;

/// How often a change is made again because an owner has changed the room meanwhile.
const ATTEMPTS: usize = 3;

impl Node {
    /// Changes a room, or creates it if it must be `new`.
    pub(in crate::admin::requests) async fn put_room(
        &self,
        name: &str,
        new: bool,
        settings: &RoomSettings,
        affiliations: &Affiliations,
    ) -> Result<(), AdminError> {
        let room = self.room_name(name)?;
        let mut attempts = 1..=ATTEMPTS;
        loop {
            let change = self.room_change(&room, new, settings, affiliations)?;
            let command = muc::Command::Put {
                room: room.clone(),
                change,
            }
            .into();
            let refused = match self.configure_at_level(&command, Level::V0_3).await {
                Ok(()) => return Ok(()),
                Err(ConsensusError::Refused(refused)) => refused,
                Err(error) => return Err(self.level_failure(error, Level::V0_3)),
            };
            let conflict = |text: String| AdminError::new(ErrorCode::Conflict, text);
            return Err(match refused {
                ConfigureError::Changed if attempts.next().is_some() => continue,
                ConfigureError::Exists => conflict(format!("name: there is a room {room} already"))
                    .with_fix(format!("`xmpp room set {room}` changes it")),
                ConfigureError::Unknown => self.unknown_room(&room),
                ConfigureError::Full => conflict(
                    "there are 10000 rooms, or this one would have more than 1000 affiliations, or rooms have used their budget".to_owned(),
                )
                .with_fix("remove affiliations or rooms that nobody needs; `xmpp cluster limits` shows and raises the budget"),
                other => self.level_failure(ConsensusError::Refused(other), Level::V0_3),
            });
        }
    }

    fn room_change(
        &self,
        name: &str,
        new: bool,
        settings: &RoomSettings,
        affiliations: &Affiliations,
    ) -> Result<RoomChange, AdminError> {
        let router = self.streams.applied.router();
        let jid = router.room_jid(name);
        let Some(service) = jid.and_then(|it| router.room_service_at(it.domain())) else {
            let error = AdminError::new(ErrorCode::Conflict, "the cluster offers no chat rooms");
            return Err(error.with_fix("`xmpp room serve` switches them on"));
        };
        let room = router.room(name).filter(|_| !new);
        if room.is_none() && !new {
            drop(router);
            return Err(self.unknown_room(name));
        }
        let expected = room.map(|room| room.settings.clone());
        let defaults = muc::RoomSettings {
            persistent: true,
            ..service.policy.defaults.clone()
        };
        let settings = changed(expected.clone().unwrap_or(defaults), settings);
        if !settings.persistent && room.is_none_or(|room| room.occupants.is_empty()) {
            let text = "settings.persistent: nobody is in the room, so it would end at once";
            return Err(AdminError::new(ErrorCode::Invalid, text)
                .with_fix("leave it persistent; `xmpp room destroy` ends a room"));
        }
        let mut changes: Vec<(String, Affiliation)> = Vec::new();
        for (typed, wanted) in affiliations {
            // An entry that an earlier release took without normalising it can still be removed.
            let is_listed = room.is_some_and(|room| room.affiliations.contains_key(typed));
            let address = match is_listed && *wanted == AffiliationName::None {
                true => typed.clone(),
                false => normalised("affiliations", typed)?.to_string(),
            };
            let invalid = |why: &str| {
                AdminError::new(ErrorCode::Invalid, format!("affiliations: {address} {why}"))
            };
            // `ann` is far more often a forgotten domain than the name of a host.
            if !is_listed && !address.contains(['@', '.']) {
                return Err(invalid("would be a whole domain")
                    .with_fix(format!("for a user, write {address}@{}", router.domain())));
            }
            if service.owners.contains(&address) && *wanted != AffiliationName::Owner {
                return Err(
                    invalid("owns all rooms").with_fix("`xmpp room serve` changes who does")
                );
            }
            if changes.iter().any(|(other, _)| *other == address) {
                return Err(invalid("is there twice").with_fix("give each address one affiliation"));
            }
            changes.push((address, affiliation(*wanted)));
        }
        Ok(RoomChange {
            expected,
            settings,
            affiliations: changes,
        })
    }
}

/// The roles that an occupant can have, in the order of [`muc::RoomSettings::silent_roles`].
const ROLES: [(RoleName, Role); 3] = [
    (RoleName::Moderator, Role::Moderator),
    (RoleName::Participant, Role::Participant),
    (RoleName::Visitor, Role::Visitor),
];

pub(in crate::admin::requests) fn changed(
    old: muc::RoomSettings,
    new: &RoomSettings,
) -> muc::RoomSettings {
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
        most_occupants: new.max_occupants.unwrap_or(old.most_occupants),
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

/// All settings but the password.
pub(in crate::admin::requests) fn settings(of: &muc::RoomSettings) -> RoomSettings {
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
        max_occupants: Some(of.most_occupants),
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
    }
}

pub(in crate::admin::requests) const fn affiliation(name: AffiliationName) -> Affiliation {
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
