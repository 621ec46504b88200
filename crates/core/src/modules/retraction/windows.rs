//! Bounds the work of one removal in the queues of clients: it reads at most [`MAX_ITEMS`] items.
//! If more are waiting, the longest queues get equal shares, for their newest items.

use std::collections::BTreeSet;

use crate::jid::BareJid;
use crate::modules::muc;
use crate::router::{Effects, Item, Level, Router, SessionId};

const MAX_ITEMS: usize = 100_000;

/// The part of a client's queue from which messages are removed.
pub(super) struct Window {
    session: SessionId,
    /// The number of older items.
    skipped: usize,
}

impl Window {
    pub(super) fn items<'a>(&self, router: &'a Router) -> impl Iterator<Item = &'a Item> + use<'a> {
        let session = router.session(self.session);
        let skipped = self.skipped;
        session
            .into_iter()
            .flat_map(move |it| it.queue.items().skip(skipped))
    }

    /// Removes the messages with these indices among [`Self::items`].
    pub(super) fn withdraw(&self, cx: &mut Effects<'_>, chosen: &BTreeSet<usize>) {
        let chosen = chosen.iter().map(|at| at + self.skipped).collect();
        cx.withdraw_queued(self.session, &chosen, false);
    }
}

/// The windows of the [`clients`], beginning with the shortest queue.
pub(super) fn windows(router: &Router, owner: BareJid<'_>) -> Vec<Window> {
    let length = |id| Some((router.session(id)?.queue.len(), id));
    share(
        clients(router, owner)
            .into_iter()
            .filter_map(length)
            .collect(),
    )
}

/// The clients of a user, or those in a room.
pub(super) fn clients(router: &Router, owner: BareJid<'_>) -> Vec<SessionId> {
    match muc::find_room(router, owner) {
        _ if router.level() < Level::COMPLETE_REMOVAL => Vec::new(),
        Some(room) => {
            let recipients = room.occupants.values().flat_map(|it| it.recipients());
            recipients.filter_map(|it| it.session).collect()
        }
        None => router.sessions_of(owner),
    }
}

fn share(mut queues: Vec<(usize, SessionId)>) -> Vec<Window> {
    queues.sort_unstable();

    let mut left = MAX_ITEMS;
    let mut windows = Vec::new();
    for &(length, session) in &queues {
        let taken = length.min(left / (queues.len() - windows.len()));
        left -= taken;
        windows.push(Window {
            session,
            skipped: length - taken,
        });
    }
    windows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_queues_share_what_short_ones_leave() {
        let queues = [90_000, 0, 20_000, 50_000].map(|it| (it, SessionId(1)));
        let skipped = Vec::from_iter(share(queues.into()).iter().map(|it| it.skipped));
        assert_eq!(skipped, [0, 0, 10_000, 50_000]);
    }
}
