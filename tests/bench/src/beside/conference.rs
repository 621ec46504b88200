//! Conferences as Jitsi Meet holds them, in ordinary rooms: participants enter by the clock with
//! presences of 2 kB, which all others get.
//!
//! With Jingle (XEP-0166), the focus sends each newcomer a `session-initiate` of 30 kB, gets a
//! `session-accept` of 10 kB, and sends a `source-add` of 3 kB to each who has accepted before.
//! These go through the room, and each has its result. One focus serves many rooms.

use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher as _, RandomState};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use bytes::BytesMut;
use tokio::time::sleep_until;
use xmpp_core::framer::Element;
use xmpp_core::ns;

use super::crowds::sessions;
use super::tally::Tally;
use crate::measure::Meter;
use crate::record::Figures;
use crate::server::Server;

/// A number of conferences of one size.
#[derive(Clone, Copy)]
pub(super) struct Conferences {
    pub(super) rooms: usize,
    /// Participants of each, without the focus.
    pub(super) seats: usize,
    pub(super) has_jingle: bool,
}

impl Conferences {
    /// Lets all enter `within` this time. The latency is that from the planned entering until the
    /// participant's own presence has come.
    pub(super) async fn measure(self, server: &Server, within: Duration) -> Result<Figures> {
        let (domain, turn) = (server.rooms().await?, server.clients().await?.next_number());
        let name = |number| format!("c{turn}-{number}@{domain}");
        let rooms: Vec<String> = (0..self.rooms).map(name).collect();
        let (tally, texts) = (Arc::<Tally>::default(), Arc::new(Texts::new()));
        let inbox = || Inbox {
            tally: Arc::clone(&tally),
            texts: Arc::clone(&texts),
            keys: RandomState::new(),
            seen: HashSet::new(),
        };
        let mut focuses = Vec::new();
        for (user, rooms) in rooms.chunks(ROOMS_OF_FOCUS).enumerate() {
            let (_, mut client) = server.client_of(user, user).await?;
            for room in rooms {
                client.enter(room, FOCUS).await?;
                client.configure(room).await?;
            }
            let (mut inbox, mut accepted) = (inbox(), HashMap::new());
            let says = client.answer(move |stanza, out| {
                if let Some((from, heard)) = inbox.read(stanza, out)
                    && self.has_jingle
                {
                    direct(&from, heard, &mut accepted, &inbox.texts, out);
                }
            });
            focuses.push((says, rooms));
        }
        let clients = sessions(server, self.rooms * self.seats).await?;

        let (meter, begun) = (Meter::start(server.pids()), Instant::now());
        let pause = within.div_f64(clients.len() as f64);
        let (mut participants, mut entries) = (Vec::new(), Vec::new());
        for (number, (_, client)) in clients.into_iter().enumerate() {
            // The participants of a room are on all nodes.
            let (room, seat) = (number / self.seats, number % self.seats);
            let due = begun + pause.mul_f64((seat * self.rooms + room) as f64);
            let (me, mut inbox) = (format!("{}/p{seat}", rooms[room]), inbox());
            entries.push((due, number, me.clone()));
            participants.push(
                client.answer(move |stanza, out| match inbox.read(stanza, out) {
                    Some((from, Heard::Presence)) if from == me => inbox.tally.waited(due),
                    Some((from, Heard::Request)) if stanza.bytes().len() > ACCEPT => {
                        request(&from, "accept", &inbox.texts.accept, out);
                    }
                    _ => {}
                }),
            );
        }
        entries.sort_unstable();
        for (due, number, me) in entries {
            sleep_until(due.into()).await;
            let presence = format!("<presence to='{me}'>{}</presence>", texts.presence);
            let sent = participants[number].send(presence.into()).await;
            sent.context("a participant has lost its stream")?;
        }
        let figures = tally.figures(server, self.due(), (meter, begun)).await;

        // If they left one by one, that would take as long as the measurement.
        for (says, rooms) in focuses {
            for room in rooms {
                let destroy = format!("<query xmlns='{}'><destroy/></query>", ns::MUC_OWNER);
                let iq = format!("<iq to='{room}' type='set' id='d'>{destroy}</iq>");
                let sent = says.send(iq.into()).await;
                sent.context("the focus has lost its stream")?;
            }
        }
        server.calm().await;
        drop(participants);
        tally.left().await;
        figures
    }

    /// The presences of participants and the IQs that must arrive, also at the focus.
    const fn due(self) -> u64 {
        let seats = self.seats;
        let requests = match self.has_jingle {
            true => 2 * seats + seats * (seats - 1) / 2,
            false => 0,
        };
        (self.rooms * (seats * (seats + 1) + 2 * requests)) as u64
    }
}

/// What one client has received.
struct Inbox {
    tally: Arc<Tally>,
    texts: Arc<Texts>,
    keys: RandomState,
    seen: HashSet<u64>,
}

#[derive(Clone, Copy)]
enum Heard {
    Presence,
    Request,
    Result,
}

impl Inbox {
    /// Counts a stanza of an occupant, and answers a request. Returns the sender of a stanza that
    /// is new.
    fn read(&mut self, stanza: &Element, out: &mut BytesMut) -> Option<(String, Heard)> {
        let is_whole = stanza.bytes().len() >= PRESENCE;
        let heard = match (stanza.name(), &*self.tally.type_of(stanza)) {
            ("presence", "") if is_whole => Heard::Presence,
            ("iq", "set") if is_whole => Heard::Request,
            ("iq", "result") => Heard::Result,
            _ => return None,
        };
        let from = stanza.attribute("from").filter(|from| from.contains('/'))?;
        let id = match heard {
            Heard::Presence => "".into(),
            Heard::Request | Heard::Result => stanza.attribute("id")?,
        };
        if matches!(heard, Heard::Request) {
            out.extend_from_slice(format!("<iq to='{from}' type='result' id='{id}'/>").as_bytes());
        }
        let is_new = self.seen.insert(self.keys.hash_one((&from, id)));
        self.tally.count(is_new);
        is_new.then(|| (from.into_owned(), heard))
    }
}

/// What the focus sends. `accepted` has the participants of each room who have accepted their
/// sessions.
fn direct(
    from: &str,
    heard: Heard,
    accepted: &mut HashMap<String, Vec<String>>,
    texts: &Texts,
    out: &mut BytesMut,
) {
    let (room, nick) = from.split_once('/').unwrap_or_default();
    match heard {
        Heard::Presence => request(from, "initiate", &texts.initiate, out),
        Heard::Request => {
            let others = accepted.entry(room.to_owned()).or_default();
            for other in &*others {
                request(other, &format!("add-{nick}"), &texts.add, out);
            }
            others.push(from.to_owned());
        }
        Heard::Result => {}
    }
}

fn request(to: &str, id: &str, jingle: &str, out: &mut BytesMut) {
    out.extend_from_slice(format!("<iq to='{to}' type='set' id='{id}'>{jingle}</iq>").as_bytes());
}

/// The contents of the stanzas. As real ones, they consist of many small elements, which cost a
/// parser more than text.
struct Texts {
    presence: String,
    initiate: String,
    accept: String,
    add: String,
}

impl Texts {
    fn new() -> Self {
        let jingle = |action: &str, bytes| {
            let source = |ssrc: usize| {
                format!(
                    "<source xmlns='urn:xmpp:jingle:apps:rtp:ssma:0' ssrc='{}' name='{ssrc:08x}-v0'>\
                     <parameter name='msid' value='{ssrc:08x}-video-0-1 6f1d2c3b-8a47-4e95-b0c6-{ssrc:012x}-1'/></source>",
                    1_000_000_000 + ssrc
                )
            };
            format!(
                "<jingle xmlns='urn:xmpp:jingle:1' action='{action}' sid='5hd0c1uq8f3kb'><content creator='initiator' name='video'>\
                 <description xmlns='urn:xmpp:jingle:apps:rtp:1' media='video'>{}</description></content></jingle>",
                repeat(source, bytes)
            )
        };
        let property = |number| {
            format!(
                "<jitsi_participant_property{number}>a value that the participant has set</jitsi_participant_property{number}>"
            )
        };
        Self {
            presence: format!("<x xmlns='{}'/>{}", ns::MUC, repeat(property, PRESENCE)),
            initiate: jingle("session-initiate", 30_000),
            accept: jingle("session-accept", ACCEPT),
            add: jingle("source-add", 3000),
        }
    }
}

/// Joins numbered elements until they have so many bytes.
fn repeat(element: impl Fn(usize) -> String, bytes: usize) -> String {
    let (mut text, mut number) = (String::new(), 0);
    while text.len() < bytes {
        text += &element(number);
        number += 1;
    }
    text
}

const FOCUS: &str = "focus";
/// Our server lets no client into more rooms.
const ROOMS_OF_FOCUS: usize = 100;
/// The bytes of a presence, and of a `session-accept`. Of what a participant is asked, only a
/// `session-initiate` is longer than that.
const PRESENCE: usize = 2000;
const ACCEPT: usize = 10_000;
