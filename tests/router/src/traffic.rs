//! Random traffic at the released levels must lead to the states that those releases reach, after
//! every entry.
//!
//! The expected values come from these very files, run as tests of the releases: commit bd8e0ee for
//! levels 0 to 4, with the type names of that commit, commit b94adc5 for level 5, and for level 6,
//! commit bfe4ffb with the present names of levels. Those of level 7 come from commit fa00323 with
//! a level 8 that had no rules yet, and those of level 8 from commit 617a120. Those of level 9
//! come from the core of commit 5f41567 with a level 10 that had no rules yet, and those of level
//! 10 from commit 3b86bc4.

mod chat;
mod level_10;
mod level_6;
mod level_7;
mod level_8;
mod level_9;

use aws_lc_rs::digest::{Context, SHA256};

use super::frozen::{MERGED, section_tags};
use super::*;
use xmpp_core::modules::store::Model;

const USERS: [&str; 4] = ["ann", "bob", "cat", "dan"];
const SEEDS: usize = 6;
const ROOMS: &str = "conference.example.test";

/// Stanzas without `from`. `$to` stands for any JID, `$bare` for one without a resource, `$own` for
/// the sender's bare JID, `$room` for a room, `$nick` for a nick, `$n` for a small number, and
/// `[a|b]` for one of its words.
const STANZAS: &[&str] = &[
    "<message to='$to' id='$n' type='[chat|chat|normal|headline|groupchat|error]'><body>&lt;$n</body></message>",
    "<message to='$to' type='chat'>[<composing xmlns='http://jabber.org/protocol/chatstates'/>|<body>b</body><no-store xmlns='urn:xmpp:hints'/>|<body>b</body><private xmlns='urn:xmpp:carbons:2'/>]</message>",
    "<presence><priority>[0|0|1|-1]</priority>[|<show>away</show>|<status>it's $n</status>]</presence>",
    "<presence/>",
    "<presence type='unavailable'>[|<status>bye</status>]</presence>",
    "<presence to='$to'[| type='unavailable'| type='probe'| type='error']/>",
    "<presence to='$bare' type='[subscribe|subscribe|subscribed|subscribed|unsubscribe|unsubscribed]'/>",
    "<iq to='$to' id='$n' type='[get|set|result]'><q xmlns='urn:q'/></iq>",
    "<iq to='[$to|example.test|$own]' id='$n' type='get'>[<ping xmlns='urn:xmpp:ping'/>|<query xmlns='jabber:iq:version'/>|<time xmlns='urn:xmpp:time'/>|<query xmlns='jabber:iq:last'/>|<services xmlns='urn:xmpp:extdisco:2'/>]</iq>",
    "<iq to='[$to|example.test|$own|$room|conference.example.test]' id='$n' type='get'><query xmlns='http://jabber.org/protocol/disco#[info|items]'[||| node='x'| node='x-roomuser-item']/></iq>",
    "<iq to='$own' id='$n' type='get'>[<query xmlns='jabber:iq:roster'/>|<query xmlns='jabber:iq:roster' ver='cluster-$n0-0'/>|<blocklist xmlns='urn:xmpp:blocking'/>]</iq>",
    "<iq to='$own' id='$n' type='set'><query xmlns='jabber:iq:roster'><item jid='$bare' name='&amp;$n'[|| subscription='remove']><group>g</group></item></query></iq>",
    "<iq to='$own' id='$n' type='set'>[<block xmlns='urn:xmpp:blocking'><item jid='$to'/></block>|<unblock xmlns='urn:xmpp:blocking'><item jid='$bare'/></unblock>|<unblock xmlns='urn:xmpp:blocking'/>]</iq>",
    "<iq to='[$own|example.test]' id='$n' type='set'>[<enable xmlns='urn:xmpp:carbons:2'/>|<disable xmlns='urn:xmpp:carbons:2'/>|<session xmlns='urn:ietf:params:xml:ns:xmpp-session'/>]</iq>",
    "<iq to='$own' id='$n' type='[get|set]'><query xmlns='jabber:iq:private'><n xmlns='urn:[a|b]'>$n</n></query></iq>",
    "<presence to='$room/$nick'><x xmlns='http://jabber.org/protocol/muc'>[|<history maxstanzas='1'/>|<password>s</password>]</x></presence>",
    "<presence to='$room/$nick'><x xmlns='http://jabber.org/protocol/muc'/></presence>",
    "<presence to='$room/$nick'[| type='unavailable']><status>$n</status></presence>",
    "<message to='$room' id='$n' type='groupchat'>[<body>$n</body>|<body>$n</body>|<subject>$n</subject>]</message>",
    "<message to='$room/$nick' id='$n' type='[chat|error]'><body>$n</body></message>",
    "<iq to='$room/$nick' id='$n' type='[get|result]'>[<ping xmlns='urn:xmpp:ping'/>|<vCard xmlns='vcard-temp'/>]</iq>",
    "<message to='$room' id='$n'><x xmlns='http://jabber.org/protocol/muc#user'>[<invite to='$to'><reason>r</reason></invite>|<decline to='$bare'/>]</x></message>",
    "<message to='$room'><x xmlns='jabber:x:data' type='submit'><field var='FORM_TYPE'><value>http://jabber.org/protocol/muc#request</value></field><field var='muc#role'><value>participant</value></field></x></message>",
    "<iq to='$room' id='$n' type='set'><query xmlns='http://jabber.org/protocol/muc#owner'><x xmlns='jabber:x:data' type='submit'/></query></iq>",
    "<iq to='$room' id='$n' type='set'><query xmlns='http://jabber.org/protocol/muc#owner'><x xmlns='jabber:x:data' type='submit'><field var='muc#roomconfig_[persistentroom|membersonly|moderatedroom|publicroom|changesubject|allowinvites|roomname]'><value>[0|1]</value></field></x></query></iq>",
    "<iq to='$room' id='$n' type='[get|get|get|set]'><query xmlns='http://jabber.org/protocol/muc#owner'>[||<destroy><reason>r</reason></destroy>]</query></iq>",
    "<iq to='$room' id='$n' type='[get|set|set]'><query xmlns='http://jabber.org/protocol/muc#admin'><item [nick='$nick' role='none'|nick='$nick' role='visitor'|nick='$nick' role='moderator'|jid='$bare' affiliation='member'|jid='$bare' affiliation='admin'|jid='$bare' affiliation='outcast'|jid='$bare' affiliation='none']/></query></iq>",
    "<iq to='$room' id='$n' type='[get|set]'><query xmlns='jabber:iq:register'>[|<username>$nick</username>|<remove/>]</query></iq>",
];

struct Traffic {
    harness: Harness,
    random: u64,
    sessions: u128,
    stanzas: Vec<&'static str>,
}

impl Traffic {
    fn below(&mut self, bound: usize) -> usize {
        self.random = self
            .random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.random >> 33) as usize % bound
    }

    fn one_of<'a>(&mut self, words: &[&'a str]) -> &'a str {
        words[self.below(words.len())]
    }

    fn stanza(&mut self, from: &str) -> String {
        let which = self.below(self.stanzas.len());
        self.fill(self.stanzas[which], from)
    }

    /// Makes the choices in one of [`STANZAS`], and adds the sender.
    fn fill(&mut self, template: &str, from: &str) -> String {
        let mut text = template.to_owned();
        for (name, choices) in [
            ("$to", "$bare/[r|s]"),
            (
                "$bare",
                "[ann@|bob@|cat@|dan@|ann@|bob@|guest@|nobody@|a.|x@b.]example.test",
            ),
            ("$room", "[hall|hall|den]@conference.example.test"),
            ("$nick", "[ann|bob|cat|dan]"),
            ("$n", "[1|2|3|4|5]"),
            ("$own", from.split('/').next().expect("a part")),
        ] {
            text = text.replace(
                name,
                if name == "$to" && self.below(2) == 0 {
                    "$bare"
                } else {
                    choices
                },
            );
        }
        while let Some(start) = text.rfind('[') {
            let end = start + text[start..].find(']').expect("closed");
            let chosen = self
                .one_of(&text[start + 1..end].split('|').collect::<Vec<_>>())
                .to_owned();
            text.replace_range(start..=end, &chosen);
        }
        text.insert_str(
            text.find([' ', '/', '>']).expect("a tag"),
            &format!(" from='{from}'"),
        );
        text
    }

    fn bind(&mut self) {
        self.sessions += 1;
        let (number, node, username) =
            (self.sessions, 1 + self.below(3) as u64, self.one_of(&USERS));
        let (session, resource, max) = (id(number), self.one_of(&["r", "s"]), 9);
        let command = match (
            self.below(8),
            self.harness.router.user(username).map(User::generation),
        ) {
            (0, _) => {
                let name = self.one_of(&["a", "b"]);
                self.harness.bind(node, number, name, true);
                return;
            }
            (1, _) => {
                let claims = AnonymousClaims {
                    origin: 1,
                    room: [None, Some("hall")][self.below(2)],
                    identity: "",
                };
                Command::BindTemporary {
                    session,
                    username: "guest",
                    claims,
                    max,
                    max_per_origin: max,
                }
            }
            (_, None) => Command::PutUser {
                name: username,
                expected: 0,
                sealed: b"sealed",
                max_users: max,
            },
            (_, Some(generation)) => Command::BindResource {
                session,
                username,
                generation,
                resource,
                on_conflict: OnConflict::Replace,
                max,
            },
        };
        let stream = self.harness.propose(node, &command);
        if self.below(4) > 0 {
            self.harness.propose(
                node,
                &Command::Enable {
                    session,
                    stream,
                    written: 0,
                },
            );
        }
    }

    fn step(&mut self) {
        let what = self.below(200);
        let count = self.harness.router.sessions().len();
        if count < 3 || what < 6 {
            return self.bind();
        }
        let which = self.below(count);
        let (session, it) = self
            .harness
            .router
            .sessions()
            .nth(which)
            .map(|(id, it)| (id, it.clone()))
            .expect("there");
        let (stream, epoch) = (it.stream, it.epoch);
        let (name, upto) = (it.name.as_str(), it.queue.end());
        let command = match (what, it.attached) {
            (6, _) => Command::RemoveUser {
                name: self.one_of(&USERS),
            },
            (7, _) => Command::TellDepartures,
            (8, _) => Command::ShareBridge {
                domain: "b.example.test",
                shared: true,
            },
            (..30, None) => Command::Expire { session, epoch },
            (_, None) => {
                let generation = it
                    .name
                    .local()
                    .and_then(|it| self.harness.router.user(it))
                    .map_or(1, User::generation);
                Command::Resume {
                    session,
                    name,
                    generation,
                    h: (upto - it.queue.len() as u64) as u32,
                }
            }
            (..13, _) => Command::Detach {
                session,
                stream,
                closed: what == 9,
            },
            (13, _) => Command::DetachTimeout {
                session,
                stream,
                seconds: 60,
            },
            (14, _) => Command::Condense {
                session,
                stream,
                written: upto - it.queue.len() as u64,
            },
            (..45, _) => Command::Acknowledge {
                session,
                stream,
                upto,
            },
            (_, Some(at)) => {
                let from = if it.is_client() {
                    name.to_owned()
                } else {
                    format!("x@{name}/r")
                };
                let texts = [self.stanza(&from), self.stanza(&from)];
                self.harness
                    .push(at.node, &pack(session, stream, &[&texts[0], &texts[1]]));
                return;
            }
        };
        self.harness
            .propose(it.attached.map_or(1, |at| at.node), &command);
    }
}

/// A hash over the digests and snapshots of some runs at a level.
fn run(level: u16, has_chat: bool) -> String {
    run_seeds(level, has_chat, SEEDS)
}

fn run_seeds(level: u16, has_chat: bool, seeds: usize) -> String {
    let mut all = Context::new(&SHA256);
    let mut tags = BTreeSet::new();
    for seed in 0..seeds {
        // Every other run fills queues and quotas.
        let tight = Limits {
            queue_stanzas: 8,
            state_bytes: 24 << 10,
            ..Limits::default()
        };
        let mut harness = Harness::with_limits([Limits::default(), tight][seed % 2]);
        // A shared bridge chooses a connection by the sender, which for some errors is the first
        // domain. So twins can differ by right.
        harness.twins.take_if(|_| level < 5);
        for to in (1..=level).map(Level) {
            harness.propose(1, &Command::Raise { to });
        }
        harness.propose(
            1,
            &Command::ServeRooms {
                domain: ROOMS,
                salt: 7,
                creators: Vec::new(),
                owners: vec!["ann@example.test"],
            },
        );
        let mut traffic = Traffic {
            harness,
            random: seed as u64 * 5 + u64::from(level),
            sessions: 0,
            stanzas: STANZAS.to_vec(),
        };
        let mut store = Model::default();
        if has_chat {
            traffic.start_chat();
        }
        if has_chat && level >= 7 {
            traffic.start_level_7();
        }
        if has_chat && level >= 8 {
            traffic.start_level_8();
        }
        if has_chat && level >= 9 {
            traffic.start_level_9();
        }
        if has_chat && level >= 10 {
            traffic.start_level_10();
        }
        for step in 0..800 {
            traffic.step();
            if has_chat {
                traffic.chat_step(&mut store);
            }
            if has_chat && level >= 6 {
                traffic.level_6_step();
            }
            if has_chat && level >= 7 {
                traffic.level_7_step();
            }
            if has_chat && level >= 8 {
                traffic.level_8_step(&store, step >= 400);
            }
            if has_chat && level >= 9 {
                traffic.level_9_step();
            }
            if has_chat && level >= 10 {
                traffic.level_10_step(&store);
            }
            let router = &traffic.harness.router;
            all.update(router.digest().as_bytes());
            all.update(router.configuration_digest().as_bytes());
            let bytes = snapshot(router);
            assert!(level < 5 || restored(&bytes).expect("whole") == *router);
            all.update(&bytes);
            if level >= 6 {
                all.update(format!("{:?}", (router.deadline(), router.budgets())).as_bytes());
            }
            if has_chat && level >= 6 && step % 8 == 0 {
                tags.extend(section_tags(router));
            }
        }
        assert_eq!(store.cursor > 0, has_chat, "the traffic reaches the store");
    }

    let expected: &[&str] = match (has_chat, level) {
        _ if seeds < SEEDS => &[],
        (true, 6) => &MERGED,
        (true, 7) => &level_7::SECTIONS,
        (true, 8) => &level_8::SECTIONS,
        (true, 9) => &level_9::SECTIONS,
        _ => &[],
    };
    let missing = expected.iter().filter(|it| !tags.contains(**it));
    assert_eq!(missing.collect::<Vec<_>>(), [&""; 0], "unused sections");

    format!("{:?}", all.finish())[7..23].to_owned()
}

#[test]
fn random_traffic_leads_to_the_digests_and_snapshots_of_release_0_2() {
    let expected = [
        "872f1cef7e403fda",
        "906c646de75705a0",
        "a30d3fb08760a934",
        "30015496807d83bb",
        "f30ea45d0f7acdfc",
    ];
    assert_eq!([0, 1, 2, 3, 4].map(|level| run(level, false)), expected);
}

#[test]
fn random_traffic_leads_to_the_digests_and_snapshots_of_release_0_3() {
    let expected = ["efc8e210ee621807", "f67072b656af09d9"];
    assert_eq!([false, true].map(|has_chat| run(5, has_chat)), expected);
}

#[test]
fn random_traffic_leads_to_the_digests_and_snapshots_of_release_0_4() {
    let expected = ["769657ddb04ea1b5", "f210d7e7379fa266"];
    assert_eq!([false, true].map(|has_chat| run(6, has_chat)), expected);
}

#[test]
fn random_traffic_leads_to_the_digests_and_snapshots_of_release_0_5() {
    let expected = ["c6b244d2937352a9", "fcd1af71dbc33b1c"];
    assert_eq!([false, true].map(|has_chat| run(7, has_chat)), expected);
}

#[test]
fn random_traffic_leads_to_the_digests_and_snapshots_of_release_0_6() {
    let expected = ["3d6bb357493471a2", "acda6287d8859004"];
    assert_eq!([false, true].map(|has_chat| run(8, has_chat)), expected);
}

#[test]
fn random_traffic_leads_to_the_digests_and_snapshots_of_release_0_7() {
    let expected = ["72741c9a2757633d", "4445f921e3dff8b5"];
    assert_eq!([false, true].map(|has_chat| run(9, has_chat)), expected);
}

#[test]
fn random_traffic_leads_to_the_digests_and_snapshots_of_release_0_8() {
    let expected = ["86093d3182c5e0f9", "b9bd2bd52d6387a0"];
    assert_eq!([false, true].map(|has_chat| run(10, has_chat)), expected);
}

/// The part of the previous test that is cheap enough for `make test`.
#[test]
fn its_first_seed_with_chat_leads_to_the_states_of_release_0_8() {
    assert_eq!(run_seeds(10, true, 1), "7b5d89d4d6cd4c13");
}

#[test]
fn at_the_newest_level_it_keeps_all_invariants_and_survives_every_snapshot() {
    run(Level::NEWEST.0, false);
    run(Level::NEWEST.0, true);
}
