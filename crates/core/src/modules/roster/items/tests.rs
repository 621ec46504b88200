//! The tables of RFC 6121, appendix A, and requests of clients to change the list.

use super::*;
use crate::error::StanzaCondition;
use crate::stanza::Kind;
use crate::user_list::MAX_TEXT_BYTES;

/// A contact in a state that RFC 6121 names.
fn contact(state: &str) -> Contact {
    let has = |word: &str| state.split('+').any(|part| part == word);
    Contact {
        listed: state != "asks",
        to: has("to") || has("both"),
        from: has("from") || has("both"),
        pending_out: has("out"),
        pending_in: has("in") || has("asks"),
        approved: has("approved"),
        ..Contact::default()
    }
}

/// Each row contains the state before, the stanza, the state after, and the actions as words.
fn check(
    rows: &[(&str, Subscription, &str, &str)],
    act: impl Fn(&mut Contact, Subscription) -> Effect,
) {
    for (before, what, after, words) in rows {
        let mut found = contact(before);
        let effect = act(&mut found, *what);
        assert_eq!(found, contact(after), "{before} {what:?}");
        let has = |word: &str| words.split(' ').any(|one| one == word);
        let expected = Effect {
            push: has("push"),
            forward: has("forward"),
            show_presence: has("show"),
            hide_presence: has("hide"),
            confirm: has("confirm"),
        };
        assert_eq!(effect, expected, "{before} {what:?}");
    }
}

#[test]
fn rfc_6121_a_2_what_a_user_sends() {
    use Subscription::{Subscribe, Subscribed, Unsubscribe, Unsubscribed};
    check(
        &[
            ("none", Subscribe, "out", "forward push"),
            ("out", Subscribe, "out", "forward"),
            ("in", Subscribe, "out+in", "forward push"),
            ("to", Subscribe, "to", "forward"),
            ("from", Subscribe, "from+out", "forward push"),
            ("both", Subscribe, "both", "forward"),
            ("none", Unsubscribe, "none", "forward"),
            ("out", Unsubscribe, "none", "forward push"),
            ("to", Unsubscribe, "none", "forward push"),
            ("to+in", Unsubscribe, "in", "forward push"),
            ("both", Unsubscribe, "from", "forward push"),
            ("none", Subscribed, "approved", "push"),
            ("out", Subscribed, "out+approved", "push"),
            ("to", Subscribed, "to+approved", "push"),
            ("to+approved", Subscribed, "to+approved", ""),
            ("from", Subscribed, "from", ""),
            ("from+out", Subscribed, "from+out", ""),
            ("in", Subscribed, "from", "forward show push"),
            ("out+in", Subscribed, "from+out", "forward show push"),
            ("to+in", Subscribed, "both", "forward show push"),
            ("both", Subscribed, "both", ""),
            ("none", Unsubscribed, "none", ""),
            ("approved", Unsubscribed, "none", "push"),
            ("to+approved", Unsubscribed, "to", "push"),
            ("both+approved", Unsubscribed, "to", "forward hide push"),
            ("out+approved", Unsubscribe, "approved", "forward push"),
            ("approved", Subscribe, "out+approved", "forward push"),
            ("in", Unsubscribed, "none", "forward"),
            ("to+in", Unsubscribed, "to", "forward"),
            ("from", Unsubscribed, "none", "forward hide push"),
            ("both", Unsubscribed, "to", "forward hide push"),
        ],
        Contact::apply_outbound,
    );
}

#[test]
fn rfc_6121_a_3_what_comes_from_a_contact() {
    use Subscription::{Subscribe, Subscribed, Unsubscribe, Unsubscribed};
    check(
        &[
            ("none", Subscribe, "in", "forward"),
            ("in", Subscribe, "in", ""),
            ("to", Subscribe, "to+in", "forward"),
            ("from", Subscribe, "from", "confirm"),
            ("both", Subscribe, "both", "confirm"),
            ("approved", Subscribe, "from+approved", "confirm show push"),
            (
                "out+approved",
                Subscribe,
                "from+out+approved",
                "confirm show push",
            ),
            (
                "to+approved",
                Subscribe,
                "both+approved",
                "confirm show push",
            ),
            ("from+approved", Subscribe, "from+approved", "confirm"),
            (
                "from+approved",
                Unsubscribe,
                "approved",
                "forward hide push",
            ),
            ("approved", Unsubscribe, "approved", ""),
            ("out+approved", Subscribed, "to+approved", "forward push"),
            ("to+approved", Unsubscribed, "approved", "forward push"),
            ("none", Unsubscribe, "none", ""),
            ("in", Unsubscribe, "none", "forward"),
            ("from", Unsubscribe, "none", "forward hide push"),
            ("both", Unsubscribe, "to", "forward hide push"),
            ("none", Subscribed, "none", ""),
            ("out", Subscribed, "to", "forward push"),
            ("from+out", Subscribed, "both", "forward push"),
            ("to", Subscribed, "to", ""),
            ("none", Unsubscribed, "none", ""),
            ("out", Unsubscribed, "none", "forward push"),
            ("to", Unsubscribed, "none", "forward push"),
            ("both", Unsubscribed, "from", "forward push"),
        ],
        Contact::apply_inbound,
    );
}

#[test]
fn rfc_6121_3_4_whoever_is_not_in_the_list_is_put_into_it_by_an_approval() {
    let mut stranger = Contact::default();
    let effect = stranger.apply_outbound(Subscription::Subscribed);
    assert!(effect.push && stranger.listed && stranger.approved);
}

#[test]
fn whoever_only_asks_is_not_in_the_list_and_goes_when_it_takes_that_back() {
    let mut stranger = Contact::default();
    let effect = stranger.apply_inbound(Subscription::Subscribe);
    assert!(effect.forward && !effect.push && stranger.is_kept());
    let effect = stranger.apply_inbound(Subscription::Unsubscribe);
    assert!(!effect.push && !stranger.is_kept());
}

fn request(query: &str) -> RoutedStanza {
    let query = format!("<query xmlns='jabber:iq:roster'>{query}</query>");
    RoutedStanza::made(Kind::Iq, &[("id", "1"), ("type", "set")], &query)
}

#[test]
fn an_item_is_read_whole() {
    let wanted = RosterSet::read(&request(
        "<item jid='romeo@example.test/x' name='R &amp; J' ask='subscribe' subscription='both'>\
         <group>a&lt;b</group><group><![CDATA[c<d]]></group></item>",
    ));
    let wanted = wanted.expect("an item");
    assert_eq!(wanted.jid.as_str(), "romeo@example.test");
    assert_eq!((wanted.name.as_str(), wanted.remove), ("R & J", false));
    assert_eq!(wanted.groups, ["a<b", "c<d"]);
    let gone = RosterSet::read(&request("<item jid='a@b' subscription='remove'/>"));
    assert!(gone.expect("an item").remove);
}

#[test]
fn rfc_6121_2_3_3_what_cannot_be_is_refused() {
    let long = "x".repeat(MAX_TEXT_BYTES + 1);
    for (query, expected) in [
        (String::new(), StanzaCondition::BadRequest),
        ("<item/>".to_owned(), StanzaCondition::BadRequest),
        ("<item jid='a@'/>".to_owned(), StanzaCondition::BadRequest),
        (
            "<item jid='a@b'/><item jid='c@d'/>".to_owned(),
            StanzaCondition::BadRequest,
        ),
        (
            "<item jid='a@b'><group>g</group><group>g</group></item>".to_owned(),
            StanzaCondition::BadRequest,
        ),
        (
            "<item jid='a@b'><group/></item>".to_owned(),
            StanzaCondition::NotAcceptable,
        ),
        (
            format!("<item jid='a@b' name='{long}'/>"),
            StanzaCondition::NotAcceptable,
        ),
        (
            format!("<item jid='a@b'><group>{long}</group></item>"),
            StanzaCondition::NotAcceptable,
        ),
    ] {
        assert_eq!(RosterSet::read(&request(&query)), Err(expected), "{query}");
    }
}

#[test]
fn an_item_is_written_with_what_it_has() {
    let mut both = contact("both");
    assert_eq!(
        &*both.item("a@b"),
        "<item jid='a@b' subscription='both'></item>"
    );
    both.name = "A'".to_owned();
    both.groups = vec!["g&h".to_owned()];
    (both.pending_out, both.approved) = (true, true);
    assert_eq!(
        &*both.item("a@b"),
        "<item jid='a@b' subscription='both' ask='subscribe' approved='true' name='A&apos;'><group>g&amp;h</group></item>"
    );
}

#[test]
fn what_a_contact_takes_in_a_list_is_not_changed_by_what_it_sends() {
    use Subscription::{Subscribe, Subscribed, Unsubscribe, Unsubscribed};
    for state in [
        "none",
        "to",
        "from",
        "both",
        "out",
        "none+in",
        "to+approved",
    ] {
        for what in [Subscribe, Subscribed, Unsubscribe, Unsubscribed] {
            let mut contact = Contact {
                name: "a 'name'".to_owned(),
                groups: vec!["<g>".to_owned()],
                ..contact(state)
            };
            let shown = contact.item_bytes("a@b");
            assert!(contact.item("a@b").len() as u64 <= shown);
            contact.apply_inbound(what);
            assert!(contact.item_bytes("a@b") <= shown, "{state} {what:?}");
        }
    }
    assert_eq!(contact("asks").item_bytes("a@b"), 0);
    let both = contact("both+out+approved");
    assert_eq!(both.item("a@b").len() as u64, both.item_bytes("a@b"));
}
