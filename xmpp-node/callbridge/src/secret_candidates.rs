//! Which reading of its secret file a bridge tries, if the file has several (see
//! [`xmpp_files::secret`]).
//!
//! A refusal gives the turn to the next reading, and a reading that was accepted keeps it. So a
//! bridge that connects again causes no further refusal, and each reading gets its turn even if a
//! server allows only one attempt in a round.

use secrecy::SecretString;

use crate::config::Secret;
use crate::error::Failure;

/// The turns of the readings.
#[derive(Debug, Default)]
pub(crate) struct Turns {
    /// Number of readings at the last attempt.
    readings: usize,
    /// Index of the reading that has the turn.
    turn: usize,
    /// Number of refusals in this round.
    refusals: usize,
}

impl Turns {
    pub(crate) const fn begin_round(&mut self) {
        self.refusals = 0;
    }

    /// Reads the secret, and returns the reading that has the turn.
    pub(crate) async fn secret(&mut self, secret: &Secret) -> Result<SecretString, Failure> {
        let readings = secret.readings().await;
        let mut readings = readings.map_err(|error| Failure::SecretFile(error.into()))?;
        self.readings = readings.len();
        self.turn %= self.readings;
        Ok(readings.swap_remove(self.turn))
    }

    /// Records a refusal. Returns whether a reading is left that this round has not tried.
    pub(crate) const fn refused(&mut self) -> bool {
        self.turn += 1;
        self.refusals += 1;
        self.refusals < self.readings
    }
}
