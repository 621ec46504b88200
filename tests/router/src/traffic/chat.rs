//! Random traffic with all that level 5 has brought: the store, archives, PEP, push, files,
//! domains, room services, and the commands that change or remove them. Days pass, so that
//! retentions end.

use super::*;
use xmpp_core::modules::accounts::{Command as Account, DisabledBy};
use xmpp_core::modules::muc::{self, RoomService, ServicePolicy};
use xmpp_core::modules::store::{Data, Model};
use xmpp_core::modules::{archive, pep, push, upload};

/// The stanzas of chat, in the form of [`STANZAS`].
const CHAT: &[&str] = &[
    "<message to='[ann|bob|cat|dan]@example.test' id='$n' type='chat'><body>$n</body></message>",
    "<iq to='[$own|$room]' id='$n' type='set'><query xmlns='urn:xmpp:mam:2'>[|<set xmlns='http://jabber.org/protocol/rsm'><max>$n</max><before/></set>]</query></iq>",
    "<iq to='$own' id='$n' type='set'><prefs xmlns='urn:xmpp:mam:2' default='[always|always|roster|never]'/></iq>",
    "<iq to='$own' id='$n' type='set'><pubsub xmlns='http://jabber.org/protocol/pubsub'>[<publish node='urn:$n'><item id='$n'><p xmlns='urn:p'/></item></publish>|<retract node='urn:$n'><item id='$n'/></retract>]</pubsub></iq>",
    "<iq to='[$own|$bare]' id='$n' type='get'>[<pubsub xmlns='http://jabber.org/protocol/pubsub'><items node='urn:$n'/></pubsub>|<vCard xmlns='vcard-temp'/>]</iq>",
    "<iq to='$own' id='$n' type='set'><vCard xmlns='vcard-temp'><FN>$n</FN></vCard></iq>",
    "<iq to='$own' id='$n' type='set'><[enable|enable|disable] xmlns='urn:xmpp:push:0' jid='a.example.test' node='$n'/></iq>",
    "<iq to='upload.example.test' id='$n' type='get'><request xmlns='urn:xmpp:http:upload:0' filename='$n.png' size='100'/></iq>",
    "<presence to='hall@rooms.test/$nick'><x xmlns='http://jabber.org/protocol/muc'/></presence>",
    "<message to='[hall@rooms.test|$room]' id='$n' type='groupchat'><body>$n</body></message>",
];

/// Each entry takes a second.
const DAY: u64 = 86_400;

fn set_archive(is_on: bool, days: Option<u32>) -> Command<'static> {
    let settings = archive::Settings {
        is_on,
        days,
        daily_bytes: None,
    };
    archive::Command::Set(settings).into()
}

pub(super) fn set_upload(days: u32) -> Command<'static> {
    let settings = upload::Settings {
        url: "https://chat.test".to_owned(),
        file_bytes: 1 << 10,
        daily_bytes: 1 << 20,
        total_bytes: 1 << 20,
        days,
        has_bucket: false,
        sealed: b"sealed".to_vec(),
    };
    upload::Command::Set(settings, upload::Keys(5)).into()
}

fn put_service() -> Command<'static> {
    let policy = ServicePolicy {
        unlocked: true,
        ..ServicePolicy::default()
    };
    muc::Command::PutService(RoomService::new("rooms.test", 7, &[], &[]).into(), policy).into()
}

impl Traffic {
    pub(super) fn start_chat(&mut self) {
        // The twins have a clock of their own, and no store.
        self.harness.twins = None;
        self.stanzas.extend(CHAT.repeat(2));
        self.harness.start_store();
        for command in [
            set_archive(true, None),
            set_upload(3),
            put_service(),
            pep::Command::Enable(true).into(),
            push::Command::Enable(true).into(),
        ] {
            self.harness.propose(1, &command);
        }
    }

    /// What administrators, the leader and the stores do between the steps of clients.
    pub(super) fn chat_step(&mut self, store: &mut Model) {
        let name = self.one_of(&USERS);
        let (user, days) = (accounts::jid(name), 1 + self.below(4) as u32);
        let command = match self.below(150) {
            0 => set_archive(days > 1, Some(days)),
            1 => set_archive(true, None),
            2 if days == 1 => upload::Command::Stop.into(),
            2 | 3 => set_upload(days),
            4 => Account::Disable(user, DisabledBy::Administrator).into(),
            5..9 => Account::Enable(user).into(),
            9 => muc::Command::RemoveService("rooms.test".to_owned()).into(),
            10 | 11 => put_service(),
            12 => Command::ServeRooms {
                domain: self.one_of(&[ROOMS, ROOMS, "", "rooms.test"]),
                salt: 7,
                creators: Vec::new(),
                owners: Vec::new(),
            },
            13 => Command::PutDomain {
                name: "other.test",
                settings: (days > 2).then(|| Domain { sealed: vec![1] }),
                ends_anonymous: false,
            },
            14 => shared_roster::set(name, &["sales"]),
            15 => accounts::admit(name, None, "subject"),
            16 | 17 => {
                self.harness.index += DAY;
                Command::Tick
            }
            18..30 => Command::Tick,
            30..45 => return self.upload(),
            45..75 => return self.harness.serve_store(store),
            _ => return,
        };
        self.harness.propose(1, &command);
    }

    fn upload(&mut self) {
        let slots = upload::uploads(&self.harness.router).slots();
        let Some(file) = slots.keys().next_back().copied() else {
            return;
        };
        for command in [
            upload::Command::Begin(file, 1),
            upload::Command::Part(file, 1, 0, Data(vec![7; 100].into())),
        ] {
            self.harness.propose(1, &command.into());
        }
    }
}
