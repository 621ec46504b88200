//! Random traffic with what level 8 has brought: the publish-subscribe service, closed domains,
//! self-service, the sources of groups, conversations, and readings of the clocks.

use super::super::accounts::jid;
use super::super::reach::{closing, opening};
use super::super::self_service::allowing;
use super::super::sending::{author, command as send};
use super::*;
use xmpp_core::hashed_token::Mechanism;
use xmpp_core::modules::archive::FoundMessage;
use xmpp_core::modules::invitations::TokenHash;
use xmpp_core::modules::pubsub::{self, Action, Order};
use xmpp_core::modules::shared_roster::{Membership, Source};
use xmpp_core::modules::store::Query;
use xmpp_core::modules::{
    abuse, applications, clock, conversations, devices, federation, groups, incarnation,
    invitations, operator_records, origins, pep, sending, transfer,
};
use xmpp_core::user_agent::{DeviceId, UserAgent};

/// The sections that level 8 has added.
pub(super) const SECTIONS: [&str; 5] = [
    "clock",
    "operator_records",
    "pubsub",
    "reach",
    "self_service",
];

const SERVICE: &str = "pubsub.example.test";
const ITEM: &str = "<p xmlns='urn:p'/>";
/// The milliseconds by which the clocks are set back.
const STEP_BACK: u64 = 2 * 86_400_000;

/// What clients and bridges send, in the form of [`STANZAS`].
const LOCAL: &[&str] = &[
    "<iq to='pubsub.example.test' id='$n' type='set'><pubsub xmlns='http://jabber.org/protocol/pubsub'>[<create node='n[1|2|3]'/>|<subscribe node='n[1|2]' jid='$own'/>|<subscribe node='n1' jid='$own'/>|<unsubscribe node='n[1|2]' jid='$own'/>]</pubsub></iq>",
    "<iq to='pubsub.example.test' id='$n' type='set'><pubsub xmlns='http://jabber.org/protocol/pubsub'>[<publish node='n[1|2]'><item id='$n'><p xmlns='urn:p'/></item></publish>|<retract node='n[1|2]'><item id='$n'/></retract>]</pubsub></iq>",
    "<iq to='pubsub.example.test' id='$n' type='set'><pubsub xmlns='http://jabber.org/protocol/pubsub#owner'>[<purge node='n[1|2]'/>|<delete node='n[2|3]'/>|<affiliations node='n[1|2]'><affiliation jid='$bare' affiliation='[publisher|member|outcast|none]'/></affiliations>]</pubsub></iq>",
    "<iq to='pubsub.example.test' id='$n' type='get'>[<pubsub xmlns='http://jabber.org/protocol/pubsub'>[<items node='n[1|2]'/>|<subscriptions/>|<affiliations/>]</pubsub>|<query xmlns='http://jabber.org/protocol/disco#[info|items]'[| node='n1']/>]</iq>",
    "<iq to='search.example.test' id='$n' type='[get|set|set]'><query xmlns='jabber:iq:search'><nick>$nick</nick></query></iq>",
    "<iq to='$own' id='$n' type='get'>[<conversations xmlns='urn:xmppcluster:conversations:0'/>|<ping xmlns='urn:xmpp:ping'/>]</iq>",
    "<message [to='$bare' type='chat'|to='$room' type='groupchat'] id='$n'>[<displayed xmlns='urn:xmpp:chat-markers:0' id='$n'/>|<body>r</body><reply xmlns='urn:xmpp:reply:0' to='$bare' id='$n'/>]</message>",
    "<iq to='$to' id='$n' type='set'><jingle xmlns='urn:xmpp:jingle:1' action='session-initiate' sid='$n'/></iq>",
];

fn set_service(is_on: bool, creators: Vec<String>) -> Command<'static> {
    let settings = pubsub::Settings {
        is_on,
        creators,
        is_paused: false,
    };
    pubsub::Command::Set(settings).into()
}

impl Traffic {
    pub(super) fn start_level_8(&mut self) {
        self.stanzas.extend(LOCAL.repeat(2));
        self.harness.propose(1, &set_service(true, Vec::new()));
        self.harness.propose(1, &allowing(DOMAIN, true));
    }

    /// Other steps skip days, so once the clocks are read, most expiry is on hold.
    pub(super) fn level_8_step(&mut self, store: &Model, reads_clocks: bool) {
        let name = self.one_of(&USERS);
        let (user, other) = (jid(name), jid(self.one_of(&USERS)));
        let flag = self.below(3) > 0;

        let command: Command<'_> = match self.below(200) {
            0 => set_service(flag, vec![user.to_string()]),
            1 | 2 => set_service(true, Vec::new()),
            3..13 => self.order(user, other, flag),
            13 | 14 => self.import_node(&user, flag),
            15 => {
                let change = federation::Change::Service(SERVICE.to_owned(), flag);
                federation::Command(vec![change]).into()
            }
            16 => closing(DOMAIN, flag, &[user.as_str()]),
            17..21 => opening(DOMAIN),
            21 | 22 => allowing(DOMAIN, flag),
            23 => return self.remove_own_account(),
            24 | 25 => invitations::Command::CreateMultiUse {
                hash: TokenHash(self.below(2) as u128),
                address: Jid::parse(DOMAIN).expect("a JID"),
                seconds: 90 * 86_400,
                membership: Membership::default(),
                rooms: Vec::new(),
                uses: 2,
            }
            .into(),
            26 | 27 => invitations::Command::Redeem {
                hash: TokenHash(self.below(2) as u128),
                user: jid(&format!("new{}", self.harness.index)),
                sealed: b"sealed".to_vec(),
                max_users: 99,
            }
            .into(),
            28..42 => self.change_group(user, flag).into(),
            42 | 43 => self.put_hook(user, other, flag),
            44 | 45 => applications::Command::Refused {
                name: "hook".to_owned(),
                cause: "no text".to_owned(),
            }
            .into(),
            46..49 => {
                let token = applications::TokenHash::of("hook");
                let attempt = (self.harness.index, None);
                send(
                    Some(token),
                    &author(name),
                    attempt,
                    other.as_str(),
                    ("alert", ""),
                )
            }
            49..52 => operator_records::Command::Put {
                name: "users".to_owned(),
                part: self.below(2) as u16,
                sealed: b"sealed".to_vec(),
                more: !flag,
            }
            .into(),
            52 => operator_records::Command::Remove("users".to_owned()).into(),
            53..56 => pep::Command::SetProfile(Box::new(pep::profile::Change {
                user,
                nickname: Some(self.one_of(&["Nick", ""]).to_owned()),
                avatar: flag.then(|| ("image/png".to_owned(), "YWJj".to_owned())),
            }))
            .into(),
            56 | 57 => self.log_in_browser(name),
            58 => incarnation::Command::Rename {
                user,
                new: jid(&format!("renamed{}", self.harness.index)),
                expected: self.harness.router.user(name).map_or(0, User::generation),
                sealed: b"resealed".to_vec(),
            }
            .into(),
            59 => Command::NodeSilent {
                node: 2 + self.below(2) as u64,
                run: 1,
            },
            60..70 => return self.mark_or_delete(store, user, other, flag),
            70 if reads_clocks => {
                let now = self.harness.index * 1000;
                self.harness.stopped = Some(now.saturating_sub(STEP_BACK));
                self.read_clocks(true)
            }
            71..81 if reads_clocks => {
                self.harness.stopped = None;
                let is_agreed = self.below(8) > 0;
                self.read_clocks(is_agreed)
            }
            _ => return,
        };
        self.harness.propose(1, &command);
    }

    fn read_clocks(&self, is_agreed: bool) -> Command<'static> {
        let time = self.harness.stopped.unwrap_or(self.harness.index * 1000);
        clock::Reading { time, is_agreed }.into()
    }

    /// An administrator or a user changes a node without a session.
    fn order(&mut self, user: Jid, other: Jid, flag: bool) -> Command<'static> {
        let id = self.one_of(&["1", "2", "3"]).to_owned();
        let action = match self.below(10) {
            0 => Action::Remove,
            1 => Action::Retract { id },
            2..6 => Action::Publish {
                id,
                payload: ITEM.to_owned(),
            },
            _ => {
                let access = self.one_of(&["open", "open", "whitelist"]);
                Action::Set {
                    fields: vec![("pubsub#access_model".to_owned(), access.to_owned())],
                    affiliations: vec![
                        (user.clone(), Some(pubsub::Affiliation::Owner)),
                        (other.clone(), Some(pubsub::Affiliation::Publisher)),
                    ],
                    subscriptions: vec![(other, flag)],
                }
            }
        };

        sending::Command::Pubsub {
            token: None,
            author: match flag {
                true => Jid::parse(DOMAIN).expect("a JID"),
                false => user,
            },
            attempt: self.harness.index,
            key: None,
            order: Order {
                service: SERVICE.to_owned(),
                node: self.one_of(&["n1", "n1", "n2"]).to_owned(),
                action,
            },
        }
        .into()
    }

    fn import_node(&self, owner: &Jid, keeps_withdrawn: bool) -> Command<'static> {
        let merge = origins::NodeMerge {
            service: Jid::parse(SERVICE).expect("a JID"),
            node: transfer::ServiceNode {
                name: "n3".to_owned(),
                config: BTreeMap::new(),
                affiliations: [(owner.to_string(), pubsub::Affiliation::Owner)].into(),
                subscribers: [owner.to_string()].into(),
            },
            keeps_withdrawn,
            is_outdated: false,
        };
        origins::Command::MergeNode(merge.into()).into()
    }

    /// A client deletes its account (XEP-0077).
    fn remove_own_account(&mut self) {
        let Some((session, stream, node, name)) = self.attached() else {
            return;
        };
        if name.local().is_some() {
            let text = format!(
                "<iq from='{name}' to='{DOMAIN}' id='r' type='set'>\
                 <query xmlns='jabber:iq:register'><remove/></query></iq>"
            );
            self.harness.push(node, &pack(session, stream, &[&text]));
        }
    }

    fn change_group(&mut self, user: Jid, flag: bool) -> groups::Command {
        let (domain, group) = (DOMAIN.to_owned(), self.one_of(&["sales", "staff", "trade"]));
        let source = [Source::Hand, Source::Manifest][self.below(2)];
        match self.below(12) {
            0..4 => groups::Command::Grant {
                user,
                group: group.to_owned(),
                source,
            },
            4 | 5 => groups::Command::Revoke {
                user,
                group: group.to_owned(),
                sources: [source].into(),
            },
            6..9 => {
                let reported = groups::DirectoryGroup {
                    id: self.one_of(&["1", "2"]).to_owned(),
                    label: group.to_owned(),
                    name: group.to_owned(),
                };
                groups::Command::Sync {
                    user,
                    source: Source::Ldap,
                    name: flag.then(|| "Name".to_owned()),
                    groups: Some(vec![reported]),
                }
            }
            9 => groups::Command::Adopt {
                domain,
                source: flag.then_some(Source::Ldap),
            },
            10 => groups::Command::Rename {
                domain,
                name: group.to_owned(),
                new_name: self.one_of(&["trade", "board"]).to_owned(),
            },
            _ => groups::Command::SetListed {
                domain,
                name: group.to_owned(),
                is_listed: !flag,
            },
        }
    }

    fn put_hook(&self, user: Jid, post_to: Jid, private_rooms: bool) -> Command<'static> {
        let old = applications::get(&self.harness.router, "hook");
        let application = applications::Application {
            name: "hook".to_owned(),
            user: Some(user),
            post_to: Some(post_to),
            tokens: vec![applications::TokenHash::of("hook")],
            ..old.cloned().unwrap_or_default()
        };
        applications::Command::PutWithPrivacy {
            application: Box::new(application),
            events: None,
            adopts_user: true,
            max_users: 99,
            private_rooms,
        }
        .into()
    }

    fn log_in_browser(&mut self, name: &str) -> Command<'static> {
        let (user, device) = (jid(name), DeviceId(self.below(2) as u64));
        let router = &self.harness.router;
        let tokens = devices::tokens(router, user.as_str(), device);
        let login = devices::Login {
            generation: router.user(name).map_or(0, User::generation),
            agent: UserAgent {
                id: device,
                software: "Browser".to_owned(),
                name: String::new(),
            },
            expected: tokens.first().map(|it| it.nonce),
            used: None,
            invalidate: false,
            issued: Some((self.harness.index, Mechanism::Unbound)),
            user,
        };
        devices::Command::LogInBrowser(Box::new(login)).into()
    }

    /// The last message in the archive of a user is marked as read, or deleted for everyone.
    fn mark_or_delete(&mut self, store: &Model, user: Jid, with: Jid, is_read: bool) {
        let router = &self.harness.router;
        let owner = user.entity().expect("a user");
        let Some(archive) = transfer::archive_of(router, owner) else {
            return;
        };
        let rows = store.query(&Query::of(archive)).map(|it| it.rows);
        let Some(row) = rows.ok().and_then(|mut it| it.pop()) else {
            return;
        };

        let command: Command<'_> = if is_read {
            conversations::Command::MarkRead {
                expected: conversations::Version::of(router, owner, with.as_str()),
                user: user.clone(),
                with,
                id: row.id.to_string(),
                chunks: Vec::new(),
            }
            .into()
        } else if let Some(found) = FoundMessage::of_row(archive, &row) {
            abuse::Command::Delete {
                owner: user.clone(),
                object: abuse::Object::message(router, found).announced(),
                expected: abuse::deletions(router),
            }
            .into()
        } else {
            return;
        };
        self.harness.propose(1, &command);
    }
}
