//! Generates what the people and rooms of a company have stored: PEP nodes, archives and offline
//! messages, as modern clients write them.

use std::iter::repeat_with;
use std::ops::Range;

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use data_encoding::HEXLOWER;
use fastrand::Rng;
use xmpp_core::ns;
use xmpp_node_api::time::Timestamp;
use xmpp_tests::crowd::user;

use super::{Company, Topic, address, full_name, room_address, room_title, seeded};

/// A PEP node.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Node {
    pub(crate) name: String,
    /// A private node has many items, which only its owner may read. Any other has one item, which
    /// is open to all.
    is_private: bool,
    /// IDs and payloads.
    pub(crate) items: Vec<(String, String)>,
}

impl Node {
    /// The options that differ from the defaults of PEP.
    pub(crate) const fn options(&self) -> &'static [(&'static str, &'static str)] {
        match self.is_private {
            true => &PRIVATE,
            false => &[("access_model", "open")],
        }
    }
}

/// A message in an archive or in offline storage.
pub(crate) struct Stored {
    /// The archive ID.
    pub(crate) id: String,
    /// Unix time in seconds.
    pub(crate) time: u64,
    pub(crate) sender: usize,
    pub(crate) stanza: String,
}

impl Company {
    pub(crate) fn nodes(&self, person: usize) -> Vec<Node> {
        let rng = &mut seeded(Topic::Nodes, person);
        let open = |name: &str, id: &str, payload| Node {
            name: name.to_owned(),
            is_private: false,
            items: vec![(id.to_owned(), payload)],
        };
        let private = |name: &str, items| Node {
            name: name.to_owned(),
            is_private: true,
            items,
        };
        // Lean items still exceed 2 KiB, so our nodes keep them in the store as well.
        let (prekeys, bytes) = if self.is_lean {
            (20, 1600)
        } else {
            (100, 6000)
        };
        let picture = random_bytes(rng, bytes);
        let hash = HEXLOWER.encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, &picture).as_ref());
        let (picture, name) = (BASE64_STANDARD.encode(picture), full_name(person));
        let info = format!(
            "<info id='{hash}' bytes='{bytes}' type='image/png' width='192' height='192'/>"
        );
        let list = devices(person)
            .map(|id| format!("<device id='{id}'/>"))
            .concat();
        let mut nodes = vec![
            open(
                DEVICES,
                "current",
                format!("<list xmlns='{OMEMO}'>{list}</list>"),
            ),
            open(
                AVATAR,
                &hash,
                format!("<data xmlns='{AVATAR}'>{picture}</data>"),
            ),
            open(
                METADATA,
                &hash,
                format!("<metadata xmlns='{METADATA}'>{info}</metadata>"),
            ),
            open(
                ns::NICK,
                "current",
                format!("<nick xmlns='{}'>{name}</nick>", ns::NICK),
            ),
        ];
        nodes.extend(
            devices(person).map(|id| open(&bundle_node(id), "current", bundle(rng, prekeys))),
        );
        let bookmark = |&room: &usize| {
            let (title, nick) = (room_title(room), user(person));
            let payload = format!(
                "<conference xmlns='{BOOKMARKS}' name='{title}' autojoin='true'><nick>{nick}</nick></conference>"
            );
            (room_address(room), payload)
        };
        nodes.push(private(
            BOOKMARKS,
            self.rooms[person].iter().map(bookmark).collect(),
        ));
        let rooms = self.rooms[person]
            .iter()
            .map(|&room| (room_address(room), room_address(room)));
        let colleagues =
            (1..self.people).map(|it| (address((person + it) % self.people), address(person)));
        let markers = rooms.chain(colleagues).take(READ_MARKERS);
        let marker = |(with, by): (String, String)| (with, read_marker(&by, &random_id(rng, 26)));
        nodes.push(private(MARKERS, markers.map(marker).collect()));
        nodes
    }

    /// The number of items in a person's node [`MARKERS`].
    pub(crate) fn read_markers(&self, person: usize) -> usize {
        READ_MARKERS.min(self.rooms[person].len() + self.people - 1)
    }

    /// The serial numbers of the messages in a personal archive, and those of last night among
    /// them.
    pub(crate) const fn archived(&self) -> (Range<u64>, Range<u64>) {
        let end = if self.is_lean { 5 } else { 20 };
        (0..end, end - 5..end)
    }

    /// The serial numbers of the messages in a room's archive, and those of last night among them.
    pub(crate) const fn archived_in(&self, room: usize) -> (Range<u64>, Range<u64>) {
        // Even a lean room has a full history, which takes memory.
        let first = 100 * (room as u64 + 1);
        (first..first + 50, first + 48..first + 50)
    }

    /// The time at which all clients went offline.
    pub(crate) const fn last_evening(&self) -> Timestamp {
        Timestamp::from_unix_ms(1000 * (self.morning - 12 * HOUR))
    }

    pub(crate) fn archive(&self, person: usize) -> Vec<Stored> {
        self.received(person, seeded(Topic::Archive, person), self.archived())
    }

    /// Only people who have left have offline messages.
    pub(crate) fn offline(&self, person: usize) -> Vec<Stored> {
        let count = if self.active().contains(&person) {
            0
        } else {
            50
        };
        self.received(
            person,
            seeded(Topic::Offline, person),
            (0..count, count..count),
        )
    }

    pub(crate) fn room_archive(&self, room: usize) -> Vec<Stored> {
        let (members, jid) = (&self.members[room], room_address(room));
        let rng = seeded(Topic::RoomArchive, room);
        self.messages(rng, self.archived_in(room), |rng| {
            let sender = members[rng.usize(..members.len())];
            let attributes = format!("from='{jid}/{}' type='groupchat'", user(sender));
            (sender, attributes, text(rng, false))
        })
    }

    fn received(&self, person: usize, rng: Rng, serials: (Range<u64>, Range<u64>)) -> Vec<Stored> {
        let (contacts, to) = (Vec::from_iter(self.contacts(person)), address(person));
        self.messages(rng, serials, |rng| {
            let sender = contacts[rng.usize(..contacts.len())];
            let attributes = format!("from='{}/phone' to='{to}' type='chat'", address(sender));
            (sender, attributes, text(rng, true))
        })
    }

    /// The `recent` messages are from last night, and the others are spread over three years.
    fn messages(
        &self,
        mut rng: Rng,
        (all, recent): (Range<u64>, Range<u64>),
        make: impl Fn(&mut Rng) -> (usize, String, String),
    ) -> Vec<Stored> {
        let stored = |serial: u64| {
            let age = match recent.contains(&serial) {
                true => (all.end - serial) * HOUR,
                false => (recent.start - serial) * 3 * 365 * 24 * HOUR / (recent.start - all.start),
            };
            let (sender, attributes, children) = make(&mut rng);
            let (client, id) = (ns::CLIENT, message_id(serial));
            Stored {
                id: random_id(&mut rng, 36),
                time: self.morning - age,
                sender,
                stanza: format!(
                    "<message xmlns='{client}' id='{id}' {attributes}>{children}</message>"
                ),
            }
        };
        all.clone().map(stored).collect()
    }
}

/// An ID of the length of a UUID, in which [`serial_in`] finds the number again.
pub(crate) fn message_id(serial: u64) -> String {
    format!("serial.{serial:029}")
}

/// The number of the first [`message_id`] in a stanza.
pub(crate) fn serial_in(stanza: &str) -> Option<u64> {
    stanza.split_once("serial.")?.1.get(..29)?.parse().ok()
}

/// The children of a message. Three in ten personal messages are encrypted with OMEMO.
pub(crate) fn text(rng: &mut Rng, is_personal: bool) -> String {
    let count = rng.usize(3..=25);
    let words: Vec<_> = repeat_with(|| WORDS[rng.usize(..WORDS.len())])
        .take(count)
        .collect();
    let (text, id) = (words.join(" "), random_id(rng, 36));
    let (markers, sid, hints) = (ns::CHAT_MARKERS, ns::STANZA_ID, ns::HINTS);
    let common = format!("<markable xmlns='{markers}'/><origin-id xmlns='{sid}' id='{id}'/>");
    if !is_personal || rng.u8(..10) >= 3 {
        return format!("<body>{text}</body>{common}");
    }
    let key = || {
        format!(
            "<key rid='{}'>{}</key>",
            device_id(rng),
            random_base64(rng, 98)
        )
    };
    let keys: String = repeat_with(key).take(2 * DEVICE_COUNT - 1).collect();
    let (device, iv, payload) = (
        device_id(rng),
        random_base64(rng, 12),
        random_base64(rng, text.len()),
    );
    format!(
        "<encrypted xmlns='{OMEMO}'><header sid='{device}'>{keys}<iv>{iv}</iv></header><payload>{payload}</payload></encrypted>\
         <body>Your client cannot decrypt OMEMO messages.</body><encryption xmlns='urn:xmpp:eme:0' namespace='{OMEMO}'/>\
         <store xmlns='{hints}'/>{common}"
    )
}

/// The payload of an item of [`MARKERS`] (XEP-0490).
pub(crate) fn read_marker(by: &str, id: &str) -> String {
    let sid = ns::STANZA_ID;
    format!(
        "<displayed xmlns='{MARKERS}'><stanza-id xmlns='{sid}' by='{by}' id='{id}'/></displayed>"
    )
}

pub(crate) fn devices(person: usize) -> [u32; DEVICE_COUNT] {
    let mut rng = seeded(Topic::Devices, person);
    [(); DEVICE_COUNT].map(|()| device_id(&mut rng))
}

pub(crate) fn bundle_node(device: u32) -> String {
    format!("{OMEMO}.bundles:{device}")
}

fn bundle(rng: &mut Rng, prekeys: usize) -> String {
    let prekey = |id| {
        format!(
            "<preKeyPublic preKeyId='{id}'>{}</preKeyPublic>",
            random_base64(rng, 33)
        )
    };
    let prekeys: String = (1..=prekeys).map(prekey).collect();
    let [signed, signature, identity] = [33, 64, 33].map(|bytes| random_base64(rng, bytes));
    format!(
        "<bundle xmlns='{OMEMO}'><signedPreKeyPublic signedPreKeyId='1'>{signed}</signedPreKeyPublic>\
         <signedPreKeySignature>{signature}</signedPreKeySignature><identityKey>{identity}</identityKey>\
         <prekeys>{prekeys}</prekeys></bundle>"
    )
}

fn device_id(rng: &mut Rng) -> u32 {
    rng.u32(1..1 << 31)
}

fn random_id(rng: &mut Rng, length: usize) -> String {
    repeat_with(|| rng.digit(16)).take(length).collect()
}

fn random_bytes(rng: &mut Rng, length: usize) -> Vec<u8> {
    let mut bytes = vec![0; length];
    rng.fill(&mut bytes);
    bytes
}

fn random_base64(rng: &mut Rng, bytes: usize) -> String {
    BASE64_STANDARD.encode(random_bytes(rng, bytes))
}

pub(crate) const DEVICES: &str = "eu.siacs.conversations.axolotl.devicelist";
pub(crate) const AVATAR: &str = "urn:xmpp:avatar:data";
pub(crate) const METADATA: &str = "urn:xmpp:avatar:metadata";
pub(crate) const BOOKMARKS: &str = "urn:xmpp:bookmarks:1";
pub(crate) const MARKERS: &str = "urn:xmpp:mds:displayed:0";
/// The configuration of a private node.
const PRIVATE: [(&str, &str); 3] = [
    ("access_model", "whitelist"),
    ("max_items", "max"),
    ("send_last_published_item", "never"),
];
const OMEMO: &str = "eu.siacs.conversations.axolotl";
const DEVICE_COUNT: usize = 3;
const READ_MARKERS: usize = 40;
const HOUR: u64 = 3600;
const WORDS: [&str; 32] = [
    "I", "to", "and", "for", "not", "our", "the", "yes", "have", "next", "sent", "that", "when",
    "with", "about", "after", "check", "could", "notes", "price", "agenda", "branch", "client",
    "friday", "slides", "update", "morning", "offer", "contract", "deadline", "delivery",
    "schedule",
];
