//! Pings to the domain and to a user's own bare JID (XEP-0199).

use crate::module::{Iq, Module, NoCommand, Outcome, Target};
use crate::ns;
use crate::router::{Effects, Level};
use crate::xml::Xml;

#[derive(Clone, Copy)]
pub(crate) struct Ping;

impl Module for Ping {
    const SINCE: Level = Level(0);
    const FEATURES: &[&str] = &[ns::PING];
    const XEPS: &[(u16, &str)] = &[(199, "XMPP Ping")];

    type State = ();
    type User = ();
    type Session = ();
    type Command = NoCommand;

    fn iq(_: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        match (iq.target, iq.request) {
            (Target::Server | Target::Own(_), ("get", "ping", ns::PING)) => {
                iq.result(&Xml::default())
            }
            _ => None,
        }
    }
}
