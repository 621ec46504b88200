//! Which reading of its secret file a bridge tries, if the file has several (see
//! [`xmpp_files::secret`]).
//!
//! After a refusal the bridge tries the next reading, and it keeps one that was accepted. So a
//! bridge that connects again causes no further refusal, and each reading is tried even if a
//! server allows only one attempt in a round.

use secrecy::SecretString;

use crate::config::Secret;
use crate::error::Failure;

/// Selects the reading for each attempt.
#[derive(Debug, Default)]
pub(crate) struct SecretCandidates {
    /// Number of readings at the last attempt.
    readings: usize,
    /// Index of the current reading.
    current: usize,
    /// Number of refusals in this round.
    refusals: usize,
}

impl SecretCandidates {
    pub(crate) const fn begin_round(&mut self) {
        self.refusals = 0;
    }

    /// Reads the secret, and returns the current reading.
    pub(crate) async fn secret(&mut self, secret: &Secret) -> Result<SecretString, Failure> {
        let readings = secret.readings().await;
        let mut readings = readings.map_err(|error| Failure::SecretFile(error.into()))?;
        self.readings = readings.len();
        self.current %= self.readings;
        Ok(readings.swap_remove(self.current))
    }

    /// Records a refusal. Returns whether a reading is left that this round has not tried.
    pub(crate) const fn refused(&mut self) -> bool {
        self.current += 1;
        self.refusals += 1;
        self.refusals < self.readings
    }
}
