//! What people do during the day. It is the same for each server.
//!
//! A fixed number of logins or conversations run at a time. Each step begins when the stanzas of
//! the previous one have arrived. A person writes on the first device. Further ones log in alike,
//! and receive all messages and read markers.

mod failover;
mod login;

use std::cell::{Cell, OnceCell};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use fastrand::Rng;
use futures::future::try_join_all;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use xmpp_core::ns;

pub(super) use self::failover::Resumed;
use super::desk::{CAPABILITIES, Counts, Desk, Due, Step};
use crate::company::content::{MARKERS, message_id, read_marker, text};
use crate::company::{Company, Topic, address, room_address, seeded};
use crate::crowd::Session;
use crate::crowd::carrier::Line;
use crate::server::Server;

/// One day on one server.
pub(super) struct Day<'a> {
    pub(super) server: &'a Server,
    pub(super) counts: Arc<Counts>,
    company: &'a Company,
    at_once: usize,
    say: &'a dyn Fn(&str),
    /// The people who log in.
    people: Vec<Person>,
    /// One for each device, in the order of the people.
    lines: Vec<Line>,
    /// The number of messages that each room has received today.
    said_in: Vec<Cell<usize>>,
    serial: Cell<u64>,
    /// See [`Self::repeated`].
    is_repeated: bool,
}

struct Person {
    /// One for each device.
    desks: Vec<OnceCell<Desk>>,
    /// The person's sessions, unless the day is repeated.
    sessions: Vec<OnceCell<Session>>,
    /// Whether a login is complete, including all rooms.
    is_online: Cell<bool>,
    /// Messages that were sent or received today.
    archived: Cell<usize>,
}

impl<'a> Day<'a> {
    pub(super) fn new(
        server: &'a Server,
        company: &'a Company,
        (devices, at_once): (usize, usize),
        say: &'a dyn Fn(&str),
    ) -> Result<Self> {
        let person = |_| Person {
            desks: (0..devices).map(|_| OnceCell::new()).collect(),
            sessions: (0..devices).map(|_| OnceCell::new()).collect(),
            is_online: Cell::new(false),
            archived: Cell::new(0),
        };
        Ok(Self {
            server,
            counts: Arc::default(),
            company,
            at_once,
            say,
            people: company.active().map(person).collect(),
            lines: Line::for_clients(company.active().len() * devices)?,
            said_in: vec![Cell::new(0); company.members.len()],
            // The serial numbers of stored messages are lower.
            serial: Cell::new(1 << 32),
            is_repeated: false,
        })
    }

    /// Makes it one of many days, counted from 1. People then also use WebSocket and BOSH, and must
    /// have turned their own archives off. Progress is not reported.
    pub(super) fn repeated(self, number: usize) -> Self {
        Self {
            // A message that returns on a later day is not due then.
            serial: Cell::new((number as u64) << 32),
            is_repeated: true,
            ..self
        }
    }

    /// Lets the server learn the capabilities of the clients, which it would know from earlier
    /// days.
    pub(super) async fn warm_up(&self) -> Result<()> {
        (self.say)("warming up");
        let (person, counts, step) = (self.people.len() - 1, Arc::default(), Step::new());
        let desk = Desk::new(person, self.server.client_of(person, 0).await?.1, &counts);
        desk.expect(Due::Query, Some(&step), None);
        desk.send(format!("<presence>{}</presence>", CAPABILITIES.0))
            .await?;
        step.complete(&counts)
            .await
            .context("waiting for the query for capabilities")?;
        desk.close().await
    }

    /// Everybody logs in, in random order. Returns the durations of the logins.
    pub(super) async fn morning(&self) -> Result<Vec<Duration>> {
        let mut devices: Vec<_> = self.devices().collect();
        seeded(Topic::Script, 0).shuffle(&mut devices);
        self.each("logins", devices, async |(person, device)| {
            Ok(vec![self.log_in(person, device).await?])
        })
        .await
    }

    /// Everybody writes to random contacts. Returns the latencies of the messages.
    pub(super) async fn pairs(&self) -> Result<Vec<Duration>> {
        let (mut rng, mut messages) = (seeded(Topic::Script, 1), Vec::new());
        for from in self.company.active() {
            let contacts = self.present(self.company.contacts(from));
            for _ in 0..MESSAGES {
                messages.push((from, contacts[rng.usize(..contacts.len())], rng.fork()));
            }
        }
        rng.shuffle(&mut messages);
        let exchange = async |(from, to, rng)| Ok(vec![self.exchange(from, to, rng).await?]);
        self.each("messages", messages, exchange).await
    }

    /// Each room has one conversation. Returns the times until all occupants had a message.
    pub(super) async fn rooms(&self) -> Result<Vec<Duration>> {
        let rooms = (0..self.said_in.len()).collect();
        self.each("rooms", rooms, async |room| self.converse(room).await)
            .await
    }

    /// Asks for the size of each archive.
    pub(super) async fn check_archives(&self) -> Result<()> {
        let company = self.company;
        let own = |(person, it): (usize, &Person)| {
            (
                person,
                address(person),
                company.archived().0.count() + it.archived.get(),
            )
        };
        let mut archives: Vec<_> = self.people.iter().enumerate().map(own).collect();
        for (room, said) in self.said_in.iter().enumerate() {
            let count = company.archived_in(room).0.count() + said.get();
            let asking = self.occupants(room).first().copied();
            archives.extend(asking.map(|person| (person, room_address(room), count)));
        }
        let check = async |(person, archive, count): (usize, String, usize)| {
            let (desk, step) = (self.desk(person)?, Step::new());
            let rsm = ns::RESULT_SET;
            let query =
                format!("<query xmlns='{MAM}'><set xmlns='{rsm}'><max>0</max></set></query>");
            let to = format!("type='set' to='{archive}'");
            desk.send(self.iq(desk, &step, &to, &query, Some(count)))
                .await?;
            self.complete(step).await.map(|()| Vec::new())
        };
        self.each("archives checked", archives, check)
            .await
            .map(drop)
    }

    /// Everybody logs out.
    pub(super) async fn evening(self) -> Result<()> {
        let desks = self.people.into_iter().flat_map(|it| it.desks);
        let closing = desks.filter_map(OnceCell::into_inner).map(Desk::close);
        try_join_all(closing).await.map(drop)
    }

    /// The number of stanzas that are due and have not arrived.
    pub(super) fn missing(&self) -> usize {
        self.desks().map(Desk::missing).sum()
    }

    /// Reports some of the missing stanzas, and stops waiting for all of them. Returns their
    /// number.
    pub(super) fn forget_missing(&self) -> usize {
        for example in self.desks().filter_map(|it| it.example(false)).take(5) {
            (self.say)(&example);
        }
        self.desks().map(Desk::forget_missing).sum()
    }

    /// A message, which its recipient confirms with a receipt, a chat marker and a read marker.
    async fn exchange(&self, from: usize, to: usize, mut rng: Rng) -> Result<Duration> {
        let (sender, recipient, step) = (self.desk(from)?, self.desk(to)?, Step::new());
        let (receipts, hints) = (ns::RECEIPTS, ns::HINTS);
        let children = text(&mut rng, true) + &format!("<request xmlns='{receipts}'/>");
        let (id, message) = self.message(
            self.in_chat(from, to),
            &step,
            ("chat", &address(to)),
            &children,
        );
        let began = Instant::now();
        sender.send(message).await?;
        self.complete(step).await?;
        let latency = began.elapsed();

        let (step, back) = (Step::new(), ("chat", &*address(from)));
        let receipt = format!("<received xmlns='{receipts}' id='{id}'/><store xmlns='{hints}'/>");
        recipient
            .send(
                self.message(self.in_chat(to, from), &step, back, &receipt)
                    .1,
            )
            .await?;
        self.complete(step).await?;
        let step = Step::new();
        let marker = self
            .message(self.in_chat(to, from), &step, back, &displayed(&id))
            .1;
        recipient
            .send(marker + &self.mark_read(to, &step, back.1, &address(to))?)
            .await?;
        self.complete(step).await?;
        if !self.is_repeated {
            for person in [from, to] {
                self.people[person].archived.update(|count| count + 3);
            }
        }
        Ok(latency)
    }

    /// Occupants write in turn, and then all mark the last message as read.
    async fn converse(&self, room: usize) -> Result<Vec<Duration>> {
        let (occupants, jid) = (self.occupants(room), room_address(room));
        let (mut rng, to) = (seeded(Topic::Script, 2 + room), ("groupchat", &*jid));
        let desks = || occupants.iter().flat_map(|it| self.desks_of(*it));
        let (mut latencies, mut last) = (Vec::new(), String::new());
        for &person in occupants.iter().step_by(OCCUPANTS_PER_MESSAGE) {
            let step = Step::new();
            let (id, message) = self.message(desks(), &step, to, &text(&mut rng, false));
            let began = Instant::now();
            self.desk(person)?.send(message).await?;
            self.complete(step).await?;
            latencies.push(began.elapsed());
            last = id;
        }
        let mut said = latencies.len();
        for &person in &occupants {
            let (desk, step) = (self.desk(person)?, Step::new());
            let mut stanzas = self.mark_read(person, &step, &jid, &jid)?;
            if occupants.len() <= SMALL_ROOM {
                stanzas += &self.message(desks(), &step, to, &displayed(&last)).1;
                said += 1;
            }
            desk.send(stanzas).await?;
            self.complete(step).await?;
        }
        self.said_in[room].set(said);
        Ok(latencies)
    }

    /// Returns the ID and the text of a message that these devices expect.
    fn message<'d>(
        &self,
        desks: impl Iterator<Item = &'d Desk>,
        step: &Step,
        (kind, to): (&str, &str),
        children: &str,
    ) -> (String, String) {
        let serial = self.next_serial();
        for desk in desks {
            desk.expect(Due::Message(serial), Some(step), None);
        }
        let id = message_id(serial);
        let message = format!("<message id='{id}' to='{to}' type='{kind}'>{children}</message>");
        (id, message)
    }

    /// Returns the request that publishes a read marker (XEP-0490). All devices expect its
    /// notification.
    fn mark_read(&self, person: usize, step: &Step, with: &str, by: &str) -> Result<String> {
        let serial = self.next_serial();
        for desk in self.desks_of(person) {
            desk.expect(Due::Message(serial), Some(step), None);
        }
        let marker = read_marker(by, &message_id(serial));
        // ejabberd 23.01 rejects the other options of XEP-0490. The node already has them.
        let fields = [("pubsub#access_model".to_owned(), "whitelist")];
        let options = form(&format!("{PUBSUB}#publish-options"), fields);
        let publish = format!(
            "<pubsub xmlns='{PUBSUB}'><publish node='{MARKERS}'><item id='{with}'>{marker}</item></publish>\
             <publish-options>{options}</publish-options></pubsub>"
        );
        Ok(self.iq(self.desk(person)?, step, "type='set'", &publish, None))
    }

    /// Returns an IQ whose result the client expects.
    fn iq(
        &self,
        desk: &Desk,
        step: &Step,
        attributes: &str,
        payload: &str,
        count: Option<usize>,
    ) -> String {
        let serial = self.next_serial();
        desk.expect(Due::Result(serial), Some(step), count);
        format!(
            "<iq id='{}' {attributes}>{payload}</iq>",
            message_id(serial)
        )
    }

    async fn complete(&self, step: Step) -> Result<()> {
        let completed = step.complete(&self.counts).await;
        self.counts.check()?;
        completed.with_context(|| {
            let example = self.desks().find_map(|it| it.example(true));
            example.unwrap_or_default()
        })
    }

    /// Runs the tasks, reports each tenth of them, and returns their latencies.
    async fn each<T>(
        &self,
        what: &str,
        tasks: Vec<T>,
        run: impl AsyncFn(T) -> Result<Vec<Duration>>,
    ) -> Result<Vec<Duration>> {
        let (all, mut done, mut latencies) = (tasks.len(), 0, Vec::new());
        let mut results = stream::iter(tasks)
            .map(|task| run(task))
            .buffer_unordered(self.at_once);
        while let Some(more) = results.try_next().await? {
            latencies.extend(more);
            done += 1;
            if !self.is_repeated && done % all.div_ceil(10) == 0 {
                (self.say)(&format!("{done} of {all} {what}"));
            }
        }
        Ok(latencies)
    }

    fn next_serial(&self) -> u64 {
        self.serial.replace(self.serial.get() + 1)
    }

    fn occupants(&self, room: usize) -> Vec<usize> {
        self.present(self.company.members[room].iter().copied())
    }

    /// The given people who log in today.
    fn present(&self, people: impl IntoIterator<Item = usize>) -> Vec<usize> {
        people
            .into_iter()
            .filter(|it| *it < self.people.len())
            .collect()
    }

    fn desk(&self, person: usize) -> Result<&Desk> {
        self.people[person].desks[0]
            .get()
            .context("the morning comes first")
    }

    fn desks(&self) -> impl Iterator<Item = &Desk> {
        (0..self.people.len()).flat_map(|it| self.desks_of(it))
    }

    fn desks_of(&self, person: usize) -> impl Iterator<Item = &Desk> {
        self.people[person].desks.iter().filter_map(OnceCell::get)
    }

    /// The devices that receive a personal message or its carbon copy (XEP-0280).
    fn in_chat(&self, from: usize, to: usize) -> impl Iterator<Item = &Desk> {
        self.desks_of(to).chain(self.desks_of(from).skip(1))
    }
}

/// A chat marker (XEP-0333). The hint makes every server archive it.
fn displayed(id: &str) -> String {
    let (markers, hints) = (ns::CHAT_MARKERS, ns::HINTS);
    format!("<displayed xmlns='{markers}' id='{id}'/><store xmlns='{hints}'/>")
}

fn form<const N: usize>(kind: &str, fields: [(String, &str); N]) -> String {
    let fields =
        fields.map(|(name, value)| format!("<field var='{name}'><value>{value}</value></field>"));
    let (form, fields) = (ns::FORM, fields.concat());
    format!(
        "<x xmlns='{form}' type='submit'><field var='FORM_TYPE' type='hidden'><value>{kind}</value></field>{fields}</x>"
    )
}

const MAM: &str = "urn:xmpp:mam:2";
const PUBSUB: &str = "http://jabber.org/protocol/pubsub";
/// Personal messages that each person sends.
const MESSAGES: usize = 10;
const OCCUPANTS_PER_MESSAGE: usize = 4;
/// In rooms with more occupants, clients send no chat markers.
const SMALL_ROOM: usize = 10;
