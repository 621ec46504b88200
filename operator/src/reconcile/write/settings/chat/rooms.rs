//! The fields of `spec.chat` that concern single rooms.

use std::collections::BTreeSet;

use xmpp_node_api::admin::{
    Affiliations, ErasureTarget, ErrorCode, Request, RoomDetails, RoomSettings, call,
};
use xmpp_rules::Level;
use xmpp_rules::switch::Switch;

use super::Run;
use crate::reconcile::Result;
use crate::reconcile::write::settings::field::Field;
use crate::reconcile::write::settings::run::refused;
use crate::settings::chat::Record;
use crate::settings::records::CHAT;

impl Run<'_> {
    /// Gives each room of `spec.chat.roomArchiveDays` its retention, after the grace period if that
    /// is shorter.
    pub(super) async fn set_room_retentions(&mut self, record: &mut Record) -> Result<()> {
        let asked = self.ctx.cluster.spec.chat.as_ref();
        let asked = asked
            .map(|it| it.room_archive_days.clone())
            .unwrap_or_default();
        let rooms: BTreeSet<String> = asked.keys().chain(&record.rooms).cloned().collect();
        let grace_seconds = self.ctx.erasure_policy(self.leader).grace_seconds;

        for name in rooms {
            let path = format!("spec.chat.roomArchiveDays.{name}");
            // The leader refuses 0 days.
            let desired = asked.get(&name).map(|it| u32::try_from(*it).unwrap_or(0));
            let found = self.room(&path, &name, desired.is_some(), &mut record.rooms);
            let Some(room) = found.await? else {
                continue;
            };

            let field = Field {
                name: &path,
                level: Level::ROOM_RETENTION,
                desired: desired.map(Some),
                actual: Some(room.archive_days),
                is_noted: record.rooms.contains(&name),
            };
            let mark = |it: &mut Record, is_ours| note(&mut it.rooms, &name, is_ours);
            let request = |days: Option<u32>| {
                let name = name.clone();
                match days {
                    Some(days) => Request::ScheduleErasure {
                        targets: vec![ErasureTarget::RoomArchive { name, days }],
                        grace_seconds,
                    },
                    None => Request::SetRoomRetention { name, days },
                }
            };
            self.own(field, (CHAT, &mut *record), mark, request).await?;
        }
        Ok(())
    }

    /// Turns a switch on in the rooms that the spec lists for it, and off in those that have left
    /// that list.
    pub(super) async fn set_room_switch(
        &mut self,
        switch: Switch,
        record: &mut Record,
    ) -> Result<()> {
        let spec = self.ctx.cluster.spec.chat.clone().unwrap_or_default();
        let (list, asked) = spec.rooms_with(switch);
        let setting = switch.info().name;
        let mut rooms = record.rooms_with(switch).clone();
        rooms.extend(asked.iter().cloned());

        for name in rooms {
            let path = format!("spec.chat.{list}[{name}]");
            let is_desired = asked.contains(&name);
            let found = self.room(&path, &name, is_desired, record.rooms_with(switch));
            let Some(room) = found.await? else {
                continue;
            };

            let field = Field {
                name: &path,
                level: switch.level(),
                desired: is_desired.then_some(true),
                actual: Some(room.settings.switch(setting) == Some(true)),
                is_noted: record.rooms_with(switch).contains(&name),
            };
            let mark = |it: &mut Record, is_ours| note(it.rooms_with(switch), &name, is_ours);
            let request = |is_on| {
                let mut settings = RoomSettings::default();
                settings.set_switch(setting, Some(is_on));
                Request::SetRoom {
                    name: name.clone(),
                    settings,
                    affiliations: Affiliations::new(),
                    bookmark: None,
                }
            };
            self.own(field, (CHAT, &mut *record), mark, request).await?;
        }
        Ok(())
    }

    /// The room of the field at `path`. A missing one is a problem while the spec names it, and
    /// leaves `noted` after that.
    async fn room(
        &mut self,
        path: &str,
        name: &str,
        is_desired: bool,
        noted: &mut BTreeSet<String>,
    ) -> Result<Option<RoomDetails>> {
        let show = call::ShowRoom {
            name: name.to_owned(),
        };
        match self.refusal(&show.clone().into()).await? {
            None => return self.request(show).await.map(Some),
            Some(error) if !is_desired && error.code == ErrorCode::UnknownRoom => {
                noted.remove(name);
            }
            Some(error) => self.problems.push(refused(path, &error)),
        }
        Ok(None)
    }
}

fn note(noted: &mut BTreeSet<String>, name: &str, is_ours: bool) {
    if is_ours {
        noted.insert(name.to_owned());
    } else {
        noted.remove(name);
    }
}
