//! The order of the workers' jobs. Pure.
//!
//! A higher [`Rank`] comes first. Everybody who reaches a port has its rank, so after
//! [`MAX_JOBS_IN_A_ROW`] jobs of a rank the lower ones get a turn. Within a rank the sources take
//! turns, so a source with many jobs delays another by one job.

use std::collections::BTreeMap;

use crate::runtime::source::Source;
use crate::system::HashMap;

/// The kind of port, from the most urgent to the least.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rank {
    /// Other nodes.
    Node,
    /// Bridges, and administrators.
    Bridge,
    /// Clients.
    Client,
    /// Remote servers.
    Server,
}

/// Names a job in the queue.
#[derive(Debug, Clone, Copy)]
pub(super) struct Ticket {
    rank: Rank,
    source: Option<Source>,
    number: u64,
}

/// See the module documentation.
pub(super) struct Queue<J> {
    ranks: [RoundRobin<J>; 4],
    /// Numbers jobs and positions.
    next: u64,
}

/// The jobs of one rank.
struct RoundRobin<J> {
    /// For each source that has jobs: its position in `order`, and its jobs by number.
    sources: HashMap<Option<Source>, (u64, BTreeMap<u64, J>)>,
    order: BTreeMap<u64, Option<Source>>,
    /// Jobs that were taken while one of a lower rank waited.
    in_a_row: u32,
}

impl<J> Default for Queue<J> {
    fn default() -> Self {
        let empty = |_| RoundRobin {
            sources: HashMap::default(),
            order: BTreeMap::new(),
            in_a_row: 0,
        };
        Self {
            ranks: std::array::from_fn(empty),
            next: 0,
        }
    }
}

impl<J> Queue<J> {
    pub(super) fn push(&mut self, rank: Rank, source: Option<Source>, job: J) -> Ticket {
        self.next += 1;
        let number = self.next;
        let queued = &mut self.ranks[rank as usize];
        let (_, jobs) = queued.sources.entry(source).or_insert_with(|| {
            queued.order.insert(number, source);
            (number, BTreeMap::new())
        });
        jobs.insert(number, job);
        Ticket {
            rank,
            source,
            number,
        }
    }

    /// Takes a job back, unless it was popped.
    pub(super) fn remove(&mut self, ticket: Ticket) -> Option<J> {
        let queued = &mut self.ranks[ticket.rank as usize];
        let (position, jobs) = queued.sources.get_mut(&ticket.source)?;
        let job = jobs.remove(&ticket.number)?;
        if jobs.is_empty() {
            queued.order.remove(position);
            queued.sources.remove(&ticket.source);
        }
        Some(job)
    }

    pub(super) fn pop(&mut self) -> Option<J> {
        let waits = |queued: &RoundRobin<J>| !queued.order.is_empty();
        let lowest = self.ranks.iter().rposition(waits)?;
        self.next += 1;
        let (higher, rest) = self.ranks.split_at_mut(lowest);
        for queued in higher.iter_mut().filter(|queued| waits(queued)) {
            if queued.in_a_row < MAX_JOBS_IN_A_ROW {
                queued.in_a_row += 1;
                return queued.pop(self.next);
            }
            queued.in_a_row = 0;
        }
        rest.first_mut()?.pop(self.next)
    }
}

impl<J> RoundRobin<J> {
    /// Takes the oldest job of the source whose turn it is. The next position of that source is
    /// `again`.
    fn pop(&mut self, again: u64) -> Option<J> {
        let (_, source) = self.order.pop_first()?;
        let (position, jobs) = self.sources.get_mut(&source)?;
        let (_, job) = jobs.pop_first()?;
        if jobs.is_empty() {
            self.sources.remove(&source);
        } else {
            *position = again;
            self.order.insert(again, source);
        }
        Some(job)
    }
}

/// Jobs of a rank that are taken in a row while jobs of a lower rank wait.
const MAX_JOBS_IN_A_ROW: u32 = 3;

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use super::*;

    /// Pushes a job for each letter. Each letter is a source.
    fn push(queue: &mut Queue<char>, rank: Rank, jobs: &str) -> Vec<Ticket> {
        let source = |job| Source::from(IpAddr::from([192, 0, 2, job]));
        jobs.bytes()
            .map(|job| queue.push(rank, Some(source(job)), job.into()))
            .collect()
    }

    fn order(queue: &mut Queue<char>) -> String {
        std::iter::from_fn(|| queue.pop()).collect()
    }

    #[test]
    fn nodes_come_before_bridges_and_bridges_before_clients() {
        let mut queue = Queue::default();
        push(&mut queue, Rank::Client, "ccc");
        push(&mut queue, Rank::Bridge, "bb");
        push(&mut queue, Rank::Node, "nn");
        assert_eq!(order(&mut queue), "nnbbccc");
    }

    #[test]
    fn a_flood_at_the_port_of_bridges_does_not_stop_clients() {
        let mut queue = Queue::default();
        push(&mut queue, Rank::Bridge, "bbbbbbbbbb");
        push(&mut queue, Rank::Client, "cc");
        assert_eq!(order(&mut queue), "bbbcbbbcbbbb");
    }

    #[test]
    fn the_sources_of_a_rank_take_turns() {
        let mut queue = Queue::default();
        push(&mut queue, Rank::Client, "aaaaabbc");
        assert_eq!(order(&mut queue), "abcabaaa");
    }

    #[test]
    fn nothing_is_kept_of_a_job_that_was_taken_back() {
        let mut queue = Queue::default();
        let tickets = push(&mut queue, Rank::Client, "aabc");
        assert_eq!(queue.pop(), Some('a'));
        let back = [0, 1, 2].map(|at| queue.remove(tickets[at]));
        assert_eq!(back, [None, Some('a'), Some('b')]);
        assert_eq!(order(&mut queue), "c");
        assert!(queue.ranks.iter().all(|queued| queued.sources.is_empty()));
    }
}
