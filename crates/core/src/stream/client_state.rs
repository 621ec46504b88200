//! Holds back what a client does not need while nobody looks at it (XEP-0352).
//!
//! Presences and the states of chats stay in the session's queue until anything else comes, the
//! client is active again, or [`MAX_WAITING`] of them wait. Then everything is written in order.
//! Before that, the router removes presences that later ones replace
//! ([`Command::Condense`](crate::router::Command::Condense)).

use crate::router::{Item, Queue};

/// This many stanzas may wait. If half of them are left after the outdated ones were removed, all
/// are written, so that a client with many contacts does not cause a command for each presence.
const MAX_WAITING: u64 = 256;

/// What a stream does with the stanzas that wait for its client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Next {
    /// Write them.
    Write,
    /// Write nothing until something changes.
    Wait,
    /// Propose to remove outdated presences, and write nothing until that is decided.
    Condense,
}

/// Whether a client is active, and how much is held back from it. Positions are those of the
/// session's queue.
#[derive(Debug, Default)]
pub struct ClientState {
    inactive: bool,
    /// Everything up to this position can wait.
    seen: u64,
    /// Everything up to this position is to be written.
    released: u64,
    /// Whether the stanzas that wait were condensed just now.
    condensed: bool,
    /// The time stamp of the last stanza that was held back.
    held_until: Option<u64>,
}

impl ClientState {
    /// The client said whether it is active. Every stream begins with an active client.
    pub fn set_active(&mut self, active: bool) {
        self.inactive = !active;
    }

    /// Whether an item that is written now was held back.
    pub fn has_held(&self, item: &Item) -> bool {
        self.held_until.is_some_and(|it| item.stamp <= it) && item.stanza.can_wait()
    }

    /// Decides about the stanzas after `cursor`, the position up to which everything is written.
    pub fn next(&mut self, queue: &Queue, cursor: u64) -> Next {
        if cursor < self.released {
            return Next::Write;
        }
        if self.inactive {
            self.seen = self.seen.max(cursor);
            let more = queue.after(self.seen);
            self.seen += more.take_while(|item| item.stanza.can_wait()).count() as u64;
            let max = if self.condensed {
                MAX_WAITING / 2
            } else {
                MAX_WAITING
            };
            if self.seen == queue.end() && self.seen - cursor < max {
                self.condensed = false;
                let last = queue.after(cursor.max(self.seen.saturating_sub(1))).next();
                self.held_until = last.map(|it| it.stamp).max(self.held_until);
                return Next::Wait;
            }
        }
        // A single presence replaces no other.
        if self.seen > cursor + 1 && !self.condensed {
            self.condensed = true;
            self.seen = cursor;
            return Next::Condense;
        }
        self.condensed = false;
        self.released = queue.end();
        Next::Write
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::router::Item;
    use crate::stanza::{Kind, RoutedStanza};

    fn push(queue: &mut Queue, kind: Kind, from: &str) {
        let stanza = RoutedStanza::made(kind, &[("from", from)], "");
        queue.push(Item::new(stanza, (queue.end() + 1, 0), 0, false));
    }

    /// Condenses the queue as the router does, and returns the senders of what is left.
    fn condensed(queue: &mut Queue, cursor: u64) -> Vec<String> {
        queue.condense(cursor, |stanza, _| stanza.coalescing());
        let left = queue.after(cursor);
        left.map(|item| item.stanza.from().unwrap_or_default().into_owned())
            .collect()
    }

    #[test]
    fn an_active_client_gets_everything_at_once() {
        let mut state = ClientState::default();
        let mut queue = Queue::default();
        for cursor in 0..3 {
            push(&mut queue, Kind::Presence, "a");
            assert_eq!(state.next(&queue, cursor), Next::Write);
        }
    }

    #[test]
    fn xep_0352_3_2_presences_wait_for_what_matters_and_only_the_newest_is_left() {
        for ends in ["message", "active"] {
            let mut state = ClientState::default();
            let mut queue = Queue::default();
            push(&mut queue, Kind::Message, "first");
            assert_eq!(state.next(&queue, 0), Next::Write);
            state.set_active(false);
            for from in ["a", "b", "a", "a"] {
                push(&mut queue, Kind::Presence, from);
                assert_eq!(state.next(&queue, 1), Next::Wait);
            }
            let mut expected = vec!["b", "a"];
            if ends == "message" {
                push(&mut queue, Kind::Message, "c");
                expected.push("c");
            } else {
                state.set_active(true);
            }
            assert_eq!(state.next(&queue, 1), Next::Condense);
            assert_eq!(condensed(&mut queue, 1), expected);
            for cursor in 1..queue.end() {
                assert_eq!(state.next(&queue, cursor), Next::Write, "{ends}");
            }
        }
    }

    #[test]
    fn only_what_has_waited_counts_as_held() {
        let mut state = ClientState::default();
        let mut queue = Queue::default();
        let presence = RoutedStanza::made(Kind::Presence, &[], "");
        let [old, new] = [1, 2].map(|time| Item::new(presence.clone(), (time, 0), time, false));
        state.set_active(false);
        queue.push(old.clone());
        assert!(!state.has_held(&old));
        assert_eq!(state.next(&queue, 0), Next::Wait);
        assert!(state.has_held(&old) && !state.has_held(&new));
    }

    #[test]
    fn no_more_is_held_back_than_may_be() {
        let mut state = ClientState::default();
        let mut queue = Queue::default();
        state.set_active(false);
        let mut cursor = 0;
        let mut commands = 0;
        for number in 0..10_000 {
            push(&mut queue, Kind::Presence, &format!("{}", number % 200));
            loop {
                match state.next(&queue, cursor) {
                    Next::Wait => break,
                    Next::Write if cursor == queue.end() => break,
                    Next::Write => cursor = queue.end(),
                    Next::Condense => {
                        commands += 1;
                        condensed(&mut queue, cursor);
                    }
                }
            }
            assert!(queue.end() - cursor < MAX_WAITING);
        }
        assert!(commands <= 10_000 / (MAX_WAITING / 2), "{commands}");
        // Contacts that fit never wake the client.
        let mut state = ClientState::default();
        let mut queue = Queue::default();
        state.set_active(false);
        for number in 0..10_000 {
            push(&mut queue, Kind::Presence, &format!("{}", number % 100));
            while state.next(&queue, 0) != Next::Wait {
                condensed(&mut queue, 0);
            }
        }
        assert!(queue.end() < MAX_WAITING);
    }
}
