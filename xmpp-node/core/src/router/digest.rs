//! The digest of the state. Nodes that have applied the same entry have the same digest.
//!
//! Every request for the status asks for a digest, and the state is locked meanwhile, so a digest
//! must be cheap. Small things, such as bridges and the fields of sessions, are read each time.
//! Queues, presences, contacts and users are represented by checksums that are kept up to date (see
//! [`super::checksum`]). A digest therefore costs about a microsecond a session, and each stanza
//! pays for two short checksums of numbers.
//!
//! Members that compare their states all the time use [`Router::partial_digest`], whose cost hardly
//! grows with the state.
//!
//! The functions below take each structure apart field by field. A new field that is not considered
//! here does not compile.

use std::collections::BTreeMap;

use ring::digest::{Context, SHA256};
use serde::Serialize;

use super::rooms::Rooms;
use super::{Bridge, ClientOptions, Level, Router, Session};

/// The encoded bytes that are gathered before they are hashed.
const GATHERED: usize = 16 << 10;
/// A partial digest reads at most so many bridges, so many sessions and so many rooms.
const PART: usize = 256;

impl Router {
    /// Digests are compared only between builds with the same version. It must rise when a build computes another digest
    /// for a state at a level that is released.
    pub const DIGEST_VERSION: u32 = 1;

    /// SHA-256 over the whole state, as 64 hexadecimal digits. Queued stanzas are represented by
    /// their places in the log, because Raft makes the log the same everywhere.
    #[must_use]
    pub fn digest(&self) -> String {
        self.digest_of(None)
    }

    /// Like [`Self::digest`], with only a part of the bridges, sessions and rooms if there are many. Consecutive values of
    /// `turn` cover all of them. Everything else is in each: the ledger, and all users with what waits for them.
    #[must_use]
    pub fn partial_digest(&self, turn: u64) -> String {
        self.digest_of(Some(turn))
    }

    fn digest_of(&self, turn: Option<u64>) -> String {
        let Self {
            level,
            cluster,
            former,
            domain,
            limits,
            configuration_generation,
            nodes,
            removed_nodes,
            bridges,
            users,
            removed_generation,
            sessions,
            // These follow from the sessions.
            detached: _,
            contested: _,
            copies: _,
            ledger,
            rooms,
            queued_bytes,
            kept_bytes,
        } = self;
        let mut digest = Digest::new();
        digest.add(&(
            cluster,
            domain,
            limits,
            configuration_generation,
            removed_generation,
        ));
        digest.add(&(nodes, removed_nodes, ledger, queued_bytes, kept_bytes));
        digest.add(&(users.len(), users.checksums().state, bridges.len()));
        for (domain, bridge) in part(bridges, turn) {
            let Bridge {
                secrets,
                session,
                limits,
                shared,
            } = bridge;
            let others = shared.as_ref().map(|shared| &shared.others);
            digest.add(&(domain, secrets, session, limits, others));
        }
        digest.add(&sessions.len());
        for (id, session) in part(sessions, turn) {
            let Session {
                name,
                managed,
                counter_base,
                epoch,
                attached,
                stream,
                since,
                accepted,
                queue,
                carried,
                newcomer,
                unconfirmed,
                availability,
                presence,
                directed,
                interested,
                options,
                // Copied from the bridge.
                limits: _,
                shared,
            } = session;
            digest.add(&(
                id,
                name,
                managed,
                counter_base,
                epoch,
                attached,
                stream,
                since,
            ));
            digest.add(&(accepted, queue.checksum(), carried, newcomer, unconfirmed));
            let presence = presence.as_ref().map(|presence| presence.checksum());
            let shared = shared.as_ref().map(|shared| shared.checksums());
            digest.add(&(
                availability,
                presence,
                directed.checksum(),
                interested,
                shared,
            ));
            // Builds that do not know the options know no level at which a client can have any.
            if *options != ClientOptions::default() {
                digest.add(options);
            }
        }
        // The first build knows no level, and computes the digest without it.
        if *level > Level::default() {
            digest.add(level);
        }
        if *level >= Level::ROOMS {
            let Rooms { service, map, .. } = rooms;
            digest.add(&(service, map.len()));
            for (name, room) in part(map, turn) {
                digest.add(&(name, room.checksum()));
            }
        }
        if *level >= Level::DEPARTURES {
            digest.add(&rooms.departed.checksum());
        }
        if *level >= Level::INTEROP {
            digest.add(former);
        }
        digest.finish()
    }

    /// SHA-256 over what administrators configure: cluster, domain, limits, bridges with their
    /// limits, and users, including the sealed secrets.
    #[must_use]
    pub fn configuration_digest(&self) -> String {
        let mut digest = Digest::new();
        digest.add(&(&self.cluster, &self.domain, self.limits));
        let users = (self.users.lasting(), self.users.checksums().credentials);
        digest.add(&(users, self.bridges.len()));
        for (domain, bridge) in &self.bridges {
            digest.add(&(domain, &bridge.secrets, bridge.limits, bridge.is_shared()));
        }
        if let Some(service) = &self.rooms.service {
            digest.add(service);
        }
        digest.finish()
    }
}

/// The entries of a map whose turn it is; without a turn, all.
fn part<K, V>(map: &BTreeMap<K, V>, turn: Option<u64>) -> impl Iterator<Item = (&K, &V)> {
    let parts = map.len().div_ceil(PART).max(1) as u64;
    let (before, most) = turn.map_or((0, usize::MAX), |turn| {
        ((turn % parts) as usize * PART, PART)
    });
    map.iter().skip(before).take(most)
}

/// SHA-256 over values as postcard encodes them.
struct Digest {
    context: Context,
    gathered: Vec<u8>,
}

impl Digest {
    fn new() -> Self {
        Self {
            context: Context::new(&SHA256),
            gathered: Vec::with_capacity(2 * GATHERED),
        }
    }

    #[expect(
        clippy::expect_used,
        reason = "postcard refuses only types that cannot be encoded, and these can"
    )]
    fn add(&mut self, value: &impl Serialize) {
        let gathered = std::mem::take(&mut self.gathered);
        self.gathered = postcard::to_extend(value, gathered).expect("the state can be encoded");
        if self.gathered.len() > GATHERED {
            self.context.update(&self.gathered);
            self.gathered.clear();
        }
    }

    fn finish(mut self) -> String {
        use std::fmt::Write as _;
        self.context.update(&self.gathered);
        let hex = String::with_capacity(64);
        self.context
            .finish()
            .as_ref()
            .iter()
            .fold(hex, |mut out, byte| {
                let _ = write!(out, "{byte:02x}");
                out
            })
    }
}
