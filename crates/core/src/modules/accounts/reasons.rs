//! Why a user is disabled. A user can have several reasons, and is enabled when the last one ends.
//!
//! Each source lifts only its own reason. An administrator who enables the user lifts them all.

use serde::{Deserialize, Serialize};

use super::Account;
use crate::router::Level;

/// Who has disabled a user.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum DisabledBy {
    /// The user has left the directory. This ends when it is admitted again, or when an
    /// administrator sets its password.
    Directory,
    /// An administrator has disabled the user, and only an administrator can enable it.
    Administrator,
    /// The user's erasure is pending. This ends when that is cancelled.
    Erasure,
    /// The source of an import has disabled or removed it. A later import can end this.
    Import,
}

impl DisabledBy {
    /// The reason that imports use at a level.
    pub fn of_import(level: Level) -> Self {
        match level >= Level::DISABLED_REASONS {
            true => Self::Import,
            false => Self::Administrator,
        }
    }

    const fn bit(self) -> u8 {
        1 << self as u8
    }
}

impl Account {
    /// Whether this is among the reasons for which the user is disabled.
    pub fn is_disabled_by(&self, by: DisabledBy) -> bool {
        self.bits() & by.bit() != 0
    }

    /// All reasons for which the user is disabled, the strongest first.
    pub fn reasons(&self) -> impl Iterator<Item = DisabledBy> + use<> {
        reasons_in(self.bits())
    }

    pub(super) fn add_reason(&mut self, by: DisabledBy, level: Level) {
        self.set_bits(self.bits() | by.bit(), level);
        if by == DisabledBy::Directory {
            self.set_exempt(false, level);
        }
    }

    pub(super) fn lift(&mut self, by: DisabledBy, level: Level) {
        self.set_bits(self.bits() & !by.bit(), level);
    }

    /// Lifts a reason at an administrator's command for this user.
    pub(super) fn overrule(&mut self, by: DisabledBy, level: Level) {
        if by == DisabledBy::Directory && self.is_disabled_by(by) && self.subject.is_none() {
            self.set_exempt(true, level);
        }
        self.lift(by, level);
    }

    pub(super) fn set_exempt(&mut self, is_exempt: bool, level: Level) {
        if let Some(stored) = self.is_exempt.get_mut(level) {
            *stored = is_exempt;
        }
    }

    fn bits(&self) -> u8 {
        self.disabled.map_or(0, DisabledBy::bit) | *self.further_reasons
    }

    /// Below [`Level::DISABLED_REASONS`], only the strongest reason is kept.
    fn set_bits(&mut self, bits: u8, level: Level) {
        self.disabled = reasons_in(bits).next();
        if let Some(further) = self.further_reasons.get_mut(level) {
            *further = bits & !self.disabled.map_or(0, DisabledBy::bit);
        }
    }
}

fn reasons_in(bits: u8) -> impl Iterator<Item = DisabledBy> {
    BY_STRENGTH
        .into_iter()
        .filter(move |it| bits & it.bit() != 0)
}

const BY_STRENGTH: [DisabledBy; 4] = [
    DisabledBy::Administrator,
    DisabledBy::Erasure,
    DisabledBy::Import,
    DisabledBy::Directory,
];
