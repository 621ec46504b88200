//! The login of one device: roster and PEP nodes, then presence and rooms, then last night's
//! messages.

use std::fmt::Write as _;
use std::time::{Duration, Instant};

use anyhow::Result;
use xmpp_core::ns;
use xmpp_tests::client::Client;
use xmpp_tests::crowd::user;

use super::{Day, MAM, PUBSUB, form};
use crate::beside::day::desk::{CAPABILITIES, Desk, Due, FOLLOWED, Step};
use crate::company::content::{AVATAR, BOOKMARKS, MARKERS, bundle_node, devices};
use crate::company::{address, room_address};
use crate::crowd::Session;
use crate::peers::Peer;
use crate::server::Access;

impl Day<'_> {
    /// Returns the duration of the login.
    pub(super) async fn log_in(&self, person: usize, device: usize) -> Result<Duration> {
        let (company, began) = (self.company, Instant::now());
        let client = self.connect(person, device).await?;
        let desk = self.people[person].desks[device]
            .get_or_init(|| Desk::new(person, client, &self.counts));
        let (roster, rooms, step) = (company.roster(person), &company.rooms[person], Step::new());
        let get = |to: usize, node: &str, count| {
            let query = format!("<pubsub xmlns='{PUBSUB}'><items node='{node}'/></pubsub>");
            self.iq(
                desk,
                &step,
                &format!("type='get' to='{}'", address(to)),
                &query,
                count,
            )
        };
        let query = format!("<query xmlns='{}'/>", ns::ROSTER);
        // Earlier days have added read markers.
        let markers = (!self.is_repeated).then(|| company.read_markers(person));
        let requests = [
            self.iq(desk, &step, "type='get'", &query, Some(roster.len())),
            self.iq(
                desk,
                &step,
                "type='set'",
                &format!("<enable xmlns='{}'/>", ns::CARBONS),
                None,
            ),
            get(person, BOOKMARKS, Some(rooms.len())),
            get(person, MARKERS, markers),
            get(person, &bundle_node(devices(person)[device]), Some(1)),
            get((person + 1) % company.people, AVATAR, Some(1)),
        ];
        desk.send(requests.concat()).await?;
        self.complete(step).await?;

        let (step, caps) = (Step::new(), &CAPABILITIES.0);
        let if_online = |other: usize| self.people.get(other)?.is_online.get().then_some(&step);
        // ejabberd sends only the last items of contacts who are online at the time.
        let sends_all_items = self.server.name != Peer::Ejabberd.name();
        for other in roster {
            if other < self.people.len() {
                desk.expect(Due::Presence(other as u32), if_online(other), None);
            }
            if sends_all_items || if_online(other).is_some() {
                for node in 0..FOLLOWED.len() as u8 {
                    desk.expect(Due::Item(other as u32, node), if_online(other), None);
                }
            }
        }
        let mut stanzas = format!("<presence>{caps}</presence>");
        for &room in rooms {
            for other in self.occupants(room) {
                let step = if other == person {
                    Some(&step)
                } else {
                    if_online(other)
                };
                desk.expect(Due::Occupant(room as u32, other as u32), step, None);
            }
            let (to, nick, muc) = (room_address(room), user(person), ns::MUC);
            write!(
                stanzas,
                "<presence to='{to}/{nick}'><x xmlns='{muc}'><history maxstanzas='0'/></x>{caps}</presence>"
            )?;
        }
        desk.send(stanzas).await?;
        self.complete(step).await?;

        let (step, start) = (Step::new(), company.last_evening().to_string());
        let form = form(MAM, [("start".to_owned(), &*start)]);
        let query = format!(
            "<query xmlns='{MAM}'>{form}<set xmlns='{}'><max>50</max></set></query>",
            ns::RESULT_SET
        );
        let of_rooms = rooms
            .iter()
            .map(|&room| (room_address(room), company.archived_in(room).1));
        let mut requests = String::new();
        for (archive, serials) in [(address(person), company.archived().1)]
            .into_iter()
            .chain(of_rooms)
        {
            serials.for_each(|serial| desk.expect(Due::Message(serial), Some(&step), None));
            requests += &self.iq(
                desk,
                &step,
                &format!("type='set' to='{archive}'"),
                &query,
                None,
            );
        }
        desk.send(requests).await?;
        self.complete(step).await?;
        self.people[person].is_online.set(true);
        Ok(began.elapsed())
    }

    /// Returns a client with a new session.
    async fn connect(&self, person: usize, device: usize) -> Result<Client> {
        let node = self.node_of(person, device);
        if self.is_repeated {
            let access = Access::of_client(person + device);
            return self.server.session(&user(person), node, access).await;
        }

        let (all, sessions) = (self.server.clients().await?, &self.people[person].sessions);
        let line = self.lines[person * sessions.len() + device].clone();
        let route = (line, self.server.nodes[node].client);
        let resource = format!("r{}", all.next_number());
        let (session, client) = Session::open(all, route, user(person), &resource).await?;
        sessions[device].get_or_init(|| session);
        Ok(client)
    }

    /// Each device that logs in, as the numbers of its person and of itself.
    pub(super) fn devices(&self) -> impl Iterator<Item = (usize, usize)> {
        let people = self.people.iter().enumerate();
        people.flat_map(|(person, it)| (0..it.desks.len()).map(move |device| (person, device)))
    }

    /// The node at which a device logs in.
    pub(super) fn node_of(&self, person: usize, device: usize) -> usize {
        (person + device) % self.server.nodes.len()
    }
}
