//! Last activity (XEP-0012): when a user was last available, and with which status the user left.
//!
//! Only those who may see the presence of a user may ask. A domain answers local senders with the
//! uptime of the sender's node: see `stanza::uptime`.

use serde::{Deserialize, Serialize};

use super::{erasure, presence, roster};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Envelope, Event, Iq, Module, NoCommand, Outcome, Stored, Target};
use crate::ns::LAST_ACTIVITY as NS;
use crate::router::{Effects, Level, Router, checksum};
use crate::stanza::Kind;
use crate::xml::element;

/// A longer status is cut, in bytes.
const MAX_STATUS_BYTES: usize = 256;

#[derive(Clone, Copy)]
pub(crate) struct LastActivity(());

const THIS: LastActivity = LastActivity(());

/// The last time that a client of a user became unavailable.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Logout {
    /// In milliseconds since 1970; 0 if there was none.
    at: u64,
    status: String,
}

/// When a user last had a connected client that was available.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Seen {
    /// At this time, in milliseconds since 1970.
    At(u64),
    /// The user has a connected client that is available.
    Now,
}

/// When a user was last seen, if ever. The session of a sleeping phone stays available for days, so
/// it counts only until it has lost its connection.
pub fn seen(router: &Router, user: BareJid<'_>) -> Option<Seen> {
    let sessions = presence::resources(router, user).filter_map(|(id, _)| router.session(id));
    let present = sessions.map(|it| it.attached.map_or(Seen::At(it.since), |_| Seen::Now));

    let logout = router.user_state(THIS, user).filter(|it| it.at > 0);
    present.chain(logout.map(|it| Seen::At(it.at))).max()
}

impl Stored for Logout {
    fn size(&self) -> u64 {
        self.status.len() as u64
    }

    fn checksum(&self) -> u64 {
        // Without a logout, the value is the default, whose checksum must be 0.
        if self.at == 0 {
            0
        } else {
            checksum(&(&self.at, &self.status))
        }
    }
}

impl Module for LastActivity {
    const SINCE: Level = Level::LAST_ACTIVITY;
    const FEATURES: &[&str] = &[NS];
    const XEPS: &[(u16, &str)] = &[(12, "Last Activity")];
    const HAS_BUDGET: bool = true;

    type State = ();
    type User = Logout;
    type Session = ();
    type Command = NoCommand;

    fn inbound(
        cx: &mut Effects<'_>,
        envelope: &Envelope<'_>,
        to: &Jid,
        user: BareJid<'_>,
    ) -> Option<Outcome> {
        let stanza = envelope.stanza;
        if stanza.kind != Kind::Iq
            || stanza.stanza_type()? != "get"
            || !stanza.has_child("query", NS)
        {
            return None;
        }
        let from = Jid::from_normalized(&stanza.from()?).ok()?;
        if from.entity() != Some(user) && !roster::is_subscribed(cx, from.bare_str(), user) {
            return Some(Outcome::Error(StanzaCondition::Forbidden));
        }
        // A client tells its idle time itself (XEP-0012, 4).
        let last = cx.user_state(THIS, user).filter(|_| to.is_bare())?;
        let query = element("query").ns(NS);
        Some(match last.at {
            _ if presence::is_available(cx, user) => {
                Outcome::Result(query.attr("seconds", 0).empty())
            }
            _ if erasure::is_hidden(cx, user) => Outcome::Error(StanzaCondition::ItemNotFound),
            0 => Outcome::Error(StanzaCondition::ItemNotFound),
            at => Outcome::Result(
                query
                    .attr("seconds", cx.now().saturating_sub(at) / 1000)
                    .text(&last.status),
            ),
        })
    }

    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        let (Target::Server, ("get", "query", NS)) = (iq.target, iq.request) else {
            return None;
        };
        let seconds = iq.stanza.payload_attribute("seconds");
        let seconds: u64 = seconds
            .filter(|_| cx.level() >= Level::UPTIME && !cx.is_route(iq.sender))?
            .parse()
            .ok()?;
        iq.result(&element("query").ns(NS).attr("seconds", seconds).empty())
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        if let Event::Unavailable(session, farewell) = event
            && presence::availability(cx, session).is_some()
            && let Some(client) = cx.jid_of(session)
            && let Some(user) = client.entity()
        {
            let status = farewell.and_then(|it| it.child_text("status"));
            let status = status
                .filter(|_| cx.claim_for(THIS, user, 1).is_ok())
                .unwrap_or_default();
            let status = status[..status.floor_char_boundary(MAX_STATUS_BYTES)].to_owned();
            // A session outlives its connection.
            let lost = cx.session(session).filter(|it| it.attached.is_none());
            let logout = Logout {
                at: lost.map_or_else(|| cx.now(), |it| it.since),
                status,
            };
            cx.change_user(THIS, user, |last| *last = logout);
        }
    }
}
