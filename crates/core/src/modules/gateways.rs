//! Gateways: bridges that act for users, as privileged entities (XEP-0356).
//!
//! The XEP grants whole namespaces. A gateway gets only what concerns its own domain, and
//! `forbidden` for anything else:
//!
//! | Privilege | A gateway may |
//! |---|---|
//! | roster | read and change the items at its domain, including their subscriptions |
//! | message | send a user's message to a JID at its domain, which is archived and copied |
//! | IQ | change the bookmarks and read markers of JIDs at its domain, and read these bookmarks |
//!
//! It cannot act for a user who is anonymous or disabled, or who has blocked its domain.

mod requests;

use serde::{Deserialize, Serialize};

use super::{pep, roster};
use crate::module::{Envelope, Event, Iq, Module, Outcome, Stored, Target};
use crate::ns;
use crate::router::{
    ChecksummedMap, ConfigureError, Digest, Effects, Level, Router, SessionId, SessionKind, levels,
};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::{Xml, element};

#[derive(Clone, Copy)]
pub(crate) struct Gateways(());

const THIS: Gateways = Gateways(());

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Sets whether the bridge with this domain is a gateway.
    Set(String, bool),
}

levels!(Command { Set => Level::GATEWAYS });

/// The domains of all gateways.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Domains(ChecksummedMap<String, ()>);

/// Whether the bridge with this domain is a gateway.
pub fn is_gateway(router: &Router, domain: &str) -> bool {
    router.state(THIS).0.contains_key(domain)
}

impl Module for Gateways {
    const SINCE: Level = Level::GATEWAYS;
    const XEPS: &[(u16, &str)] = &[(356, "Privileged Entity")];

    type State = Domains;
    type User = ();
    type Session = ();
    type Command = Command;

    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        let stanza = envelope.stanza;
        let is_privileged = envelope.origin == SessionKind::Bridge
            && stanza.kind == Kind::Message
            && stanza.answerable
            && cx.is_local(envelope.domain)
            && stanza.to()? == envelope.domain
            && stanza.has_child("privilege", ns::PRIVILEGE);
        if !is_privileged {
            return None;
        }

        let bridge = cx.jid_of(envelope.sender)?;
        Some(requests::message(cx, bridge.as_str(), stanza).unwrap_or_else(|refusal| refusal))
    }

    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        let (Target::Other(user), (_, name, ns::ROSTER | ns::PRIVILEGE)) = (iq.target, iq.request)
        else {
            return None;
        };
        let session = cx.session(iq.sender);
        let bridge = session
            .filter(|it| it.kind() == SessionKind::Bridge)?
            .name
            .clone();
        let bridge = bridge.as_str();

        let served = match (name, iq.request.2) {
            ("query", ns::ROSTER) if is_gateway(cx, bridge) => {
                requests::authorize(cx, bridge, user)
                    .map(|()| roster::serve_gateway(cx, bridge, user, iq))
            }
            ("privileged_iq", ns::PRIVILEGE) => requests::iq(cx, bridge, user, iq),
            _ => return None,
        };
        Some(served.unwrap_or_else(|refusal| refusal))
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::BridgeBound(id)
                if cx
                    .session(id)
                    .is_some_and(|it| is_gateway(cx, it.name.as_str())) =>
            {
                announce_all(cx, id);
            }
            Event::BridgeRemoved(domain) => {
                cx.change_state(THIS, |it| it.0.remove(domain));
            }
            Event::DomainChanged(domain) if cx.is_local(domain) => {
                let gateways = cx.state(THIS).0.keys().filter_map(|it| cx.bridge(it));
                let sessions: Vec<SessionId> = gateways.flat_map(|it| it.sessions()).collect();
                for session in sessions {
                    announce(cx, session, domain);
                }
            }
            _ => {}
        }
    }

    fn command(
        cx: &mut Effects<'_>,
        Command::Set(domain, is_on): Command,
    ) -> Result<(), ConfigureError> {
        let bridge = cx.bridge(&domain).ok_or(ConfigureError::Unknown)?;
        let sessions: Vec<SessionId> = bridge.sessions().collect();
        if is_gateway(cx, &domain) == is_on {
            return Ok(());
        }

        cx.change_state(THIS, |it| match is_on {
            true => it.0.insert(domain, ()),
            false => it.0.remove(&domain),
        });
        for session in sessions {
            announce_all(cx, session);
        }
        Ok(())
    }

    fn digest_configuration(domains: &Domains, digest: &mut Digest) {
        if !domains.0.is_empty() {
            digest.add(&domains.checksum());
        }
    }
}

/// A component keeps its privileges by the domain that has announced them.
fn announce_all(cx: &mut Effects<'_>, session: SessionId) {
    let first = cx.domain().to_owned();
    let others = cx.domains().keys().filter(|it| **it != first);
    let others: Vec<String> = others.cloned().collect();

    for domain in std::iter::once(first).chain(others) {
        announce(cx, session, &domain);
    }
}

/// Tells a bridge its present privileges for the users of a domain (XEP-0356, 4.2, 5.2 and 6.2).
fn announce(cx: &mut Effects<'_>, session: SessionId, domain: &str) {
    let Some(bridge) = cx.jid_of(session) else {
        return;
    };

    let payload = privileges(is_gateway(cx, bridge.as_str()));
    let attributes = [("from", domain), ("to", bridge.as_str())];
    cx.send(
        session,
        RoutedStanza::made(Kind::Message, &attributes, &payload),
    );
}

fn privileges(are_granted: bool) -> Xml {
    let granted = |kind| if are_granted { kind } else { "none" };
    let perm = |access| element("perm").attr("access", access);
    let pubsub = element("namespace")
        .attr("ns", pep::PUBSUB)
        .attr("type", granted("both"));

    element("privilege").ns(ns::PRIVILEGE).children([
        perm("roster")
            .attr("type", granted("both"))
            .attr("push", false)
            .empty(),
        perm("message").attr("type", granted("outgoing")).empty(),
        perm("iq").child(pubsub.empty()),
    ])
}

impl Stored for Domains {
    /// The number of bridges bounds it.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.0.checksum()
    }
}
