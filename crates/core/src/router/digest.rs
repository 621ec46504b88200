//! The digest of the state. Nodes that have applied the same entry have the same digest.
//!
//! Every request for the status asks for a digest, and the state is locked meanwhile, so a digest
//! must be cheap. Small things, such as bridges and the fields of sessions, are read each time.
//! Queues, presences, contacts and users are represented by checksums that are kept up to date (see
//! [`mod@super::checksum`]). A digest therefore costs about a microsecond a session, and each
//! stanza pays for two short checksums of numbers.
//!
//! Members that compare their states all the time use [`Router::partial_digest`], whose cost hardly
//! grows with the state.
//!
//! The functions below take each structure apart field by field. A new field that is not considered
//! here does not compile.

use std::collections::BTreeMap;

use aws_lc_rs::digest::{Context, SHA256};
use data_encoding::HEXLOWER;
use serde::Serialize;

use super::{Bridge, Domain, Level, Router, Session, checksum_numbers, legacy, merged};
use crate::module::{Listed, Module, Stored};
use crate::modules::each_module;

/// The encoded bytes that are gathered before they are hashed.
const GATHERED_BYTES: usize = 16 << 10;
/// A partial digest reads at most so many bridges, so many sessions and so many rooms.
const MAX_PARTIAL_ENTRIES: usize = 256;

impl Router {
    /// Digests are compared only between builds with the same version. It must rise when a build
    /// computes another digest for a state at a level that is released.
    pub const DIGEST_VERSION: u32 = 1;

    /// SHA-256 over the whole state, as 64 hexadecimal digits. Queued stanzas are represented by
    /// their positions in the log, because Raft makes the log the same everywhere.
    pub fn digest(&self) -> String {
        self.digest_of(None)
    }

    /// Like [`Self::digest`], with only a part of the bridges, sessions and rooms if there are
    /// many. Consecutive values of `turn` cover all of them. Everything else is in each: the
    /// ledger, and all users with what waits for them.
    pub fn partial_digest(&self, turn: u64) -> String {
        self.digest_of(Some(turn))
    }

    fn digest_of(&self, turn: Option<u64>) -> String {
        let Self {
            level,
            cluster,
            former,
            domain,
            domains,
            limits,
            configuration_generation,
            nodes,
            removed_nodes,
            bridges,
            users,
            removed_generation,
            sessions,
            // These fields follow from the sessions.
            detached: _,
            contested: _,
            copies: _,
            routes,
            ledger,
            modules,
            queued_bytes,
            persistent_bytes,
        } = self;
        let mut digest = Digest::new(turn);
        let is_legacy = *level < Level::SECTIONS;
        digest.add(&(
            cluster,
            domain,
            limits,
            configuration_generation,
            removed_generation,
        ));
        digest.add(&(nodes, removed_nodes, ledger, queued_bytes, persistent_bytes));
        let sums = users.checksums();
        let of_users = if is_legacy { sums.legacy } else { sums.state };
        digest.add(&(users.len(), of_users, bridges.len()));
        for (domain, bridge) in digest.part(bridges.len(), bridges.iter()) {
            let Bridge {
                secrets,
                session,
                limits,
                shared,
                answers_pings,
            } = bridge;
            let others = shared.as_ref().map(|shared| &shared.others);
            digest.add(&(domain, secrets, session, limits, others, answers_pings));
        }
        digest.add(&sessions.len());
        for (id, session) in digest.part(sessions.len(), sessions.iter()) {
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
                detach_seconds,
                polling,
                slots,
                // Copied from the bridge.
                limits: _,
                shared,
                route,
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
            route.iter().for_each(|it| digest.add(it));
            let shared = shared.as_ref().map(|shared| shared.checksums());
            if is_legacy {
                legacy::digest_session(session, shared, &mut digest);
            } else {
                digest.add(&(
                    shared,
                    detach_seconds,
                    polling,
                    each_module!(M => tagged::<M>(M::session(slots)))
                        .into_iter()
                        .fold(merged::session_checksum(slots), u64::wrapping_add),
                ));
            }
        }
        // The digest of level 0 does not contain the level.
        if *level > Level::default() {
            digest.add(level);
        }
        each_module!(M => if *level >= M::SINCE {
            merged::digest_before(M::NAME, modules, &mut digest);
            M::digest(&M::entry(modules).state, *level, &mut digest);
        });
        routes.digest(&mut digest);
        if !is_legacy {
            digest.add(&(former, self.budgets_set()));
            digest.add(&self::domains(domains));
        }
        digest.finish()
    }

    /// SHA-256 over what administrators configure: cluster, domain, limits, bridges with their
    /// limits, and users, including the sealed secrets.
    pub fn configuration_digest(&self) -> String {
        let mut digest = Digest::new(None);
        digest.add(&(&self.cluster, &self.domain, self.limits));
        let users = (
            self.users.registered_count(),
            self.users.checksums().credentials,
        );
        digest.add(&(users, self.bridges.len()));
        for (domain, bridge) in &self.bridges {
            digest.add(&(domain, &bridge.secrets, bridge.limits, bridge.is_shared()));
        }
        each_module!(M => M::digest_configuration(&M::entry(&self.modules).state, &mut digest));
        domains(&self.domains)
            .iter()
            .for_each(|domain| digest.add(domain));
        self.budgets_set()
            .iter()
            .for_each(|budget| digest.add(budget));
        digest.finish()
    }
}

/// Sealed settings begin with a random nonce, which stands for kilobytes of certificates.
fn domains(all: &BTreeMap<String, Domain>) -> Vec<(&str, &[u8])> {
    all.iter()
        .map(|(name, it)| (name.as_str(), it.sealed.get(..32).unwrap_or(&it.sealed)))
        .collect()
}

/// The checksum of a module's state of a user or session. It is 0 for the default, so that a new
/// module changes no released digest.
pub(super) fn tagged<M: Listed>(state: &impl Stored) -> u64 {
    tagged_as(M::NAME, state)
}

pub(super) fn tagged_as(name: &str, state: &impl Stored) -> u64 {
    match state.checksum() {
        0 => 0,
        own => name
            .bytes()
            .fold(own, |sum, byte| checksum_numbers([sum, byte.into()])),
    }
}

/// SHA-256 over values as postcard encodes them.
pub(crate) struct Digest {
    /// Which part of large collections is included; `None` for all.
    turn: Option<u64>,
    context: Context,
    gathered: Vec<u8>,
}

impl Digest {
    /// The entries whose turn it is, out of `count`.
    pub(crate) fn part<I: Iterator>(
        &self,
        count: usize,
        entries: I,
    ) -> impl Iterator<Item = I::Item> + use<I> {
        let parts = count.div_ceil(MAX_PARTIAL_ENTRIES).max(1) as u64;
        let (before, max) = self.turn.map_or((0, usize::MAX), |turn| {
            (
                (turn % parts) as usize * MAX_PARTIAL_ENTRIES,
                MAX_PARTIAL_ENTRIES,
            )
        });
        entries.skip(before).take(max)
    }

    fn new(turn: Option<u64>) -> Self {
        Self {
            turn,
            context: Context::new(&SHA256),
            gathered: Vec::with_capacity(2 * GATHERED_BYTES),
        }
    }

    #[expect(
        clippy::expect_used,
        reason = "postcard refuses only types that cannot be encoded, and these can"
    )]
    pub(crate) fn add(&mut self, value: &impl Serialize) {
        let gathered = std::mem::take(&mut self.gathered);
        self.gathered = postcard::to_extend(value, gathered).expect("the state can be encoded");
        if self.gathered.len() > GATHERED_BYTES {
            self.context.update(&self.gathered);
            self.gathered.clear();
        }
    }

    /// Adds the checksum of a state, unless it is that of the default.
    pub(crate) fn add_checksum(&mut self, state: &impl Stored) {
        match state.checksum() {
            0 => {}
            checksum => self.add(&checksum),
        }
    }

    fn finish(mut self) -> String {
        self.context.update(&self.gathered);
        HEXLOWER.encode(self.context.finish().as_ref())
    }
}
