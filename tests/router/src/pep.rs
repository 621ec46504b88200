//! PEP, and all that rests on it. The tests of each subject are in the files of this folder.

mod access;
mod avatars;
mod bookmarks;
mod disclosures;
mod display_names;
mod expiry;
mod items;
mod markers;
mod notifications;
pub(super) mod service;

use std::ops::{Deref, DerefMut};

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::rooms::{Fixture, full, session};
use super::*;
use xmpp_core::modules::pep;
use xmpp_core::modules::store::{self, Model};
use xmpp_core::stanza::RoutedStanza;

const ANN: &str = "ann@example.test";
const NOBODY: &str = "nobody@example.test";
const PUBSUB: &str = "http://jabber.org/protocol/pubsub";
const OPEN: &[(&str, &str)] = &[("access_model", "open")];

/// The four users at a cluster with PEP, and its store.
struct World {
    fixture: Fixture,
    model: Model,
}

impl Deref for World {
    type Target = Fixture;

    fn deref(&self) -> &Fixture {
        &self.fixture
    }
}

impl DerefMut for World {
    fn deref_mut(&mut self) -> &mut Fixture {
        &mut self.fixture
    }
}

/// Each test also shows that the state it has led to is counted rightly, and survives a snapshot.
impl Drop for World {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            let router = &self.harness.router;
            assert_eq!(&restored(&snapshot(router)).expect("whole"), router);
            assert_eq!(router.unaccounted(), 0);
            testing::check_sizes(router);
        }
    }
}

impl World {
    fn new() -> Self {
        Self::of(Fixture::new())
    }

    fn of(mut fixture: Fixture) -> Self {
        fixture.harness.start_store();
        fixture
            .harness
            .propose(1, &pep::Command::Enable(true).into());
        Self {
            fixture,
            model: Model::default(),
        }
    }

    /// Ann lets this user see her presence.
    fn befriend(&mut self, user: &str) {
        self.say(user, "presence", &format!("to='{ANN}' type='subscribe'>"));
        self.say(
            "ann",
            "presence",
            &format!("to='{}' type='subscribed'>", bare(user)),
        );
    }

    fn serve(&mut self) {
        self.fixture.harness.serve_store(&mut self.model);
    }

    /// What a user has got since the last call, once the store has answered.
    fn got(&mut self, user: &str) -> Vec<RoutedStanza> {
        self.serve();
        let all = self
            .harness
            .session(session(user))
            .queue
            .after(0)
            .map(|it| it.stanza.clone())
            .collect();
        self.heard(user);
        all
    }

    /// The events among that, each as `owner node what`.
    fn events(&mut self, user: &str) -> Vec<String> {
        self.got(user).iter().filter_map(event).collect()
    }

    /// The payload of the answer, or the conditions of its error. Other stanzas stay in the queue.
    fn request(&mut self, user: &str, kind: &str, to: &str, payload: &str) -> String {
        let id = self.ask(user, kind, to, payload);
        self.serve();
        self.answer_to(user, &id).expect("an answer")
    }

    fn answer_to(&self, user: &str, id: &str) -> Option<String> {
        let mut queue = self.harness.session(session(user)).queue.after(0);
        queue
            .find(|it| it.stanza.id().as_deref() == Some(id))
            .map(|it| content(&it.stanza))
    }

    fn pubsub(&mut self, user: &str, kind: &str, to: &str, action: &str) -> String {
        self.request(
            user,
            kind,
            to,
            &format!("<pubsub xmlns='{PUBSUB}'>{action}</pubsub>"),
        )
    }

    /// A request of Ann as the owner.
    fn manage(&mut self, kind: &str, action: &str) -> String {
        self.request(
            "ann",
            kind,
            ANN,
            &format!("<pubsub xmlns='{PUBSUB}#owner'>{action}</pubsub>"),
        )
    }

    /// Ann publishes an item. Returns the conditions of the error, if there is one.
    fn publish(&mut self, node: &str, id: &str, payload: &str, options: &[(&str, &str)]) -> String {
        let item = format!("<publish node='{node}'><item id='{id}'>{payload}</item></publish>");
        let answer = self.pubsub(
            "ann",
            "set",
            ANN,
            &format!("{item}<publish-options>{}</publish-options>", form(options)),
        );
        if answer.starts_with('<') {
            String::new()
        } else {
            answer
        }
    }

    /// The ids of the items of Ann's node, or the conditions of the error.
    fn ids(&mut self, user: &str, node: &str) -> String {
        ids(&self.pubsub(user, "get", ANN, &format!("<items node='{node}'/>")))
    }

    /// A client becomes available with these interests. Returns whether the server had to ask for
    /// them.
    fn log_in(&mut self, user: &str, nodes: &[&str]) -> bool {
        self.heard(user);
        announce(self, user, &hash_of(nodes), nodes)
    }
}

/// Ann publishes an item, and her client has an interest. The cluster must have a store.
pub(super) fn use_pep(fixture: &mut Fixture) {
    fixture
        .harness
        .propose(1, &pep::Command::Enable(true).into());
    announce(fixture, "ann", &hash_of(&["n"]), &["n"]);
    let publish =
        format!("<pubsub xmlns='{PUBSUB}'><publish node='n'><item><p/></item></publish></pubsub>");
    fixture.ask("ann", "set", ANN, &publish);
}

/// Sends a presence with a hash, and answers the server's question by these interests. Returns
/// whether there was one.
fn announce(fixture: &mut Fixture, user: &str, hash: &str, nodes: &[&str]) -> bool {
    let before = fixture.harness.session(session(user)).queue.len();
    fixture.say(
        user,
        "presence",
        &format!(
            "><c xmlns='{}' hash='sha-1' node='urn:app' ver='{hash}'/>",
            ns::CAPABILITIES
        ),
    );
    let mut queue = fixture
        .harness
        .session(session(user))
        .queue
        .after(0)
        .skip(before);
    let Some(id) = queue
        .find(|it| it.stanza.kind == Kind::Iq)
        .and_then(|it| it.stanza.id().map(String::from))
    else {
        return false;
    };
    drop(queue);
    let features = nodes
        .iter()
        .map(|it| format!("<feature var='{it}+notify'/>"))
        .collect::<Vec<_>>()
        .concat();
    let query = format!(
        "<query xmlns='{}'><identity category='client' type='pc'/>{features}</query>",
        ns::DISCO_INFO
    );
    fixture.say(
        user,
        "iq",
        &format!("to='{DOMAIN}' id='{id}' type='result'>{query}"),
    );
    true
}

fn hash_of(nodes: &[&str]) -> String {
    let mut features: Vec<String> = nodes.iter().map(|it| format!("{it}+notify<")).collect();
    features.sort();
    BASE64_STANDARD.encode(digest(
        &SHA1_FOR_LEGACY_USE_ONLY,
        format!("client/pc//<{}", features.concat()).as_bytes(),
    ))
}

fn bare(user: &str) -> String {
    format!("{user}@{DOMAIN}")
}

fn form(fields: &[(&str, &str)]) -> String {
    let fields = fields
        .iter()
        .map(|(var, value)| format!("<field var='pubsub#{var}'><value>{value}</value></field>"));
    format!(
        "<x xmlns='jabber:x:data' type='submit'>{}</x>",
        fields.collect::<Vec<_>>().concat()
    )
}

/// A payload with so many bytes of this text.
fn payload(text: &str, bytes: usize) -> String {
    format!("<p xmlns='urn:p'>{}</p>", text.repeat(bytes / text.len()))
}

fn content(stanza: &RoutedStanza) -> String {
    match stanza.children().next() {
        Some(error) if error.name == "error" => {
            let names: Vec<&str> = error
                .children()
                .map(|it| it.name)
                .filter(|it| *it != "text")
                .collect();
            names.join(" ")
        }
        other => other.map_or("", |it| it.whole).to_owned(),
    }
}

fn ids(answer: &str) -> String {
    let ids: Vec<&str> = answer
        .split("<item id='")
        .skip(1)
        .filter_map(|it| it.split('\'').next())
        .collect();
    if answer.starts_with('<') {
        ids.join(" ")
    } else {
        answer.to_owned()
    }
}

fn event(stanza: &RoutedStanza) -> Option<String> {
    let what = stanza
        .children()
        .find(|it| it.name == "event")?
        .children()
        .next()?;
    assert_eq!(stanza.stanza_type().as_deref(), Some("headline"));
    let said = what.children().next().map_or_else(
        || what.name.to_owned(),
        |it| {
            format!(
                "{}{}",
                if it.name == "item" { '+' } else { '-' },
                it.value("id").expect("an id")
            )
        },
    );
    Some(format!(
        "{} {} {said}",
        stanza.from()?.split('@').next()?,
        what.value("node")?
    ))
}
