//! A request to a user's PEP service, and whether its owner makes it.

use super::{PepError, is_on};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Iq, Outcome, Target};
use crate::router::{Effects, Router};
use crate::tag::Child;

/// A request to the bare JID of a user, who may not exist.
pub(super) struct Request<'a> {
    pub(super) iq: &'a Iq<'a>,
    pub(super) owner: BareJid<'a>,
    pub(super) from: &'a Jid,
    pub(super) payload: &'a Child<'a>,
}

impl<'a> Request<'a> {
    pub(super) fn action(&self) -> Option<Child<'a>> {
        action_of(self.payload)
    }

    pub(super) fn is_of_owner(&self) -> bool {
        matches!(self.iq.target, Target::Own(_))
    }

    /// Refuses all but an owner who may store something.
    pub(super) fn require_owner(&self, router: &Router) -> Result<(), PepError> {
        if !self.is_of_owner() {
            Err(StanzaCondition::Forbidden.into())
        } else if router.is_anonymous(self.owner) {
            Err(PepError::ANONYMOUS)
        } else {
            Ok(())
        }
    }
}

/// The element of a request of publish-subscribe that says what to do.
pub(in crate::modules) fn action_of<'a>(pubsub: &Child<'a>) -> Option<Child<'a>> {
    let is_further = |it: &Child<'_>| matches!(it.name, "publish-options" | "set");
    pubsub.children().find(|it| !is_further(it))
}

/// Passes an IQ to a bare JID to `serve`, unless PEP is switched off.
pub(super) fn with_request(
    cx: &mut Effects<'_>,
    iq: &Iq<'_>,
    serve: impl FnOnce(&mut Effects<'_>, &Request<'_>) -> Option<Outcome>,
) -> Option<Outcome> {
    let (Target::Own(owner) | Target::Other(owner)) = is_on(cx).then_some(iq.target)? else {
        return None;
    };
    let from = Jid::from_normalized(&iq.stanza.from()?).ok()?;
    let payload = iq.stanza.children().next()?;
    let request = Request {
        iq,
        owner,
        from: &from,
        payload: &payload,
    };
    serve(cx, &request)
}
