//! A gateway reads and changes the items at its own domain (XEP-0356, 4.3).

use super::items::{Contact, Roster, RosterSet};
use super::{THIS, replace};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::{Iq, Outcome};
use crate::ns;
use crate::router::Effects;
use crate::xml::{Xml, element};

/// Answers a roster get or set of the gateway with this domain.
pub(in crate::modules) fn serve_gateway(
    cx: &mut Effects<'_>,
    domain: &str,
    user: BareJid<'_>,
    iq: &Iq<'_>,
) -> Outcome {
    if iq.request.0 == "get" {
        return get(cx, domain, user, iq).into();
    }

    match RosterSet::read(iq.stanza) {
        Ok(wanted) if wanted.jid.domain() == domain => set(cx, user, wanted, iq).into(),
        Ok(_) => Outcome::Explained(
            StanzaCondition::Forbidden,
            "A gateway may change only contacts at its own domain",
        ),
        Err(condition) => Outcome::Error(condition),
    }
}

fn get(
    cx: &Effects<'_>,
    domain: &str,
    user: BareJid<'_>,
    iq: &Iq<'_>,
) -> Result<Xml, StanzaCondition> {
    let all = cx.user_state(THIS, user).into_iter().flat_map(Roster::iter);
    let own = all.filter(|(jid, it)| it.listed && jid.rsplit('@').next() == Some(domain));
    let query = element("query")
        .ns(ns::ROSTER)
        .children(own.map(|(jid, it)| it.item(jid)));

    match cx.has_space_for_reply(iq.sender, query.len() as u64) {
        true => Ok(query),
        false => Err(cx.reply_exceeds()),
    }
}

/// The gateway is the other side of the subscription, so it is sent no request or cancellation.
fn set(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    wanted: RosterSet,
    iq: &Iq<'_>,
) -> Result<Xml, StanzaCondition> {
    let RosterSet {
        jid,
        remove,
        name,
        groups,
    } = wanted;
    let old = cx
        .user_state(THIS, user)
        .and_then(|it| it.get(jid.as_str()))
        .unwrap_or_default();

    let item = iq.stanza.children().find_map(|query| query.child("item"));
    let (to, from) = match item.and_then(|it| it.value("subscription")).as_deref() {
        None => (old.to, old.from),
        Some("none" | "remove") => (false, false),
        Some("to") => (true, false),
        Some("from") => (false, true),
        Some("both") => (true, true),
        Some(_) => return Err(StanzaCondition::BadRequest),
    };
    let new = match remove {
        true if !old.listed => return Err(StanzaCondition::ItemNotFound),
        true => Contact::default(),
        false => Contact {
            name,
            groups,
            listed: true,
            to,
            from,
            pending_out: old.pending_out && !to,
            pending_in: old.pending_in && !from,
            approved: old.approved && !from,
            ..old.clone()
        },
    };

    // Gateways repeat their contacts at each start, which must not cause pushes.
    if new != old {
        let jid = jid.as_str();
        if let Some(growth @ 1..) = new.item_bytes(jid).checked_sub(old.item_bytes(jid)) {
            cx.claim_for(THIS, user, growth)?;
        }
        replace(cx, user, jid, new).map_err(|_| StanzaCondition::ResourceConstraint)?;
    }
    Ok(Xml::default())
}
