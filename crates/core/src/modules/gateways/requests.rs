//! Unwraps the stanzas that a gateway sends for a user, and wraps their answers (XEP-0356, 5.3,
//! 6.3).

use super::is_gateway;
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::{Iq, Outcome};
use crate::modules::{pep, sending};
use crate::ns;
use crate::router::{Author, Bounce, Effects, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::{Xml, element};

/// Checks that a bridge may act for a user.
pub(super) fn authorize(router: &Router, bridge: &str, user: BareJid<'_>) -> Result<(), Outcome> {
    if !is_gateway(router, bridge) {
        return Err(forbidden("This bridge is not a gateway"));
    }

    match sending::refusal(router, &user.to_jid()) {
        Some(_) => Err(forbidden("This user does not exist, or is disabled")),
        None => Ok(()),
    }
}

/// Sends the message that a user has written in the gateway's network.
pub(super) fn message(
    cx: &mut Effects<'_>,
    bridge: &str,
    outer: &RoutedStanza,
) -> Result<Outcome, Outcome> {
    let inner = unwrapped(outer, &["privilege", "forwarded", "message"]).ok_or(MALFORMED)?;
    let (from, to) = inner.parties().ok_or(MALFORMED)?;
    let user = from.entity().filter(|_| from.is_bare());
    let user = user.ok_or(forbidden("The sender must be the bare JID of a user"))?;

    authorize(cx, bridge, user)?;
    if to.domain() != bridge {
        return Err(forbidden(
            "A gateway may send a user's message only to its own domain",
        ));
    }

    let author = Author {
        jid: from,
        nick: None,
        in_any_room: false,
    };
    Ok(match cx.post(&author, bridge, &inner) {
        Ok(_) => Outcome::Handled,
        Err(bounce) => error(outer, &bounce).map_or(Outcome::Discarded, Outcome::Bounce),
    })
}

/// Serves a request to a user's PEP service.
pub(super) fn iq(
    cx: &mut Effects<'_>,
    bridge: &str,
    user: BareJid<'_>,
    outer: &Iq<'_>,
) -> Result<Outcome, Outcome> {
    authorize(cx, bridge, user)?;
    let inner = unwrapped(outer.stanza, &["privileged_iq", "iq"]).ok_or(MALFORMED)?;
    let mut addresses = inner.from().into_iter().chain(inner.to());
    if addresses.any(|it| it != user.as_str()) || inner.stanza_type() != outer.stanza.stanza_type()
    {
        return Err(forbidden(
            "The inner IQ must have the type of the outer one, and be from and to its user",
        ));
    }

    let request = inner.readdressed(user.as_str(), user.as_str());
    let outcome = pep::serve_gateway(cx, (outer.sender, bridge), user, &request);
    let bounce = cx.bounce_of(&outcome);
    let answer = match outcome {
        Outcome::Result(payload) => request.result_reply(&payload),
        Outcome::Reply(answer) | Outcome::Bounce(answer) => Some(answer),
        _ => bounce.as_ref().and_then(|it| error(&request, it)),
    };

    let answer = answer.ok_or(MALFORMED)?.forwarded(&Xml::default());
    let forwarded = element("forwarded").ns(ns::FORWARD).child(answer);
    let wrapped = element("privilege").ns(ns::PRIVILEGE).child(forwarded);
    Ok(match bounce.and_then(|it| error(outer.stanza, &it)) {
        Some(error) => Outcome::Bounce(error.with(None, &wrapped)),
        None => Outcome::Result(wrapped),
    })
}

/// The stanza at the end of a path of children. `None` also if it could depend on a prefix that is
/// declared outside of its content, or if it is an error.
fn unwrapped(outer: &RoutedStanza, path: &[&str]) -> Option<RoutedStanza> {
    let mut children = outer.children();
    let mut inner = None;
    for name in path {
        let child = children
            .find(|it| it.name == *name)
            .filter(|it| !it.declares_prefix())?;
        (children, inner) = (child.children(), Some(child));
    }

    // slixmpp leaves a forwarded message in the namespace of its stream.
    let inner = inner.filter(|_| !outer.declares_prefix())?;
    let is_stanza = matches!(
        inner.declared_namespace(),
        Some(ns::CLIENT | ns::COMPONENT_ACCEPT)
    );
    let is_answer = matches!(inner.value("type").as_deref(), Some("error" | "result"));
    if !is_stanza || is_answer || outer.kind == Kind::Iq && children.count() != 1 {
        return None;
    }

    let values = ["from", "to", "id", "type"].map(|name| (name, inner.value(name)));
    let attributes = values
        .iter()
        .filter_map(|(name, it)| Some((*name, it.as_deref()?)));
    let attributes: Vec<(&str, &str)> = attributes.collect();
    Some(RoutedStanza::made(outer.kind, &attributes, inner.inner()))
}

fn error(stanza: &RoutedStanza, bounce: &Bounce) -> Option<RoutedStanza> {
    stanza.error_reply(bounce.condition(), bounce.text.as_deref())
}

const fn forbidden(text: &'static str) -> Outcome {
    Outcome::Explained(StanzaCondition::Forbidden, text)
}

const MALFORMED: Outcome = Outcome::Explained(
    StanzaCondition::BadRequest,
    "The wrapper must contain a valid stanza in jabber:client, and declare no prefix",
);
