//! Random traffic with what level 7 has brought: applications, events, groups, gateways, and the
//! rules for rooms and other servers.

use super::super::accounts::jid;
use super::super::events::subscribe;
use super::super::sending::{administrator, author, command as send};
use super::*;
use xmpp_core::modules::accounts::{Command as Account, DisabledBy};
use xmpp_core::modules::federation::{self, Change, Mode};
use xmpp_core::modules::jitsi::rules;
use xmpp_core::modules::{
    applications, gateways, groups, invitations, muc, remote_presence, roster, sending,
    shared_certificate, web_client,
};

/// The sections that level 7 has added.
pub(super) const SECTIONS: [&str; 8] = [
    "applications",
    "events",
    "gateways",
    "groups",
    "remote_requests",
    "sending",
    "shared_certificate",
    "web_client",
];

/// What clients and bridges send, in the form of [`STANZAS`].
const LOCAL: &[&str] = &[
    "<presence to='[eve|weiß]@remote.test' type='[subscribe|subscribed|subscribed|probe]'/>",
    "<presence to='r[1|2|3|4|5|6|7]@rooms.remote.test/$nick'><x xmlns='http://jabber.org/protocol/muc'/></presence>",
    "<iq to='eve@remote.test/r' id='$n' type='get'><q xmlns='urn:q'/></iq>",
    "<iq to='$own' id='$n' type='set'><block xmlns='urn:xmpp:blocking'><item jid='weiss@remote.test'/></block></iq>",
    "<message [to='$bare' type='chat'|to='$room' type='groupchat'] id='c$n'><body>c</body><[retract xmlns='urn:xmpp:message-retract:1'|replace xmlns='urn:xmpp:message-correct:0'] id='$n'/></message>",
    "<iq to='$bare' id='$n' type='[get|set]'><query xmlns='jabber:iq:roster'><item jid='x@[a|b].example.test' subscription='both'/></query></iq>",
    "<message to='example.test' id='$n'><privilege xmlns='urn:xmpp:privilege:2'><forwarded xmlns='urn:xmpp:forward:0'><message xmlns='jabber:client' from='$bare' to='x@[a|b].example.test' type='chat'><body>$n</body></message></forwarded></privilege></message>",
];

/// What users of another server send.
const REMOTE: &[&str] = &[
    "<message to='$nick@example.test' id='$n' type='chat'><body>$n</body></message>",
    "<presence to='$nick@example.test'[| type='subscribe'| type='subscribed'| type='probe']/>",
    "<iq to='$nick@example.test/[r|s]' id='$n' type='result'/>",
    "<presence to='$room/[eve|eve🙂]'><x xmlns='http://jabber.org/protocol/muc'/></presence>",
];

impl Traffic {
    pub(super) fn start_level_7(&mut self) {
        self.stanzas.extend(LOCAL.repeat(2));
        self.harness.change_federation(vec![
            Change::Mode(DOMAIN.to_owned(), Mode::Open),
            Change::Service(ROOMS.to_owned(), true),
        ]);
    }

    pub(super) fn level_7_step(&mut self) {
        let (user, other) = (jid(self.one_of(&USERS)), jid(self.one_of(&USERS)));
        let room = self.one_of(&["hall", "den"]);
        let room_jid = Jid::parse(&format!("{room}@{ROOMS}")).expect("a JID");
        let (flag, remote) = (self.below(3) > 0, "remote.test".to_owned());

        let command: Command<'_> = match self.below(200) {
            0 | 1 => return subscribe(&mut self.harness, "shop", "message.* user.* room.*", &[]),
            2 if !flag => applications::Command::Remove("shop".to_owned()).into(),
            3..6 => {
                let bridge = self.one_of(&["a", "b"]);
                gateways::Command::Set(format!("{bridge}.{DOMAIN}"), flag).into()
            }
            6..10 => groups::Command::Put(groups::Change {
                domain: DOMAIN.to_owned(),
                name: self.one_of(&["sales", "staff"]).to_owned(),
                everyone: Some(!flag),
                add_rooms: vec![room_jid],
                remove_rooms: Vec::new(),
            })
            .into(),
            10..14 => groups::Command::SetMember {
                user,
                group: "sales".to_owned(),
                is_member: flag,
            }
            .into(),
            14..18 => self.put_room(room, &other, flag),
            18..21 => roster::Command::Put {
                user,
                contact: other,
                name: None,
                groups: None,
                is_mutual: flag,
            }
            .into(),
            21 => invitations::Command::CreateWithWelcome {
                hash: invitations::TokenHash(self.random.into()),
                address: jid("new"),
                seconds: 86_400,
                membership: xmpp_core::modules::shared_roster::Membership::default(),
                rooms: vec![room_jid],
            }
            .into(),
            22 => Account::Disable(user, DisabledBy::Import).into(),
            23 => web_client::Command::Enable(flag).into(),
            24 => web_client::Command::SetOrganization(flag.then(|| "Shop".to_owned())).into(),
            25 => shared_certificate::Command::Put(shared_certificate::Certificate {
                chain: "chain".to_owned(),
                key: b"sealed".to_vec(),
            })
            .into(),
            26 => rules::Command::HasTokens(flag).into(),
            27 => {
                let certificate = flag.then(|| "certificate".to_owned());
                federation::Command(vec![Change::Trust(remote, certificate)]).into()
            }
            28 | 29 => federation::Command(vec![Change::Block(remote, !flag)]).into(),
            30 | 31 => {
                let local = DOMAIN.to_owned();
                remote_presence::Command::StreamLost { local, remote }.into()
            }
            32..38 => self.post(&other, flag),
            38..42 => self.post(&room_jid, flag),
            42..70 => return self.receive(),
            _ => return,
        };
        self.harness.propose(1, &command);
    }

    /// Makes a room private, and bans a user from it.
    fn put_room(&self, room: &str, banned: &Jid, flag: bool) -> Command<'static> {
        let change = RoomChange {
            expected: self.harness.router.room(room).map(|it| it.settings.clone()),
            settings: RoomSettings {
                persistent: true,
                members_only: true,
                public: false,
                shows_addresses: true,
                ..RoomSettings::default()
            },
            affiliations: vec![(banned.to_string(), Affiliation::Outcast)],
        };
        let extras = muc::RoomExtras {
            archived: Some(flag),
            ban_reasons: [(banned.to_string(), "spam".to_owned())].into(),
        };

        muc::Command::PutWithBookmark {
            room: room.to_owned(),
            change,
            extras,
            bookmark: flag,
        }
        .into()
    }

    /// A message without a session, whose key may be used already.
    fn post(&mut self, to: &Jid, is_of_user: bool) -> Command<'static> {
        let from = match is_of_user {
            true => author(self.one_of(&USERS)),
            false => administrator(),
        };
        let key = sending::Key {
            caller: "shop".to_owned(),
            hash: self.below(8) as u64,
            request: sending::hash(&[to.as_str()]),
        };

        let attempt = (self.harness.index, Some(key));
        send(None, &from, attempt, to.as_str(), ("news", ""))
    }

    fn receive(&mut self) {
        let from = self.one_of(&["eve@remote.test/r", "weiß@remote.test/r"]);
        let template = self.one_of(REMOTE);
        let text = self.fill(template, from);
        self.harness.receive(&[&text]);
    }
}
