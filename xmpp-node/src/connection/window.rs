//! The window of a stream: the stanzas that it read and that the cluster has not accepted yet.
//!
//! Bounds: `limits.session_window_stanzas` and `limits.session_window_bytes`. While a window is
//! full, the node does not read from the socket of its stream.
//!
//! An acceptance often only releases permits. A waiting stream *delegates* that to the applied
//! state, and updates its window when something else wakes it.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;
use xmpp_core::router::SessionId;
use xmpp_replication::applied_state::{AppliedState, InFlight, Signal};
use xmpp_replication::meter::Permits;

use super::StreamLimits;

/// The groups for which an empty window keeps memory.
const KEPT_GROUPS: usize = 4;

/// Counts of one session, over its life.
#[derive(Debug)]
pub(crate) struct Window {
    submitted: u64,
    accepted: u64,
    bytes: u64,
    groups: VecDeque<Group>,
}

/// Stanzas that were proposed together.
#[derive(Debug)]
struct Group {
    /// Stanzas of the session up to and including this group.
    upto: u64,
    bytes: u64,
    /// The number of its request.
    request: u64,
    /// `None` if it is delegated, or was settled meanwhile.
    in_flight: Option<InFlight>,
}

impl Window {
    pub(crate) fn new(accepted: u64) -> Self {
        Self {
            submitted: accepted,
            accepted,
            bytes: 0,
            groups: VecDeque::new(),
        }
    }

    /// Adds a group of stanzas that were proposed together.
    pub(crate) fn submit(&mut self, stanzas: u64, bytes: u64, request: u64, permits: Permits) {
        self.submitted += stanzas;
        self.bytes += bytes;
        self.groups.push_back(Group {
            upto: self.submitted,
            bytes,
            request,
            in_flight: Some(InFlight {
                submitted: Instant::now(),
                permits,
            }),
        });
    }

    /// [Delegates](Signal::delegate) the only group. A stream with several is busy anyway.
    pub(super) fn delegate(&mut self, signal: &Signal) {
        if self.groups.len() == 1
            && let Some(group) = self.groups.front_mut()
            && let Some(in_flight) = group.in_flight.take()
        {
            signal.delegate(group.request, in_flight);
        }
    }

    /// Undoes [`Self::delegate`].
    pub(super) fn reclaim(&mut self, signal: &Signal) {
        if let Some(group) = self.groups.front_mut().filter(|it| it.in_flight.is_none()) {
            group.in_flight = signal.reclaim();
        }
    }

    /// Records the total of accepted stanzas, and returns whether it has changed. `observe` gets
    /// the latency of each newly accepted group.
    pub(crate) fn accepted(&mut self, accepted: u64, mut observe: impl FnMut(Duration)) -> bool {
        let has_advanced = accepted != self.accepted;
        self.accepted = accepted;
        while let Some(group) = self.groups.pop_front_if(|group| group.upto <= accepted) {
            self.bytes -= group.bytes;
            if let Some(in_flight) = group.in_flight {
                observe(in_flight.submitted.elapsed());
            }
        }
        if self.groups.is_empty() {
            self.groups.shrink_to(KEPT_GROUPS);
        }
        has_advanced
    }

    /// The number of stanzas that are accepted once this node's requests up to `request` are
    /// applied.
    pub(crate) fn accepted_by(&self, request: u64) -> u64 {
        let applied = self.groups.iter().take_while(|it| it.request <= request);
        applied.last().map_or(self.accepted, |it| it.upto)
    }

    /// The request with the last stanzas that are not accepted yet.
    pub(super) fn last_request(&self) -> Option<u64> {
        self.groups.back().map(|it| it.request)
    }

    /// Whether all stanzas are accepted.
    pub(crate) fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    /// Releases the permits of each group when its stanzas are applied. This is for a stream that
    /// has ended, and is not told of that any more.
    pub(super) async fn release(&mut self, applied: &AppliedState) {
        for group in &mut self.groups {
            if let Some(held) = group.in_flight.as_mut().filter(|it| !it.permits.is_empty()) {
                applied.wait_for(group.request).await;
                held.permits = Permits::default();
            }
        }
    }

    pub(crate) fn is_open(
        &self,
        limits: &StreamLimits,
        more_stanzas: u64,
        more_bytes: u64,
    ) -> bool {
        (self.submitted + more_stanzas).saturating_sub(self.accepted) < limits.window_stanzas
            && self.bytes + more_bytes < limits.window_bytes
    }
}

/// A session in a log line, without its secret id.
pub(super) fn shown(session: SessionId) -> String {
    format!("{session:?}")
}
