//! A harness with clients in several domains.

use super::rooms::told;
use super::*;
use xmpp_core::modules::muc::{self, RoomService, ServicePolicy};
use xmpp_core::stanza::RoutedStanza;

/// Clients of any domain, each known by its localpart.
pub(super) struct Clients {
    pub(super) harness: Harness,
    /// The session and the stream of each.
    pub(super) all: BTreeMap<String, (u128, u64)>,
}

impl Clients {
    pub(super) fn new(domains: &[&str]) -> Self {
        let mut clients = Self {
            harness: Harness::new(),
            all: BTreeMap::new(),
        };
        clients.harness.raise();
        domains
            .iter()
            .for_each(|name| clients.put_domain(name).expect("new"));
        clients
    }

    pub(super) fn configure(&mut self, command: &Command<'_>) -> Result<(), ConfigureError> {
        self.harness.take_events();
        self.harness.propose(1, command);
        let decided = self
            .harness
            .take_events()
            .into_iter()
            .find_map(|it| match it {
                ApplyEvent::Configured { result, .. } => Some(result),
                _ => None,
            });
        decided.expect("a decision")
    }

    pub(super) fn put_domain(&mut self, name: &str) -> Result<(), ConfigureError> {
        self.configure(&Command::PutDomain {
            ends_anonymous: false,
            name,
            settings: Some(Domain { sealed: vec![1] }),
        })
    }

    pub(super) fn serve(
        &mut self,
        domain: &str,
        owners: &[&str],
        policy: ServicePolicy,
    ) -> Result<(), ConfigureError> {
        self.configure(
            &muc::Command::PutService(RoomService::new(domain, 7, owners, owners).into(), policy)
                .into(),
        )
    }

    /// Binds a session of a new user, who is anonymous or has a password.
    pub(super) fn connect(&mut self, jid: &str, is_anonymous: bool) {
        let number = self.all.len() as u128 + 1;
        let session = id(number);
        let generation = testing::next_generation(&self.harness.router);
        let bind = if is_anonymous {
            Command::BindTemporary {
                session,
                username: jid,
                claims: AnonymousClaims::default(),
                max: 2000,
                max_per_origin: 2000,
            }
        } else {
            self.configure(&Command::PutUser {
                name: jid,
                expected: 0,
                sealed: b"sealed",
                max_users: 99,
            })
            .expect("new");
            Command::BindResource {
                session,
                username: jid,
                generation,
                resource: "r",
                on_conflict: OnConflict::Refuse,
                max: 1,
            }
        };
        let stream = self.harness.propose(2, &bind);
        self.all.insert(
            jid.split('@').next().expect("a name").to_owned(),
            (number, stream),
        );
    }

    pub(super) fn jid(&self, name: &str) -> String {
        self.harness.session(self.all[name].0).name.to_string()
    }

    /// Sends a stanza; `rest` is what follows `from` in it.
    pub(super) fn say(&mut self, name: &str, kind: &str, rest: &str) {
        let ((session, stream), from) = (self.all[name], self.jid(name));
        self.harness.send(
            2,
            session,
            stream,
            &[&format!("<{kind} from='{from}' {rest}</{kind}>")],
        );
    }

    pub(super) fn enter(&mut self, name: &str, room: &str, more: &str) {
        self.say(
            name,
            "presence",
            &format!("to='{room}/{name}'><x xmlns='{}'/>{more}", ns::MUC),
        );
    }

    /// Takes what a client has got since the last call.
    pub(super) fn take(&mut self, name: &str) -> Vec<RoutedStanza> {
        let (session, stream) = self.all[name];
        let queue = &self.harness.session(session).queue;
        let (found, end) = (
            queue.after(0).map(|it| it.stanza.clone()).collect(),
            queue.end(),
        );
        self.harness.acknowledge(2, session, stream, end);
        found
    }

    pub(super) fn heard(&mut self, name: &str) -> Vec<String> {
        self.take(name).iter().map(told).collect()
    }

    /// Takes what a client has got since the last call, as one text.
    pub(super) fn read(&mut self, name: &str) -> String {
        self.take(name)
            .iter()
            .map(|it| String::from_utf8_lossy(&it.bytes).into_owned())
            .collect()
    }

    pub(super) fn ask(&mut self, name: &str, kind: &str, to: &str, payload: &str) -> String {
        self.take(name);
        self.say(
            name,
            "iq",
            &format!("to='{to}' type='{kind}' id='q'>{payload}"),
        );
        self.read(name)
    }
}
