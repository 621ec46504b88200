//! The ways between machines: how long they are, what is wrong with them, and what TCP does about
//! lost packets.

/// Milliseconds that Linux adds to the round trip for its retransmission timeout.
const RTO_MIN: u64 = 200;
/// Milliseconds after which a lost SYN is first sent again (RFC 6298, 2.1).
pub(super) const RTO_INITIAL: u64 = 1000;
/// The machines stand in so many regions, in turn.
pub(super) const REGIONS: usize = 3;

/// How far the regions are apart. No distance is a fault.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Distances {
    /// Milliseconds from region 0 to 1 and back, from 1 to 2, and from 2 to 0.
    pub(super) round_trips: [u64; REGIONS],
    /// A packet takes up to so many percent less than that.
    pub(super) jitter: u64,
}

impl Distances {
    /// Distances with one round trip between all regions.
    pub(super) const fn equal(round_trip: u64) -> Self {
        Self {
            round_trips: [round_trip; REGIONS],
            jitter: 0,
        }
    }

    /// Any distances at which a cluster must work with its default settings.
    pub(super) fn any(random: &mut fastrand::Rng) -> Self {
        let far = [40, 70, 150, 300, random.u64(10..=300)][random.usize(0..5)];
        let mut round_trips = match random.u8(0..3) {
            0 => [far; REGIONS],
            1 => [0, far, far],
            _ => [far, random.u64(0..=far), random.u64(0..=far)],
        };
        random.shuffle(&mut round_trips);
        Self {
            round_trips,
            jitter: [0, 10, 40][random.usize(0..3)],
        }
    }

    /// The longest round trip.
    pub(super) fn longest(&self) -> u64 {
        self.round_trips.into_iter().max().unwrap_or(0)
    }

    /// The round trip between two regions.
    pub(super) const fn between(&self, one: usize, other: usize) -> u64 {
        match (other + REGIONS - one) % REGIONS {
            0 => 0,
            1 => self.round_trips[one],
            _ => self.round_trips[other],
        }
    }
}

/// What is wrong with the way from one machine to another.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Way {
    /// Bytes wait, and arrive as soon as the way is open again, as behind a proxy that hangs.
    pub(super) blocked: bool,
    /// Milliseconds that all bytes take more than usual.
    pub(super) late: u64,
    /// Bytes for each millisecond; 0: any number.
    pub(super) rate: usize,
    /// Percent of the packets that are lost. TCP sends them again, with longer and longer pauses.
    pub(super) loss: u8,
    /// What a firewall does with packets to the peer port. Connections that the other machine has
    /// dialled do not notice it.
    pub(super) firewall: Firewall,
}

/// See [`Way::firewall`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Firewall {
    #[default]
    Accepts,
    Drops,
    /// The firewall answers with a reset.
    Rejects,
}

impl Way {
    /// Whether no connection can be made this way.
    pub(super) fn is_dead(&self) -> bool {
        self.blocked || self.loss == 100 || self.firewall != Firewall::Accepts
    }

    /// Percent of the packets that are lost, of those to the peer port or of the others.
    pub(super) fn loss(&self, to_port: bool) -> u8 {
        if to_port && self.firewall == Firewall::Drops {
            100
        } else {
            self.loss
        }
    }
}

/// The sender's side of one direction of a connection, as far as losses concern it.
#[derive(Debug, Default)]
pub(super) struct Retransmission {
    /// How often the oldest packet was lost.
    losses: u32,
    /// Since when packets arrive, and their acknowledgements do not.
    unacknowledged: Option<u64>,
}

/// The oldest packet of a connection, at the moment at which it should arrive.
pub(super) struct Packet {
    pub(super) now: u64,
    pub(super) round_trip: u64,
    pub(super) is_lost: bool,
    /// Whether a later packet arrives, from which the sender learns of the loss.
    pub(super) is_overtaken: bool,
    /// Whether acknowledgements reach the sender.
    pub(super) is_acknowledged: bool,
}

impl Retransmission {
    /// Milliseconds until the packet comes again, unless it arrives now.
    pub(super) fn delay(&mut self, packet: &Packet) -> Option<u64> {
        let timeout = RTO_MIN + packet.round_trip;
        self.unacknowledged = if packet.is_acknowledged {
            None
        } else {
            self.unacknowledged.or(Some(packet.now))
        };
        // After its timeout, a sender repeats its oldest packet and sends nothing new.
        let timed_out = |since| packet.now > since + timeout;
        if !packet.is_lost && !self.unacknowledged.is_some_and(timed_out) {
            self.losses = 0;
            return None;
        }
        self.losses += 1;
        Some(if self.losses == 1 && packet.is_overtaken {
            packet.round_trip
        } else {
            timeout << (self.losses - 1).min(9)
        })
    }
}
