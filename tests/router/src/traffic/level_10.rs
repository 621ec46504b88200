//! Random traffic with what level 10 has brought: complete erasure, switches and openness of rooms,
//! tracked push notifications, UnifiedPush, files that follow the archive, and timeouts of hooks.

use super::super::accounts::jid;
use super::*;
use xmpp_core::modules::applications::approval;
use xmpp_core::modules::erasure::Target;
use xmpp_core::modules::groups::claims::{App, Delivery};
use xmpp_core::modules::muc::Switch;
use xmpp_core::modules::retention::Sweep;
use xmpp_core::modules::shares::{Disk, disk_report};
use xmpp_core::modules::{
    abuse, accounts as account, applications, erasure, events, groups, muc, push, retention, store,
};

/// What clients and bridges send, in the form of [`STANZAS`].
const LOCAL: &[&str] = &[
    "<iq to='$own' id='$n' type='set'><enable xmlns='urn:xmpp:push:0' jid='a.example.test' node='$n'><groupchat xmlns='tigase:push:filter:groupchat:0'>[|<room jid='$room' allow='always'/>]</groupchat></enable></iq>",
    "<iq to='remote.test' id='up' type='set'><register xmlns='http://gultsch.de/xmpp/drafts/unified-push' application='a' instance='$n'/></iq>",
    "<message to='$room' id='$n' type='groupchat'><reactions xmlns='urn:xmpp:reactions:0' id='$n'><reaction>👍</reaction></reactions></message>",
    "<message to='[$bare|nobody@example.test]' id='$n' type='chat'><body>c</body><replace xmlns='urn:xmpp:message-correct:0' id='$n'/></message>",
];

/// What a provider of UnifiedPush sends.
const PROVIDER: &[&str] = &[
    "<iq to='$nick@example.test/[r|s]' id='up' type='result'><registered xmlns='http://gultsch.de/xmpp/drafts/unified-push'/></iq>",
    "<iq to='$nick@example.test/[r|s]' id='$n' type='set'><push xmlns='http://gultsch.de/xmpp/drafts/unified-push'>cA==</push></iq>",
];

/// The answers of an app server, without their `id`.
const ANSWERS: &[&str] = &[
    "type='result'>",
    "type='result'>",
    "type='error'><error type='wait'><recipient-unavailable xmlns='urn:ietf:params:xml:ns:xmpp-stanzas'/></error>",
    "type='error'><error type='cancel'><[item-not-found|policy-violation] xmlns='urn:ietf:params:xml:ns:xmpp-stanzas'/></error>",
];

const DAY: u64 = 86_400_000;
const APP_SERVER: &str = "a.example.test";
const APPLICATION: &str = "guard";

impl Traffic {
    pub(super) fn start_level_10(&mut self) {
        self.stanzas.extend(LOCAL.repeat(2));
    }

    pub(super) fn level_10_step(&mut self, store: &Model) {
        let (user, name) = (jid(self.one_of(&USERS)), self.one_of(&["hall", "den"]));
        let room = Jid::parse(&format!("{name}@{ROOMS}")).expect("a JID");
        let flag = self.below(3) > 0;

        let command: Command<'_> = match self.below(200) {
            0..4 => self.update_room(name, flag),
            4 => muc::Command::KeepOpen(name.to_owned()).into(),
            5 | 6 => abuse::Command::AnnounceErasure(room, vec!["1".to_owned()], flag).into(),
            7 => erasure::Command::Schedule(Target::RoomFiles, DAY).into(),
            8..12 => push::Command::Test(user).into(),
            12 | 13 => account::Command::CompleteKeys {
                expected: self.below(3) as u32,
                user,
                sealed: b"complete".to_vec(),
            }
            .into(),
            14 | 15 => {
                let app = App {
                    domain: DOMAIN.to_owned(),
                    origin: "issuer".to_owned(),
                    id: name.to_owned(),
                };
                let delivery = [Delivery::Never, Delivery::Token][usize::from(flag)];
                groups::Command::NoteClaim(app, delivery).into()
            }
            16 => events::Command::EndHold.into(),
            17 | 18 => put_application(&self.harness.router, 500 + u32::from(flag)),
            19 | 20 => chat::set_upload(0),
            21 | 22 => return self.report_disk(flag),
            23..35 => return self.sweep(store, flag),
            35..45 => {
                let template = self.one_of(PROVIDER);
                let text = self.fill(template, "remote.test");
                return self.harness.receive(&[&text]);
            }
            45..90 => return self.answer_notification(),
            _ => return,
        };
        self.harness.propose(1, &command);
    }

    fn update_room(&self, room: &str, has_reactions: bool) -> Command<'static> {
        let expected = self.harness.router.room(room).map(|it| it.settings.clone());
        let settings = RoomSettings {
            persistent: true,
            ..expected.clone().unwrap_or_default()
        };

        muc::Command::from(muc::RoomUpdate {
            room: room.to_owned(),
            change: RoomChange {
                expected,
                settings,
                affiliations: vec![(format!("ann@{DOMAIN}"), Affiliation::Member)],
            },
            extras: muc::RoomExtras::default(),
            bookmark: None,
            switches: [(Switch::ReadOnlyReactions, has_reactions)].into(),
        })
        .into()
    }

    fn report_disk(&mut self, has_space: bool) {
        let disk = Disk {
            used: 1 << 20,
            free: if has_space { 512 << 20 } else { 1 << 20 },
        };
        if let Some(report) = disk_report(&self.harness.router, 1, disk, self.harness.index) {
            self.harness.propose(1, &report);
        }
    }

    /// One step of the leader's pass over cleared rooms, or of that over what has expired.
    fn sweep(&mut self, model: &Model, is_clearing: bool) {
        let router = &self.harness.router;
        let place = match is_clearing {
            true => Sweep::begin_clearing(router),
            false => Sweep::begin(router),
        };
        let Some(place) = place else {
            return;
        };

        if let Sweep::Cleared(archive) = place {
            return self.search_cleared(model, archive);
        }
        let page = place.query(router).and_then(|it| model.query(&it).ok());
        let cursor = store::journal(router).last();
        if let Some(command) = place.command(router, cursor, &page.unwrap_or_default()) {
            self.harness.propose(1, &command.into());
        }
    }

    /// A leader of that release read the archive of a cleared room before it erased it.
    fn search_cleared(&mut self, model: &Model, archive: store::Collection) {
        let page = model.query(&store::Query::of(archive)).expect("a page");
        assert!(page.is_complete);
        let searched = retention::Searched {
            collection: archive.number,
            rows: page.rows.len() as u64,
            ..retention::Searched::default()
        };
        self.harness
            .propose(1, &retention::Command::AdvanceClearing(searched).into());
    }

    /// The app server answers the last notification in its queue.
    fn answer_notification(&mut self) {
        let router = &self.harness.router;
        let found = (1..=self.sessions).find_map(|number| {
            let session = router.session(id(number))?;
            let node = session.attached?.node;
            (session.name.as_str() == APP_SERVER).then_some((number, session.stream, node))
        });
        let Some((number, stream, node)) = found else {
            return;
        };

        let queue = self.harness.queue(number);
        let request = queue.iter().rfind(|it| it.contains("urn:xmpp:push:0"));
        let request = request.and_then(|it| it.split(" id='").nth(1)?.split('\'').next());
        if let Some(request) = request {
            let answer = self.one_of(ANSWERS);
            let template = format!("<iq to='{DOMAIN}' id='{request}' {answer}</iq>");
            let text = self.fill(&template, APP_SERVER);
            self.harness.push(node, &pack(id(number), stream, &[&text]));
        }
    }
}

fn put_application(router: &Router, timeout: u32) -> Command<'static> {
    let hook = approval::Hook {
        receiver: events::Webhook {
            url: "https://hook.test/".to_owned(),
            format: events::Format::default(),
            ca: None,
            authorization: None,
            secrets: vec![b"sealed".to_vec()],
        },
        ..approval::Hook::default()
    };
    let old = applications::get(router, APPLICATION);
    let application = applications::Application {
        name: APPLICATION.to_owned(),
        domains: ["rooms.test".to_owned()].into(),
        tokens: vec![applications::TokenHash::of(APPLICATION)],
        ..old.cloned().unwrap_or_default()
    };

    applications::Command::PutWithTimeout {
        application: Box::new(application),
        events: None,
        adopts_user: true,
        max_users: 99,
        private_rooms: true,
        approval: Box::new(hook),
        timeout,
    }
    .into()
}
