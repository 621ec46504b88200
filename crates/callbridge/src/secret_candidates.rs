//! Which reading of its secret file a bridge tries, if the file has several (see
//! [`xmpp_files::secret`]).
//!
//! After a refusal the bridge tries the next reading, and it keeps one that was accepted. So a
//! bridge that connects again causes no further refusal, and each reading is tried even if a
//! server allows only one attempt in a round.

use secrecy::{ExposeSecret, SecretString};

use crate::config::Secret;
use crate::error::Failure;

/// Selects the reading for each attempt.
#[derive(Debug, Default)]
pub(crate) struct SecretCandidates {
    /// The interpretations at the last attempt.
    interpretations: Vec<SecretString>,
    /// Index of the current reading.
    current: usize,
    /// Number of refusals in this round.
    refusals: usize,
    /// Number of refusals since the interpretations changed, or one was accepted.
    all_refusals: usize,
}

impl SecretCandidates {
    pub(crate) const fn begin_round(&mut self) {
        self.refusals = 0;
    }

    /// Reads the secret, and returns the current reading.
    pub(crate) async fn secret(&mut self, secret: &Secret) -> Result<SecretString, Failure> {
        let interpretations = secret.interpretations().await;
        let interpretations = interpretations.map_err(|error| Failure::SecretFile(error.into()))?;
        let former = self.interpretations.iter().map(ExposeSecret::expose_secret);
        if former.ne(interpretations.iter().map(ExposeSecret::expose_secret)) {
            self.all_refusals = 0;
        }
        self.interpretations = interpretations;
        self.current %= self.interpretations.len();
        Ok(self.interpretations[self.current].clone())
    }

    /// Records a refusal. Returns whether a reading is left that this round has not tried.
    pub(crate) const fn refused(&mut self) -> bool {
        self.current += 1;
        self.refusals += 1;
        self.all_refusals += 1;
        self.refusals < self.interpretations.len()
    }

    pub(crate) const fn accepted(&mut self) {
        self.all_refusals = 0;
    }

    /// Whether servers have refused each reading of the present secret.
    pub(crate) const fn are_refused(&self) -> bool {
        self.all_refusals >= self.interpretations.len()
    }
}
