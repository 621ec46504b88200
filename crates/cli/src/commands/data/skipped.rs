//! Keeps the content of an import from bringing what the merge of its rights has left out.

use std::collections::BTreeSet;

use xmpp_migrate::Notes;
use xmpp_node_api::admin::merge::Merged;
use xmpp_node_api::admin::transfer::{Record, RecordData, RoomGroupData};
use xmpp_protocol::jid::Jid;
use xmpp_rules::Level;
use xmpp_rules::switch::Switch;

/// What the node has left out so far.
#[derive(Default)]
pub(super) struct Skipped {
    owners: BTreeSet<String>,
    /// The owner and the name of each PEP node.
    nodes: BTreeSet<(String, String)>,
    /// The bare JIDs that get no place in a PEP node.
    readers: BTreeSet<String>,
}

impl Skipped {
    pub(super) fn add(&mut self, records: &[Record], answer: &Merged) {
        let indexes = answer.reused.iter().chain(&answer.unconfirmed);
        for Record { owner, data } in indexes.filter_map(|it| records.get(*it)) {
            match data {
                RecordData::Node(node) => self.nodes.insert((owner.clone(), node.name.clone())),
                _ => self.owners.insert(owner.clone()),
            };
        }

        self.readers.extend(answer.reused_readers.iter().cloned());
    }

    pub(super) fn remove_from(&self, content: &mut Vec<Record>) {
        content.retain(|it| !self.owners.contains(&it.owner));

        let is_skipped =
            |jid: &str| Jid::parse(jid).is_ok_and(|it| self.readers.contains(it.bare_str()));
        content.retain_mut(|Record { owner, data }| {
            let RecordData::Node(node) = data else {
                return true;
            };
            node.members.retain(|it| !is_skipped(it));
            node.subscribers.retain(|it| !is_skipped(it));
            !self.nodes.contains(&(owner.clone(), node.name.clone()))
        });
    }
}

/// Removes what a cluster below level 8 cannot store about groups.
pub(super) fn remove_group_details(record: &mut Record, left_out: &mut Notes) {
    let had_any = match &mut record.data {
        RecordData::User(user) => user.group_details.take().is_some_and(|it| !it.is_empty()),
        RecordData::Room(room) => room
            .group_details
            .take()
            .is_some_and(|it| it != RoomGroupData::default()),
        _ => false,
    };

    if had_any {
        left_out.add(
            "the sources, IDs and rooms of groups, and the group of all users, which require cluster level 8",
            &record.owner,
        );
    }
}

/// Removes what a cluster below level 9 cannot store about erasures and renames.
pub(super) fn remove_lifecycle(record: &mut Record, left_out: &mut Notes) {
    let had_any = match &mut record.data {
        RecordData::User(user) => user.lifecycle.take().is_some(),
        RecordData::Room(room) => room.retention.take().is_some(),
        _ => false,
    };

    if had_any {
        left_out.add(
            "former names, pending erasures and the retention of rooms, which require cluster level 9",
            &record.owner,
        );
    }
}

/// Removes the switches of a room that a cluster at this level cannot store.
pub(super) fn remove_switches(record: &mut Record, level: Level, left_out: &mut Notes) {
    let RecordData::Room(room) = &mut record.data else {
        return;
    };

    for switch in Switch::ALL.into_iter().filter(|it| level < it.level()) {
        let (info, needed) = (switch.info(), switch.level());
        if room.settings.switch(info.name) == Some(true) {
            let note = format!(
                "the setting for {}, which requires cluster level {needed}",
                info.feature
            );
            left_out.add(note.as_str(), &record.owner);
        }
        room.settings.set_switch(info.name, None);
    }
}

/// Removes the fields of a room for which a node of an earlier release would reject the request.
pub(super) fn remove_room_extras(record: &mut Record, left_out: &mut Notes) {
    let RecordData::Room(room) = &mut record.data else {
        return;
    };

    if room.settings.archived.take() == Some(false) {
        left_out.add(
            "that the archive of a room is off, which requires cluster level 7",
            &record.owner,
        );
    }
    if room.ban_reasons.take().is_some() {
        left_out.add("ban reasons, which require cluster level 7", &record.owner);
    }
}
