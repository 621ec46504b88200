//! The member's groups, and the rooms that they have.

use serde_json::{Value, json};
use xmpp_node_api::admin::{
    AdminError, ErrorCode, Group, GroupChange, GroupDetails, GroupMember, GroupRoom,
    MembershipSource, Warning,
};
use xmpp_node_api::time::Timestamp;
use xmpp_rules::switch::Switch;

use super::State;

impl State {
    pub(super) fn serve_groups(
        &mut self,
        request: &str,
        name: &str,
        fields: &Value,
    ) -> Result<Value, AdminError> {
        let key = format!("{}/{name}", fields["domain"].as_str().unwrap_or_default());
        let groups = &mut self.settings.groups;
        let mut answer = json!({});
        match request {
            "list_groups" => {
                let shown = |it: &GroupDetails| {
                    let names = groups.values().map(|it| &it.group.name);
                    let alike = names.filter(|name| name.eq_ignore_ascii_case(&it.group.name));
                    let similar = (alike.count() > 1).then(|| Warning::new("alike", "rename"));
                    json!(Group {
                        similar,
                        ..it.group.clone()
                    })
                };
                return Ok(groups.values().map(shown).collect());
            }
            "show_group" => return Ok(json!(groups[&key])),
            "show_room" => return self.show_room(name),
            "set_group" => {
                let desired: GroupChange =
                    serde_json::from_value(fields.clone()).expect("a change");
                let removed = desired.remove_members.clone();
                let group = groups.entry(key).or_default();
                change(group, desired);

                if let Some(kept) = group.members.iter().find(|it| removed.contains(&it.jid)) {
                    answer["kept"] = json!([{ "user": kept.jid, "group": name }]);
                }
            }
            "remove_group" => drop(groups.remove(&key)),
            _ => {
                let title = self.room_titles.entry(name.to_owned()).or_default();
                if let Some(new) = fields["settings"]["title"].as_str() {
                    new.clone_into(title);
                }
                for switch in Switch::ALL.map(|it| it.info().name) {
                    let key = (switch.to_owned(), name.to_owned());
                    match fields["settings"][switch].as_bool() {
                        Some(true) => drop(self.settings.room_switches.insert(key)),
                        Some(false) => drop(self.settings.room_switches.remove(&key)),
                        None => {}
                    }
                }
            }
        }

        for room in groups.values_mut().flat_map(|it| &mut it.group.rooms) {
            room.title.clone_from(&self.room_titles[&room.name]);
        }
        self.index += 1;
        Ok(answer)
    }

    fn show_room(&self, name: &str) -> Result<Value, AdminError> {
        if !self.room_titles.contains_key(name) {
            return Err(AdminError::new(
                ErrorCode::UnknownRoom,
                "name: there is no such room",
            ));
        }

        let room = json!({
            "name": name, "jid": "", "occupants": 0, "created": Timestamp::from_unix_ms(0),
            "persistent": true, "members_only": true, "password": false, "public": false,
        });
        let days = self.settings.room_days.get(name);
        let settings = serde_json::Map::from_iter(Switch::ALL.map(|it| {
            let key = (it.info().name.to_owned(), name.to_owned());
            let is_on = self.settings.room_switches.contains(&key);
            (key.0, is_on.into())
        }));
        Ok(json!({
            "room": room, "settings": settings, "archive_days": days, "occupants": [],
            "affiliations": [],
        }))
    }
}

fn change(GroupDetails { group, members }: &mut GroupDetails, desired: GroupChange) {
    (group.name, group.domain) = (desired.name, desired.domain.unwrap_or_default());
    group.everyone = desired.everyone.unwrap_or(group.everyone);

    group.listed = desired.listed.unwrap_or(group.listed);

    members.retain_mut(|it| {
        if !desired.remove_members.contains(&it.jid) {
            return !desired.add_members.contains(&it.jid);
        }

        // A manifest ends only its own source.
        it.sources.retain(|it| *it != MembershipSource::Manifest);
        desired.manifest && !it.sources.is_empty()
    });
    members.extend(desired.add_members.into_iter().map(|jid| GroupMember {
        jid,
        sources: Vec::from_iter(desired.manifest.then_some(MembershipSource::Manifest)),
        ..GroupMember::default()
    }));

    group
        .rooms
        .retain(|it| !desired.remove_rooms.contains(&it.name));
    group
        .rooms
        .extend(desired.add_rooms.into_iter().map(|name| GroupRoom {
            jid: format!("{name}@conference.example.test"),
            name,
            ..GroupRoom::default()
        }));
}
