//! Repeats the privileges of a gateway (XEP-0356) to each new connection of the component.
//!
//! The cluster announces them once for each session, and the side-car's session outlives a restart
//! of the component.

use std::collections::BTreeMap;

use bytes::BytesMut;
use xmpp_protocol::MAX_DOMAINS;
use xmpp_protocol::ns;
use xmpp_protocol::stanza::Kind;

use crate::bridge::Incoming;

/// The last announcement of each domain, with the generation of its receipt.
#[derive(Debug, Default)]
pub(super) struct Privileges(BTreeMap<String, (u32, Vec<u8>)>);

impl Privileges {
    /// Keeps a stanza if it is an announcement.
    pub(super) fn observe(&mut self, incoming: &Incoming) {
        if incoming.kind != Kind::Message || incoming.bytes().len() > MAX_BYTES {
            return;
        }
        let element = incoming.element();
        let mut children = element.children();
        if !children.any(|(name, namespace)| name == "privilege" && namespace == ns::PRIVILEGE) {
            return;
        }

        if let Some(domain) = incoming.from().filter(|it| !it.contains(['@', '/']))
            && element.attribute("type").is_none()
            && (self.0.len() <= 2 * MAX_DOMAINS || self.0.contains_key(&*domain))
        {
            let kept = (incoming.receipt.generation(), incoming.bytes().to_vec());
            self.0.insert(domain.into_owned(), kept);
        }
    }

    /// The announcements since the generation `counts_from`. Those of a lost session are outdated.
    pub(super) fn repeat(&mut self, counts_from: u32) -> BytesMut {
        self.0
            .retain(|_, (generation, _)| *generation >= counts_from);
        self.0.values().flat_map(|(_, bytes)| bytes).collect()
    }
}

/// More than an announcement has with the longest domains.
const MAX_BYTES: usize = 2048;
