//! The time of the server (XEP-0202). It is the time stamp of the log entry, so all nodes answer
//! alike.

use jiff::Timestamp;

use crate::module::{Iq, Module, NoCommand, Outcome, Target};
use crate::router::{Effects, Level};
use crate::xml::element;

const NS: &str = "urn:xmpp:time";

#[derive(Clone, Copy)]
pub(crate) struct EntityTime;

impl Module for EntityTime {
    const SINCE: Level = Level::ENTITY_TIME;
    const FEATURES: &[&str] = &[NS];
    const XEPS: &[(u16, &str)] = &[(202, "Entity Time")];

    type State = ();
    type User = ();
    type Session = ();
    type Command = NoCommand;

    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        if (iq.target, iq.request) != (Target::Server, ("get", "time", NS)) {
            return None;
        }
        let now = Timestamp::from_millisecond(cx.now().cast_signed()).ok()?;
        // The nodes of a cluster may be in several time zones.
        let content = [
            element("tzo").text("+00:00"),
            element("utc").text(format_args!("{now:.3}")),
        ];
        iq.result(&element("time").ns(NS).children(content))
    }
}
