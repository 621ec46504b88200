//! Makes streams take turns if their commands cause many stanzas in large rooms.
//!
//! A node does nothing else while it applies an entry. One entry has space for hundreds of
//! messages, and in a room of a thousand occupants these would take so long that other members
//! declare the node down. So the commands of one node that are not applied yet may together cause
//! at most [`FAN_OUT`] stanzas ([`Router::fan_out`](xmpp_core::router::Router::fan_out)). A stream
//! whose next command would exceed that waits for its turn, and is not read meanwhile. A command
//! that exceeds it by itself is under way alone. Nothing is refused, and other streams do not wait.

use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::proposals::FAN_OUT;

/// A command with this fan-out or less needs no turn: the size of an entry bounds it well enough.
const SMALL: usize = 32;

/// A part of [`FAN_OUT`], which is kept until its command is applied.
pub(super) type Share = Option<OwnedSemaphorePermit>;

/// Whether a stream may propose its next command.
pub(super) enum Turn {
    /// It may.
    Now(Share),
    /// Other streams come first.
    Later(BoxFuture<'static, Share>),
}

impl Turn {
    /// Gets in line for a command; `None` if it needs no turn.
    pub(super) fn ask(all: &Arc<Semaphore>, fan_out: usize) -> Option<Self> {
        if fan_out <= SMALL {
            return None;
        }
        let part = fan_out.min(FAN_OUT) as u32;
        Some(match Arc::clone(all).try_acquire_many_owned(part) {
            Ok(share) => Self::Now(Some(share)),
            Err(_) => Self::Later(
                Arc::clone(all)
                    .acquire_many_owned(part)
                    .map(Result::ok)
                    .boxed(),
            ),
        })
    }

    pub(super) fn is_later(&self) -> bool {
        matches!(self, Self::Later(_))
    }

    /// Waits for the turn. Cancel-safe: the stream keeps its place in the line.
    pub(super) async fn come(&mut self) {
        if let Self::Later(share) = self {
            *self = Self::Now(share.await);
        }
    }

    /// Ends the turn, or the wait for it.
    pub(super) fn take(&mut self) -> Share {
        match std::mem::replace(self, Self::Now(None)) {
            Self::Now(share) => share,
            Self::Later(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_commands_wait_in_order_and_small_ones_never() {
        let all = Arc::new(Semaphore::new(FAN_OUT));
        let ask = |fan_out| Turn::ask(&all, fan_out).expect("large");
        let comes = |turn: &mut Turn| turn.come().now_or_never().is_some();
        let (mut first, mut huge) = (ask(1000), ask(10 * FAN_OUT));
        assert!(comes(&mut first) && !comes(&mut huge));
        let mut last = ask(1000);
        assert!(!comes(&mut last) && Turn::ask(&all, SMALL).is_none());
        drop(first.take());
        assert!(!comes(&mut last) && comes(&mut huge));
        drop(huge);
        assert!(comes(&mut last));
    }
}
