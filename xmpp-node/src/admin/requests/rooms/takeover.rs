//! The request `set_room`, with which an administrator or an application can take over a room that
//! a user has created.

use xmpp_core::modules::applications::{self, Application};
use xmpp_core::modules::muc::Affiliation;
use xmpp_node_api::admin::{
    AdminError, AffiliationName, Affiliations, RoomChanged, RoomSettings, Warning,
};

use super::privacy::{default_to_private, is_for_everybody, is_for_members};
use crate::node::Node;

impl Node {
    pub(in crate::admin::requests) async fn set_room(
        &self,
        name: &str,
        mut settings: RoomSettings,
        affiliations: &Affiliations,
        bookmark: Option<bool>,
        caller: Option<&Application>,
    ) -> Result<RoomChanged, AdminError> {
        let room = self.room_name(name)?;
        let applied = &self.streams.applied;
        let wants_privacy =
            caller.is_some_and(|it| applications::has_private_rooms(&applied.router(), &it.name));
        let becomes_private = (caller.is_none() || wants_privacy)
            && self.is_undecided(&room)
            && is_for_members(&settings, affiliations);
        if becomes_private {
            default_to_private(&mut settings);
        }
        let becomes_persistent =
            settings.persistent.is_none() && self.closes_temporary_room(&room, &settings);
        if becomes_persistent {
            settings.persistent = Some(true);
        }

        let watch = self.watch_room(&room, &settings, affiliations, caller);
        let named = self.put_room(name, false, &settings, affiliations, bookmark);
        let named = named.await?;
        if is_for_everybody(&settings) {
            self.keep_open(&room).await?;
        }
        let excluded = self.excluded_members(&room, &named);

        // The room may have ended with the change.
        let is_takeover = wants_privacy || takes_over(&settings, affiliations);
        let details = is_takeover.then(|| self.show_room(&room, caller).ok());
        let is_named = |jid: &str| named.iter().any(|(it, _)| it == jid);
        let effects = details
            .flatten()
            .map(|it| RoomChanged::taking_over(&it, is_named));
        let effects = effects.unwrap_or_default();

        let mut consequences = self.access_changes(watch).await;
        if caller.is_some() {
            // The comparison omits the users whom an application may not see.
            let staying = named.iter().filter(|(address, it)| {
                *it == Affiliation::None && self.is_group_member(&room, address)
            });
            consequences.warn(staying.map(|(address, _)| Warning {
                text: format!("{address} stays a member of the room through a group"),
                fix: None,
            }));
        }
        Ok(RoomChanged {
            consequences,
            excluded,
            persistent: becomes_persistent,
            private: becomes_private,
            temporary: effects.temporary && settings.persistent.is_none(),
            ..effects
        })
    }

    /// Whether a change makes a temporary room members-only. Conferences must end when they are
    /// empty.
    fn closes_temporary_room(&self, name: &str, new: &RoomSettings) -> bool {
        let service = {
            let router = self.streams.applied.router();
            let Some(old) = router.room(name).map(|it| &it.settings) else {
                return false;
            };

            let is_asked = new.members_only == Some(true) || new.public == Some(false);
            let is_members_only = new.members_only.unwrap_or(old.members_only);
            let jid = router.room_jid(name);
            jid.filter(|_| is_asked && is_members_only && !old.persistent)
                .and_then(|it| Some(router.room_service_at(it.domain())?.domain.clone()))
        };
        service.is_some_and(|it| self.require_unused("name", &it).is_ok())
    }
}

/// Whether a change is meant to decide who has the room.
fn takes_over(settings: &RoomSettings, affiliations: &Affiliations) -> bool {
    let password = settings.password.as_ref();
    settings.members_only == Some(true)
        || settings.read_only == Some(true)
        || password.is_some_and(|it| !it.expose().is_empty())
        || affiliations
            .values()
            .any(|it| *it == AffiliationName::Owner)
}
