//! Random traffic with what level 9 has brought: retention, read-only rooms, settings of nodes,
//! commands on behalf of applications, approval hooks, and the options of Jitsi.

use super::super::accounts::jid;
use super::*;
use xmpp_core::modules::applications::approval;
use xmpp_core::modules::erasure::Target;
use xmpp_core::modules::{
    abuse, applications, erasure, events, incarnation, invitations, jitsi, muc, retention,
};

/// The sections that level 9 has added.
pub(super) const SECTIONS: [&str; 1] = ["retention"];

/// What clients and bridges send, in the form of [`STANZAS`].
const LOCAL: &[&str] = &[
    "<iq to='[pubsub.example.test|$own]' id='$n' type='set'><pubsub xmlns='http://jabber.org/protocol/pubsub#owner'><configure node='n[1|2]'><x xmlns='jabber:x:data' type='submit'>[<field var='pubsub#notify_[config|sub]'><value>[0|1]</value></field>|<field var='pubsub#itemreply'><value>[owner|publisher|none]</value></field>]</x></configure></pubsub></iq>",
];

const DAY: u64 = 86_400_000;
const APPLICATION: &str = "desk";

impl Traffic {
    pub(super) fn start_level_9(&mut self) {
        self.stanzas.extend(LOCAL.repeat(3));
        let put = put_application(&self.harness.router, false);
        self.harness.propose(1, &put);
    }

    pub(super) fn level_9_step(&mut self) {
        let (user, name) = (jid(self.one_of(&USERS)), self.one_of(&["hall", "den"]));
        let room = Jid::parse(&format!("{name}@{ROOMS}")).expect("a JID");
        let flag = self.below(3) > 0;

        let command: Command<'_> = match self.below(200) {
            0..3 => retention::Command::SetRoom(room, flag.then_some(2)).into(),
            3 | 4 => retention::Command::SetQueued(flag).into(),
            5 => retention::Command::Clear(room).into(),
            6 | 7 => retention::Command::ExpireRoom(room, Vec::new()).into(),
            8 | 9 => retention::Command::ExpireQueued(user, 0, Vec::new()).into(),
            10 => erasure::Command::Schedule(Target::RoomRetention(room, 1), DAY).into(),
            11 => erasure::Command::Schedule(Target::QueuedMessages, DAY).into(),
            12 | 13 => {
                let id = self.one_of(&["1", "2", "3"]).to_owned();
                abuse::Command::EraseMessages(room, vec![(id, None)]).into()
            }
            14 | 15 => incarnation::Command::Import(user, jid("maiden"), 1000).into(),
            16..20 => self.put_read_only_room(name, !flag),
            20 | 21 => on_behalf(self.put_read_only_room("order", flag)),
            22 | 23 => on_behalf(
                invitations::Command::Create {
                    hash: invitations::TokenHash(self.random.into()),
                    address: jid("customer"),
                    is_reset: false,
                    seconds: 90 * 86_400,
                }
                .into(),
            ),
            24 => invitations::Command::RevokeOf(APPLICATION.to_owned()).into(),
            25 | 26 => put_application(&self.harness.router, !flag),
            27 | 28 => jitsi::Command::SetOptions(jitsi::Options {
                message_moderation: Some(flag),
                store_messages: Some(!flag),
                ..jitsi::Options::default()
            })
            .into(),
            _ => return,
        };
        self.harness.propose(1, &command);
    }

    fn put_read_only_room(&self, room: &str, read_only: bool) -> Command<'static> {
        let expected = self.harness.router.room(room).map(|it| it.settings.clone());
        let settings = RoomSettings {
            persistent: true,
            ..expected.clone().unwrap_or_default()
        };

        muc::Command::PutWithReadOnly {
            room: room.to_owned(),
            change: RoomChange {
                expected,
                settings,
                affiliations: Vec::new(),
            },
            extras: muc::RoomExtras::default(),
            bookmark: None,
            read_only,
        }
        .into()
    }
}

fn put_application(router: &Router, has_hook: bool) -> Command<'static> {
    let hook = approval::Hook {
        receiver: events::Webhook {
            url: "https://hook.test/".to_owned(),
            format: events::Format::default(),
            ca: None,
            authorization: None,
            secrets: vec![b"sealed".to_vec()],
        },
        allows_on_failure: true,
        ..approval::Hook::default()
    };
    let old = applications::get(router, APPLICATION);
    let application = applications::Application {
        name: APPLICATION.to_owned(),
        domains: [DOMAIN, ROOMS].map(str::to_owned).into(),
        tokens: vec![applications::TokenHash::of(APPLICATION)],
        ..old.cloned().unwrap_or_default()
    };

    applications::Command::PutWithApproval {
        application: Box::new(application),
        events: None,
        adopts_user: true,
        max_users: 99,
        private_rooms: false,
        approval: has_hook.then(|| Box::new(hook)),
    }
    .into()
}

fn on_behalf(command: Command<'static>) -> Command<'static> {
    let Command::Module(command) = command else {
        panic!("not the command of a module");
    };
    let name = APPLICATION.to_owned();
    applications::Command::OnBehalf { name, command }.into()
}
