//! Display names that a token fixes: by the feature `name-readonly`, or with the rule
//! `token_names`.

use super::Request;
use super::rules::{claims, rules};
use crate::ns;
use crate::router::Router;
use crate::stanza::{Kind, RoutedStanza};
use crate::tag::{Child, Children};
use crate::xml::element;

/// The sender's presence with the name in its token, or without a name if the token has none; or
/// its message without a name of its own. `None` if the stanza may stay as it is.
pub(super) fn enforce(router: &Router, request: &Request<'_>) -> Option<RoutedStanza> {
    let stanza = request.stanza;
    let is_readonly = claims(router, request.sender).name_is_readonly;
    if !is_readonly && !rules(router).token_names {
        return None;
    }
    // Jitsi's clients read these elements whatever their namespace.
    let is_name = |child: &Child<'_>| matches!(child.name, "nick" | "display-name");
    let may_have_name = match stanza.kind {
        Kind::Presence => stanza.stanza_type().is_none(),
        Kind::Message => stanza.children().any(|it| is_name(&it)),
        Kind::Iq => false,
    };
    let user = request.from.entity().filter(|_| may_have_name)?;
    let identity = &router.account(user)?.temporary.as_ref()?.identity;
    let name = Children::new("<token>", identity)
        .next()
        .and_then(|identity| identity.child("user")?.text_of("name"));
    if name.is_none() && !is_readonly {
        return None;
    }
    let nick = name
        .filter(|_| stanza.kind == Kind::Presence)
        .map(|it| element("nick").ns(ns::NICK).text(it));
    Some(stanza.passed_on(
        request.from.as_str(),
        stanza.to().as_deref(),
        &nick.unwrap_or_default(),
        is_name,
    ))
}
