//! The request that waits for a load of read markers.

use serde::{Deserialize, Serialize};

use super::super::publishing::MAX_INLINE_BYTES;
use crate::jid::Jid;
use crate::modules::store::Data;
use crate::stanza::{Kind, RoutedStanza};

/// The purpose of a lookup.
#[derive(Serialize, Deserialize)]
pub(in crate::modules::pep) struct Load {
    pub(super) owner: Jid,
    /// The IQ that waits, as the length of its start tag and its bytes. Without one, the chunks
    /// are only merged.
    pub(super) request: Option<(u32, Data)>,
}

impl Load {
    pub(super) fn request(&self) -> Option<RoutedStanza> {
        let (tag_len, text) = self.request.as_ref()?;
        Some(RoutedStanza::restored(Kind::Iq, *tag_len, text.0.to_vec()))
    }

    /// Whether the request may give the node other settings or a large item. Its markers then stay
    /// in memory.
    pub(super) fn may_prevent_move(&self) -> bool {
        let request = self.request().filter(|_| self.is_change());
        request.is_some_and(|request| {
            let has = |name| request.children().any(|it| it.child(name).is_some());
            has("configure") || has("publish") && request.bytes.len() > MAX_INLINE_BYTES
        })
    }

    pub(super) fn is_change(&self) -> bool {
        self.request()
            .is_some_and(|it| it.stanza_type().as_deref() == Some("set"))
    }
}
