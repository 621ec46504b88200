//! The commands of administrators and nodes. The grammar has most of them as JSON; those that
//! depend on the state are made here.

use serde::Deserialize;
use xmpp_core::framer::Limits;
use xmpp_core::jid::Jid;
use xmpp_core::modules::archive::FoundMessage;
use xmpp_core::modules::clock::Reading;
use xmpp_core::modules::store::{Data, Query};
use xmpp_core::modules::{self, abuse, incarnation, sending, transfer, upload};
use xmpp_core::router::{Author, Command, Level};

use super::World;
use crate::choices::Choices;

impl World {
    /// Sends a rule with its first options, which must succeed.
    pub(crate) fn prepare(&mut self, rule: &str) {
        let first = &mut Choices::new(&[]);
        let line = crate::GRAMMAR.generate(rule, first);
        assert!(self.input(&line, first), "refused: {line}");
    }

    pub(super) fn command(&mut self, name: &str, argument: &str, choices: &mut Choices<'_>) {
        self.history.push(format!("!{name} {argument}"));
        let argument = &argument.replace("%deletions", &abuse::deletions(&self.router).to_string());
        let command = match name {
            "snapshot" => return self.check_snapshot(),
            "session" => return self.of_session(argument),
            "link" => return self.link(argument, choices),
            "put_file" => return self.put_file(choices),
            "delete_message" => return self.delete_message(argument, choices),
            "send_message" => return self.send_message(argument),
            "wait" => {
                self.now += 1000 * parse::<u64>(argument);
                Command::Tick
            }
            "read_clocks" => Reading {
                time: self.now,
                is_agreed: parse(argument),
            }
            .into(),
            "set_clock_back" => {
                self.now = self.now.saturating_sub(1000 * parse::<u64>(argument));
                Command::Tick
            }
            "raise" => Command::Raise {
                to: self.router.level().next().min(Level::NEWEST),
            },
            "put_user" => {
                let expected = self.router.user(argument).map_or(0, |it| it.generation());
                Command::PutUser {
                    name: argument,
                    expected,
                    sealed: b"s",
                    max_users: 100,
                }
            }
            "rename" => {
                let (user, new): (Jid, Jid) = parse(argument);
                let expected = self
                    .router
                    .user(user.as_str())
                    .map_or(0, |it| it.generation());
                let sealed = b"s".to_vec();
                incarnation::Command::Rename {
                    user,
                    new,
                    expected,
                    sealed,
                }
                .into()
            }
            "kernel" => parse(argument),
            "disabled_chat" => parse::<modules::store::disabled_chat::Selection>(argument).into(),
            "sizing" => modules::sizing::ExpectedUsers(parse(argument)).into(),
            module => of_module(module, argument),
        };
        self.propose(command);
    }

    /// An actor, and a command in which `%session` stands for the fields that name its stream. A
    /// module's name may precede it.
    fn of_session(&mut self, argument: &str) {
        let (actor, json) = argument.split_once(' ').expect(argument);
        if let Some(id) = self.session(actor)
            && let Some(session) = self.router.session(id)
        {
            let fields = format!(r#""session":{},"stream":{}"#, id.0, session.stream);
            let json = json.replace("%session", &fields);
            match json.split_once(' ').filter(|_| !json.starts_with('{')) {
                Some((module, json)) => self.propose(of_module(module, json)),
                None => self.propose(parse::<Command<'_>>(&json)),
            };
        }
    }

    /// An author, a recipient and a key as JSON, and then further children.
    fn send_message(&mut self, argument: &str) {
        let (json, xml) = argument.split_once(']').expect(argument);
        let (author, to, key): (Author, Jid, _) = parse(&format!("{json}]"));
        let draft = sending::Draft {
            from: &author.jid,
            to: &to,
            is_for_room: self.router.room_service_at(to.domain()).is_some(),
            text: "tea",
            xml,
        };

        if let Ok(mut stanza) = draft.compose(self.index, Limits::default()) {
            stanza.remove_forgeries(|it| self.router.is_local(it));
            let routed = stanza.to_routed();
            self.propose(sending::Command::Send {
                token: None,
                author,
                attempt: self.index,
                key,
                tag_len: routed.tag_len,
                message: Data(routed.bytes),
            });
        }
    }

    /// Signs the slots for a bucket, which answers their requests.
    pub(super) fn sign_slots(&mut self) {
        let files: Vec<_> = upload::uploads(&self.router)
            .slots()
            .keys()
            .copied()
            .collect();
        for file in files {
            self.propose(upload::Command::Sign(
                file,
                "https://bucket.test/?a&b".to_owned(),
            ));
        }
    }

    fn put_file(&mut self, choices: &mut Choices<'_>) {
        let slots = upload::uploads(&self.router).slots();
        if let Some((&file, slot)) = slots.iter().nth(choices.below(slots.len())) {
            let head = slot.head.clone();
            self.propose(upload::Command::Begin(file, 1));
            let is_stored =
                self.propose(upload::Command::Part(file, 1, 0, Data::copied(&[7; 100])));
            let owner = self
                .router
                .users_after("")
                .find(|it| upload::is_owner(&self.router, it.0, file));
            let owner = owner.and_then(|it| Jid::parse(it.0.as_str()).ok());
            if let Some(owner) = owner
                && is_stored
                && head.size == 100
                && choices.one_in(2)
            {
                self.delete(
                    owner,
                    abuse::Object::File(file, upload::Head { attempt: 1, ..head }),
                );
            }
        }
        self.sign_slots();
    }

    fn delete_message(&mut self, owner: &str, choices: &mut Choices<'_>) {
        self.serve_store(choices);
        let owner = Jid::parse(owner).expect(owner);
        let mut find = || {
            let collection = transfer::archive_of(&self.router, owner.entity()?)?;
            let rows = self.store.query(&Query::of(collection)).ok()?.rows;
            FoundMessage::of_row(collection, rows.get(choices.below(rows.len()))?)
        };
        if let Some(message) = find() {
            let object = abuse::Object::message(&self.router, message);
            let announces =
                self.router.level() >= Level::ANNOUNCED_DELETIONS && choices.below(2) == 1;
            self.delete(
                owner,
                if announces {
                    object.announced()
                } else {
                    object
                },
            );
        }
    }

    fn delete(&mut self, owner: Jid, object: abuse::Object) {
        let expected = abuse::deletions(&self.router);
        self.propose(abuse::Command::Delete {
            owner,
            object,
            expected,
        });
    }
}

fn of_module(name: &str, json: &str) -> Command<'static> {
    macro_rules! among {
        ($($module:ident)*) => {
            match name {
                $(stringify!($module) => parse::<modules::$module::Command>(json).into(),)*
                "jitsi_rules" => parse::<modules::jitsi::rules::Command>(json).into(),
                "pubsub" => parse::<modules::pubsub::Command>(json).into(),
                "local_accounts" => {
                    parse::<modules::accounts::local_accounts::Command>(json).into()
                }
                _ => panic!("add `{name}` to the modules with commands"),
            }
        };
    }
    among!(abuse accounts acme applications archive contact_addresses conversations devices erasure events federation gateways groups invitations jitsi muc operator_records origins password pep push reach references remote_presence retention roster self_service sending shared_certificate shared_roster sleep spam_reports store transfer upload web_accounts web_client)
}

fn parse<'a, T: Deserialize<'a>>(json: &'a str) -> T {
    serde_json::from_str(json).expect(json)
}
