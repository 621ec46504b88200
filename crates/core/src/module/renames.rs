//! What modules share when a user is renamed. `modules::incarnation::rename` has the steps.

use serde::{Deserialize, Serialize};

use crate::jid::{BareJid, Jid};
use crate::router::LargeMap;

/// Pairs of the old and the new bare JID of a user. No JID is in two pairs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Renames {
    by_old: LargeMap<String, String>,
    by_new: LargeMap<String, String>,
}

/// Why a user cannot be renamed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RenameObstacle {
    /// The user does not exist, or is anonymous.
    Unknown,
    /// The new JID is not a user's JID in the same domain.
    OtherDomain,
    /// A user has the new name.
    Taken,
    /// Apps cannot tell the new name from that of this user.
    Confusable(Jid),
    /// An administrator has invited somebody under the new name.
    Invited,
    /// The erasure of the user is pending.
    PendingErasure,
    /// The publish-subscribe service lists the user as a creator of nodes.
    PubsubCreator,
    /// The settings of the room service with this domain name the user.
    RoomService(String),
    /// The user is one of Jitsi's programs.
    Jitsi,
}

impl Renames {
    pub(crate) fn insert(&mut self, old: BareJid<'_>, new: BareJid<'_>) {
        self.by_old.insert(old.to_string(), new.to_string());
        self.by_new.insert(new.to_string(), old.to_string());
    }

    pub(crate) fn remove(&mut self, old: &str) {
        if let Some(new) = self.by_old.remove(old) {
            self.by_new.remove(&new);
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.by_old.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_old.is_empty()
    }

    pub(crate) fn old_jids(&self) -> impl Iterator<Item = &str> {
        self.by_old.iter().map(|(old, _)| old.as_str())
    }

    /// The old JID of a renamed user.
    pub(crate) fn old_jid(&self, new: BareJid<'_>) -> Option<BareJid<'_>> {
        BareJid::of(self.by_new.get(new.as_str())?)
    }

    /// What replaces a bare or full JID, if its user was renamed.
    pub(crate) fn new_jid(&self, jid: &str) -> Option<String> {
        let new = self.by_old.get(BareJid::of(jid)?.as_str())?;
        Some(BareJid::of(new)?.with_resource_of(jid))
    }

    /// Whether a JID is the old or the new one of any user.
    pub(crate) fn contains(&self, user: BareJid<'_>) -> bool {
        self.by_old.contains_key(user.as_str()) || self.by_new.contains_key(user.as_str())
    }

    pub(crate) fn checksum(&self) -> u64 {
        self.by_old.checksum()
    }
}
