//! The publish-subscribe service. The tests of each subject are in the files of this folder.

mod disclosures;
mod imports;
mod nodes;
mod subscribers;

use xmpp_core::modules::pubsub::{self, Action, NodeId, Order, Settings};
use xmpp_core::modules::sending::{self, Verdict};

use super::*;

const SERVICE: &str = "pubsub.example.test";
/// The node of most tests.
const NODE: NodeId<'static> = NodeId {
    service: SERVICE,
    name: "n",
};

impl World {
    /// The service is on, PEP is off, and Ann owns [`NODE`] with these settings.
    fn with_node(settings: &[(&str, &str)]) -> Self {
        let mut world = Self {
            fixture: Fixture::new(),
            model: Model::default(),
        };
        world.harness.start_store();
        world.harness.propose(1, &switch(true, &[]));
        assert_eq!(world.create("ann", "n", settings), "");
        world
    }

    /// A request of the type `set`. Returns the conditions of the error, if there is one.
    fn act(&mut self, user: &str, action: &str) -> String {
        let answer = self.pubsub(user, "set", SERVICE, action);
        if answer.starts_with('<') {
            String::new()
        } else {
            answer
        }
    }

    /// A request in the namespace of owners.
    fn as_owner(&mut self, user: &str, kind: &str, action: &str) -> String {
        let payload = format!("<pubsub xmlns='{PUBSUB}#owner'>{action}</pubsub>");
        self.request(user, kind, SERVICE, &payload)
    }

    fn create(&mut self, user: &str, name: &str, settings: &[(&str, &str)]) -> String {
        self.act(
            user,
            &format!(
                "<create node='{name}'/><configure>{}</configure>",
                form(settings)
            ),
        )
    }

    fn reconfigure(&mut self, settings: &[(&str, &str)]) -> String {
        self.as_owner(
            "ann",
            "set",
            &format!("<configure node='n'>{}</configure>", form(settings)),
        )
    }

    fn grant(&mut self, jid: &str, affiliation: &str) -> String {
        let entry = format!("<affiliation jid='{jid}' affiliation='{affiliation}'/>");
        self.as_owner(
            "ann",
            "set",
            &format!("<affiliations node='n'>{entry}</affiliations>"),
        )
    }

    fn follow(&mut self, user: &str, jid: &str) -> String {
        self.act(user, &format!("<subscribe node='n' jid='{jid}'/>"))
    }

    fn put(&mut self, user: &str, id: &str) -> String {
        self.act(user, &publication(id, "<p xmlns='urn:p'/>"))
    }

    /// The ids of the items, or the conditions of the error.
    fn listed(&mut self, user: &str) -> String {
        ids(&self.pubsub(user, "get", SERVICE, "<items node='n'/>"))
    }

    /// A change without a session. Returns the condition of the error, if there is one.
    fn order(&mut self, author: &str, action: Action) -> String {
        let attempt = self.harness.index;
        let command = sending::Command::Pubsub {
            token: None,
            author: Jid::parse(author).expect("a JID"),
            attempt,
            key: None,
            order: Order {
                service: SERVICE.to_owned(),
                node: NODE.name.to_owned(),
                action,
            },
        };
        self.harness.propose(1, &command.into());

        match sending::verdict(&self.harness.router, attempt, None) {
            Some(Verdict::Sent(_)) => String::new(),
            Some(Verdict::Bounced(bounce)) => bounce.condition().as_str().to_owned(),
            other => format!("{other:?}"),
        }
    }
}

/// Ann creates a node, publishes to it and subscribes. The cluster must have a store.
pub(crate) fn use_service(fixture: &mut Fixture) {
    fixture.harness.propose(1, &switch(true, &[]));
    let subscribe = format!("<subscribe node='n' jid='{}'/>", full("ann"));
    for action in [
        "<create node='n'/>".to_owned(),
        publication("a", "<p/>"),
        subscribe,
    ] {
        fixture.ask("ann", "set", SERVICE, &wrapped(&action));
    }
}

fn switch(is_on: bool, creators: &[&str]) -> Command<'static> {
    let creators = creators.iter().map(ToString::to_string).collect();
    pubsub::Command::Set(Settings {
        is_on,
        creators,
        is_paused: false,
    })
    .into()
}

fn publication(id: &str, payload: &str) -> String {
    format!("<publish node='n'><item id='{id}'>{payload}</item></publish>")
}

fn wrapped(action: &str) -> String {
    format!("<pubsub xmlns='{PUBSUB}'>{action}</pubsub>")
}
