//! What users can do with JIDs at other servers, and what those cannot do. The remote contact has
//! the same localpart as the local user.

mod closed;
mod crowding;
mod messages;
mod outages;
mod pep;
mod push;
mod strangers;
mod subscriptions;
mod unified_push;

use super::remote::REMOTE;
use super::rooms::{Fixture, full, session};
use super::*;
use xmpp_core::modules::federation::Change;

const ANN: &str = "ann@example.test";
const FAR: &str = "ann@remote.test";
const FAR_PHONE: &str = "ann@remote.test/phone";
const BODY: &str = "type='chat' id='m'><body>b</body>";

/// Ann is available at a cluster that federates with all.
fn federated() -> Fixture {
    federated_with(Limits::default())
}

fn federated_with(limits: Limits) -> Fixture {
    let mut fixture = Fixture::with_limits(limits);
    fixture.harness.federate();
    fixture.say("ann", "presence", ">");
    fixture.forget();
    fixture
}

/// Ann and her remote contact subscribe to each other.
fn befriend(fixture: &mut Fixture) {
    for what in ["subscribe", "subscribed"] {
        fixture.say("ann", "presence", &format!("to='{FAR}' type='{what}'>"));
        receive(fixture, "presence", FAR, ANN, &format!("type='{what}'>"));
    }
    assert_eq!(subscription(fixture, FAR), "both");
    routed(fixture);
    got(fixture, "ann");
}

/// Ann has a remote contact with capabilities, has written to a stranger, and has reported another.
/// The cluster must have PEP.
pub(super) fn use_remote_contacts(fixture: &mut Fixture) {
    fixture.harness.federate();
    befriend(fixture);
    pep::announce(fixture, FAR_PHONE, "n");
    fixture.say("ann", "message", &format!("to='eve@{REMOTE}' {BODY}"));
    strangers::report(fixture, "ann", "spam@remote.test", "");
    routed(fixture);
}

/// A stanza from another server. `rest` is what follows its addresses.
fn receive(fixture: &mut Fixture, kind: &str, from: &str, to: &str, rest: &str) {
    let text = format!("<{kind} from='{from}' to='{to}' {rest}</{kind}>");
    fixture.harness.receive(&[&text]);
}

/// What the other server has got since the last call.
fn routed(fixture: &mut Fixture) -> Vec<String> {
    fixture.harness.take_routed(DOMAIN, REMOTE)
}

/// What a user has got since the last call.
fn got(fixture: &mut Fixture, user: &str) -> Vec<String> {
    let all = fixture.harness.queue(session(user));
    fixture.heard(user);
    all
}

/// Each stanza as `type from>to`, with the condition in place of the type `error`.
fn brief(texts: &[String]) -> Vec<String> {
    let each = texts.iter().map(|text| {
        let stanza = stanza(text).to_routed();
        let error = stanza.children().find(|it| it.name == "error");
        let condition = error.and_then(|it| it.children().next()).map(|it| it.name);
        let kind = stanza.stanza_type();
        let kind = condition.or(kind.as_deref()).unwrap_or("available");
        let (from, to) = (stanza.from(), stanza.to());
        format!(
            "{kind} {}>{}",
            from.unwrap_or_default(),
            to.unwrap_or_default()
        )
    });
    each.collect()
}

/// The conditions of the errors, and the types of the other stanzas, that a stanza from the other
/// server causes there.
fn answers(fixture: &mut Fixture, kind: &str, from: &str, to: &str, rest: &str) -> String {
    receive(fixture, kind, from, to, rest);
    let domain = Jid::parse(from).expect("a JID");
    let all = brief(&fixture.harness.take_routed(DOMAIN, domain.domain()));
    let kinds: Vec<&str> = all.iter().filter_map(|it| it.split(' ').next()).collect();
    kinds.join(" ")
}

/// The subscription of Ann's contact.
fn subscription(fixture: &Fixture, jid: &str) -> &'static str {
    let ann = fixture.harness.router.user("ann").expect("there");
    let contact = testing::contact(ann, jid);
    contact.map_or("absent", |it| it.subscription())
}

fn log_in_again(fixture: &mut Fixture) {
    fixture.say("ann", "presence", "type='unavailable'>");
    routed(fixture);
    got(fixture, "ann");
    fixture.say("ann", "presence", ">");
}

fn block(fixture: &mut Fixture, action: &str, jid: &str) {
    let request = format!(
        "<{action} xmlns='{}'><item jid='{jid}'/></{action}>",
        ns::BLOCKING
    );
    assert_eq!(fixture.answer("ann", "set", ANN, &request), "");
}

fn block_domain(fixture: &mut Fixture, domain: &str, is_blocked: bool) {
    let change = Change::Block(domain.to_owned(), is_blocked);
    fixture.harness.change_federation(vec![change]);
}
