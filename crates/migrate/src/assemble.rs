//! Makes the records of each user and room of its sorted pieces. A list is cut after about
//! [`RECORD_BYTES`].

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use xmpp_node_api::admin::transfer::{
    Contact, Message, PepNode, Record, RecordData, RoomData, UserData,
};
use xmpp_node_api::time::Timestamp;

use crate::piece::{Collector, Piece, domain_of};
use crate::sorter::Entry;
use crate::{Error, Label, Remark, Remarks, avatar, pubsub, vcard, vcard4};

pub(crate) const RECORD_BYTES: usize = 256 << 10;
/// More contacts than a roster may have, so that the node names those that are too many.
const RECORD_CONTACTS: usize = 2000;
const OMEMO: [&str; 2] = ["eu.siacs.conversations.axolotl.", "urn:xmpp:omemo:"];
const ONLY_SHA_256: &str = "users with only SCRAM-SHA-256 credentials, in a domain that offers only SCRAM-SHA-1 because of other users: \
     many clients cannot log in until you run `xmpp user password`";

/// All that an owner has but messages.
#[derive(Default)]
struct Head {
    user: Option<UserData>,
    room: Option<Box<RoomData>>,
    contacts: BTreeMap<String, Contact>,
    roster_groups: Vec<(String, String)>,
    shared_groups: Vec<(String, String)>,
    blocked: Vec<String>,
    rules: Vec<(String, Option<String>)>,
    default_list: Option<String>,
    vcard: Option<String>,
    nodes: BTreeMap<String, PepNode>,
    others: Vec<RecordData>,
    /// Whether it has more than a place in shared groups, which anybody may be given.
    exists: bool,
}

/// The messages for the next record.
#[derive(Default)]
struct Messages {
    list: Vec<Message>,
    bytes: usize,
    is_archive: bool,
    /// The id of the last message, its time in the source, and the time that it has got.
    last: (String, u64, u64),
}

struct Assembler<'a> {
    source: &'a Collector,
    take: &'a mut dyn FnMut(Record) -> bool,
    is_wanted: bool,
    remarks: Remarks,
    owner: String,
    /// `None` once its records were given.
    head: Option<Head>,
    has_owner: bool,
    messages: Messages,
    /// The domains in which somebody has keys only for SHA-1, and the users who have them only for
    /// SHA-256.
    only_sha_1: BTreeSet<String>,
    only_sha_256: Vec<String>,
}

pub(crate) fn records(
    source: &Collector,
    take: &mut dyn FnMut(Record) -> bool,
) -> Result<Remarks, Error> {
    let remarks = source.remarks.clone();
    let owner = String::new();
    let messages = Messages::default();
    let mut assembler = Assembler {
        source,
        take,
        is_wanted: true,
        remarks,
        owner,
        head: None,
        has_owner: false,
        messages,
        only_sha_1: BTreeSet::new(),
        only_sha_256: Vec::new(),
    };
    let mut sorted = source.sorter.sorted()?;
    while let Some(entry) = sorted.next()?.filter(|_| assembler.is_wanted) {
        assembler.add(entry);
    }
    assembler.end_owner();
    for user in &assembler.only_sha_256 {
        if assembler.only_sha_1.contains(domain_of(user)) {
            assembler.remarks.differences.add(ONLY_SHA_256, user);
        }
    }
    Ok(assembler.remarks)
}

impl Assembler<'_> {
    fn add(&mut self, Entry { owner, time, piece }: Entry) {
        if owner != self.owner {
            self.end_owner();
            (self.owner, self.head) = (owner, Some(Head::default()));
        }
        if let Some(head) = &mut self.head {
            head.exists |= !matches!(piece, Piece::Member(..));
        }
        match (piece, &mut self.head) {
            (Piece::Waiting(stanza, time), _) => {
                self.message(false, String::new(), time / 1000, stanza)
            }
            (Piece::Archived(id, stanza), _) => self.message(true, id, time / 1000, stanza),
            (piece, Some(head)) => head.add(piece),
            (_, None) => {}
        }
    }

    fn end_owner(&mut self) {
        self.end_head();
        self.end_messages();
        self.messages = Messages::default();
    }

    fn give(&mut self, mut data: RecordData) {
        self.source.renames.apply(&mut data);
        self.is_wanted = self.is_wanted
            && (self.take)(Record {
                owner: self.owner.clone(),
                data,
            });
    }

    fn leave_out(&mut self, what: impl Into<Label>) {
        self.remarks.left_out.add(what, &self.owner);
    }

    fn message(&mut self, is_archive: bool, id: String, given: u64, stanza: String) {
        self.end_head();
        if !self.has_owner {
            return self.leave_out(Remark::TemporaryRoom);
        }
        if is_archive != self.messages.is_archive {
            self.end_messages();
            self.messages = Messages {
                is_archive,
                ..Messages::default()
            };
        }
        let (last_id, last_given, last_time) = &self.messages.last;
        if is_archive && !id.is_empty() && id == *last_id && given == *last_given {
            return self
                .remarks
                .notes
                .add(Remark::DuplicateMessage, &self.owner);
        }
        // An archive is in the order of its milliseconds, and Prosody knows only seconds.
        let is_fixed = given < *last_given || time_of_own_id(&id) == Some(given);
        let time = if is_fixed {
            given
        } else {
            given.max(last_time + 1)
        };
        // Old releases of Prosody stored no ids.
        let id = if is_archive && id.is_empty() {
            format!("imported-{time}")
        } else {
            id
        };
        // A record may be refused because of its size, so a large message gets its own.
        if stanza.len() >= RECORD_BYTES {
            self.end_messages();
        }
        self.messages.last = (id.clone(), given, time);
        self.messages.bytes += stanza.len() + id.len();
        self.messages.list.push(Message {
            id,
            time: Timestamp::from_unix_ms(time),
            stanza,
        });
        if self.messages.bytes >= RECORD_BYTES {
            self.end_messages();
        }
    }

    fn end_messages(&mut self) {
        self.messages.bytes = 0;
        match take(&mut self.messages.list) {
            list if list.is_empty() => {}
            list if self.messages.is_archive => self.give(RecordData::Archive(list)),
            list => self.give(RecordData::Waiting(list)),
        }
    }

    fn end_head(&mut self) {
        let Some(mut head) = self.head.take() else {
            return;
        };
        if let Some(service) = pubsub::service_of(&self.owner).map(str::to_owned) {
            self.owner = service;
            for node in head.nodes.into_values() {
                for part in pubsub::records(&self.owner, node, &mut self.remarks.left_out) {
                    self.give(RecordData::Node(part));
                }
            }
            return;
        }

        let is_room =
            self.source.room_domains.contains(domain_of(&self.owner)) && head.user.is_none();
        self.has_owner = if is_room {
            head.room.is_some()
        } else {
            head.exists
        };
        match head.room.take() {
            Some(mut room) => {
                // An export may omit the details of a room without groups.
                if self.source.has_group_details {
                    room.group_details.get_or_insert_default();
                }
                self.give(RecordData::Room(room));
            }
            None if self.has_owner => self.user(&mut head),
            None if is_room && head.vcard.is_some() => {
                return self.leave_out(Remark::TemporaryRoom);
            }
            None if is_room => return,
            None => {
                return self.leave_out(Remark::UnknownGroupMember);
            }
        }
        for (jid, group) in head.roster_groups {
            head.contacts
                .entry(jid)
                .and_modify(|it| it.groups.push(group));
        }
        let mut contacts = head.contacts.into_values().peekable();
        while contacts.peek().is_some() {
            self.give(RecordData::Contacts(
                contacts.by_ref().take(RECORD_CONTACTS).collect(),
            ));
        }
        for (list, jid) in head.rules {
            match jid.filter(|_| head.default_list.as_ref() == Some(&list)) {
                Some(jid) => head.blocked.push(jid),
                None => self.leave_out(Remark::PrivacyRule),
            }
        }
        if !head.blocked.is_empty() {
            self.give(RecordData::Blocked(head.blocked));
        }
        if let Some(card) = &mut head.vcard {
            let removed = vcard::repair(card, is_room);
            removed.into_iter().for_each(|it| self.leave_out(it));
        }
        if let Some(card) = &head.vcard
            && !avatar::keep_public(card, &mut head.nodes)
        {
            self.remarks
                .differences
                .add(avatar::HIDDEN_PHOTO_REMARK, &self.owner);
        }
        let converted = || vcard4::converted(&head.nodes.get(vcard4::NODE)?.items.last()?.payload);
        head.others
            .extend(head.vcard.or_else(converted).map(RecordData::Vcard));
        head.others.into_iter().for_each(|it| self.give(it));
        head.nodes.into_values().for_each(|it| self.node(it));
    }

    fn user(&mut self, head: &mut Head) {
        let mut user = head.user.take().unwrap_or_default();
        let groups = &self.source.groups;
        for (key, name) in take(&mut head.shared_groups) {
            user.groups
                .extend(groups.get(&key).map(|it| it.label.clone()));
            if !name.is_empty() {
                user.display_name = name;
            }
        }
        let of_all = groups
            .values()
            .filter(|it| it.all_of.as_deref() == Some(domain_of(&self.owner)));
        user.groups.extend(of_all.map(|it| it.label.clone()));
        user.groups.sort();
        user.groups.dedup();
        if user.scram_sha_1.is_none() && user.scram_sha_256.is_none() && user.password.is_none() {
            self.remarks.notes.add(Remark::NoPassword, &self.owner);
        }
        match (&user.scram_sha_1, &user.scram_sha_256) {
            (Some(_), None) => drop(self.only_sha_1.replace(domain_of(&self.owner).to_owned())),
            (None, Some(_)) if !user.disabled => self.only_sha_256.push(self.owner.clone()),
            _ => {}
        }
        self.give(RecordData::User(user));
    }

    fn node(&mut self, mut node: PepNode) {
        let items = take(&mut node.items);
        let mut bytes = 0;
        // Nobody could write to the user without the OMEMO keys, which are public anyway.
        let is_omemo = OMEMO.iter().any(|it| node.name.starts_with(it));
        if self.source.unknown_access.contains(&self.owner) && !is_omemo {
            node.config
                .entry("pubsub#access_model".to_owned())
                .or_insert_with(|| vec!["whitelist".to_owned()]);
        }
        if items.len() > 1 {
            node.config
                .entry("pubsub#max_items".to_owned())
                .or_insert_with(|| vec!["max".to_owned()]);
        }
        for item in items {
            if bytes > 0 && bytes.max(item.payload.len()) >= RECORD_BYTES {
                let items = take(&mut node.items);
                self.give(RecordData::Node(PepNode {
                    items,
                    ..node.clone()
                }));
                bytes = 0;
            }
            bytes += item.payload.len();
            node.items.push(item);
        }
        self.give(RecordData::Node(node));
    }
}

impl Head {
    fn add(&mut self, piece: Piece) {
        match piece {
            Piece::Data(data) => self.add_data(*data),
            Piece::RosterGroup(jid, group) => self.roster_groups.push((jid, group)),
            Piece::Member(key, name) => self.shared_groups.push((key, name)),
            Piece::Rule(list, jid) => self.rules.push((list, jid)),
            Piece::DefaultList(name) => self.default_list = Some(name),
            Piece::Link(..)
            | Piece::PendingSubscription
            | Piece::Waiting(..)
            | Piece::Archived(..) => {}
        }
    }

    fn add_data(&mut self, data: RecordData) {
        match data {
            RecordData::User(new) => {
                let old = self.user.take().unwrap_or_default();
                self.user = Some(UserData {
                    scram_sha_1: new.scram_sha_1.or(old.scram_sha_1),
                    scram_sha_256: new.scram_sha_256.or(old.scram_sha_256),
                    password: new.password.or(old.password),
                    disabled: new.disabled || old.disabled,
                    groups: [old.groups, new.groups].concat(),
                    display_name: old.display_name.max(new.display_name),
                    lifecycle: new.lifecycle.or(old.lifecycle),
                    group_details: [old.group_details, new.group_details]
                        .into_iter()
                        .flatten()
                        .reduce(|old, new| [old, new].concat()),
                });
            }
            RecordData::Room(room) => self.room = Some(room),
            RecordData::Contacts(contacts) => {
                contacts.into_iter().for_each(|it| self.add_contact(it))
            }
            RecordData::Blocked(jids) => self.blocked.extend(jids),
            RecordData::Vcard(card) => self.vcard = Some(card),
            RecordData::Node(new) => {
                let node = self.nodes.entry(new.name.clone()).or_default();
                node.name = new.name;
                node.config.extend(new.config);
                node.members.extend(new.members);
                node.outcasts.extend(new.outcasts);
                node.subscribers.extend(new.subscribers);
                node.items.extend(new.items);
                if let Some(more) = new.roles {
                    let roles = node.roles.get_or_insert_default();
                    roles.owners.extend(more.owners);
                    roles.publishers.extend(more.publishers);
                }
            }
            other => self.others.push(other),
        }
    }

    /// Sources list a request apart from the item of its sender.
    fn add_contact(&mut self, new: Contact) {
        let merged = match self.contacts.remove(&new.jid) {
            None => new,
            Some(old) => {
                let (item, other) = if new.unlisted { (old, new) } else { (new, old) };
                Contact {
                    pending_in: item.pending_in || other.pending_in,
                    request: item.request.or(other.request),
                    ..item
                }
            }
        };
        self.contacts.insert(merged.jid.clone(), merged);
    }
}

/// The time in an id of this server. Its first 48 bits are an era, and 42 bits of milliseconds.
fn time_of_own_id(id: &str) -> Option<u64> {
    let start = id.get(..12).filter(|_| id.len() == 28)?;
    Some(u64::from_str_radix(start, 16).ok()? % (1 << 42))
}
