//! External services (XEP-0215): the STUN and TURN servers that clients use for calls.
//!
//! Only the sender's node has their secrets and a clock, so it writes the answer into the request:
//! see `stanza::extdisco`.

use crate::error::StanzaCondition;
use crate::module::{Iq, Module, NoCommand, Outcome, Target};
use crate::ns;
use crate::router::{Effects, Level};
use crate::xml::Xml;

#[derive(Clone, Copy)]
pub(crate) struct ExternalServices;

impl Module for ExternalServices {
    const SINCE: Level = Level::RELAYS;
    const FEATURES: &[&str] = &ns::RELAYS;
    const XEPS: &[(u16, &str)] = &[(215, "External Service Discovery")];

    type State = ();
    type User = ();
    type Session = ();
    type Command = NoCommand;

    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        let (Target::Server, ("get", "services" | "credentials", namespace)) =
            (iq.target, iq.request)
        else {
            return None;
        };
        if !ns::RELAYS.contains(&namespace) {
            return None;
        }
        let answer = iq.stanza.children().next()?;
        if cx.is_route(iq.sender) {
            let text = "Only local users can use the relays of this server";
            return Some(Outcome::Explained(StanzaCondition::Forbidden, text));
        }
        if cx.level() >= Level::UNKNOWN_RELAY_ERROR && answer.is_plain("credentials") {
            return iq.not_found();
        }
        iq.result(&Xml::checked(answer.whole))
    }
}
