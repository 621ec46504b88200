//! What users can do with JIDs at other servers, and what those cannot do. The remote contact has
//! the same localpart as the local user.

mod crowding;
mod messages;
mod outages;
mod pep;
mod push;
mod strangers;
mod subscriptions;

use super::remote::REMOTE;
use super::rooms::{Place, full, session};
use super::*;
use xmpp_core::modules::federation::Change;

const ANN: &str = "ann@example.test";
const FAR: &str = "ann@remote.test";
const FAR_PHONE: &str = "ann@remote.test/phone";
const BODY: &str = "type='chat' id='m'><body>b</body>";

/// Ann is available at a cluster that federates with all.
fn federated() -> Place {
    federated_with(Limits::default())
}

fn federated_with(limits: Limits) -> Place {
    let mut place = Place::with_limits(limits);
    place.harness.federate();
    place.say("ann", "presence", ">");
    place.forget();
    place
}

/// Ann and her remote contact subscribe to each other.
fn befriend(place: &mut Place) {
    for what in ["subscribe", "subscribed"] {
        place.say("ann", "presence", &format!("to='{FAR}' type='{what}'>"));
        receive(place, "presence", FAR, ANN, &format!("type='{what}'>"));
    }
    assert_eq!(subscription(place, FAR), "both");
    routed(place);
    got(place, "ann");
}

/// Ann has a remote contact with capabilities, has written to a stranger, and has reported another.
/// The cluster must have PEP.
pub(super) fn use_remote_contacts(place: &mut Place) {
    place.harness.federate();
    befriend(place);
    pep::announce(place, FAR_PHONE, "n");
    place.say("ann", "message", &format!("to='eve@{REMOTE}' {BODY}"));
    strangers::report(place, "ann", "spam@remote.test", "");
    routed(place);
}

/// A stanza from another server. `rest` is what follows its addresses.
fn receive(place: &mut Place, kind: &str, from: &str, to: &str, rest: &str) {
    let text = format!("<{kind} from='{from}' to='{to}' {rest}</{kind}>");
    place.harness.receive(&[&text]);
}

/// What the other server has got since the last call.
fn routed(place: &mut Place) -> Vec<String> {
    place.harness.take_routed(DOMAIN, REMOTE)
}

/// The same for a user.
fn got(place: &mut Place, user: &str) -> Vec<String> {
    let all = place.harness.queue(session(user));
    place.heard(user);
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
fn answers(place: &mut Place, kind: &str, from: &str, to: &str, rest: &str) -> String {
    receive(place, kind, from, to, rest);
    let domain = Jid::parse(from).expect("a JID");
    let all = brief(&place.harness.take_routed(DOMAIN, domain.domain()));
    let kinds: Vec<&str> = all.iter().filter_map(|it| it.split(' ').next()).collect();
    kinds.join(" ")
}

/// The subscription of Ann's contact.
fn subscription(place: &Place, jid: &str) -> &'static str {
    let ann = place.harness.router.user("ann").expect("there");
    let contact = testing::contact(ann, jid);
    contact.map_or("absent", |it| it.subscription())
}

fn log_in_again(place: &mut Place) {
    place.say("ann", "presence", "type='unavailable'>");
    routed(place);
    got(place, "ann");
    place.say("ann", "presence", ">");
}

fn block(place: &mut Place, action: &str, jid: &str) {
    let request = format!(
        "<{action} xmlns='{}'><item jid='{jid}'/></{action}>",
        ns::BLOCKING
    );
    assert_eq!(place.answer("ann", "set", ANN, &request), "");
}

fn block_domain(place: &mut Place, domain: &str, is_blocked: bool) {
    let change = Change::Block(domain.to_owned(), is_blocked);
    place.harness.change_federation(vec![change]);
}
