//! Skips a file, a row or an element that cannot be read, so that the rest of the source is still
//! imported.
//!
//! A fatal error still ends the read: it affects the whole source, or the administrator can fix it.

use crate::Error;
use crate::piece::{Collector, domain_of};

const INCOMPLETE: &str = "users and rooms with damaged data in the source: their passwords, disabled status, contacts, blocked \
     addresses or settings may be missing";

impl Collector {
    /// Reports the error of reading `what`, which has no effect on anybody's rights. `owner` is
    /// empty if it is not known.
    pub(crate) fn skip(
        &mut self,
        what: &str,
        (owner, place): (&str, &str),
        read: Result<(), Error>,
    ) -> Result<(), Error> {
        match read {
            Err(error) if !error.is_fatal => {
                if owner.is_empty() || self.wants(domain_of(owner)) {
                    let reason = format!("damaged {what}: {}", error.cause);
                    self.remarks.left_out.add(reason.as_str(), place);
                }
                Ok(())
            }
            other => other,
        }
    }

    /// Reports the error of reading an account, a list or settings. The owner is reported by name,
    /// and its data does not count as deleted.
    pub(crate) fn skip_state(
        &mut self,
        what: &str,
        (owner, place): (&str, &str),
        read: Result<(), Error>,
    ) -> Result<(), Error> {
        if read.is_err() {
            let name = self.renames.applied(owner).to_lowercase();
            if !owner.is_empty() && !self.damaged.contains(&name) {
                self.differ(INCOMPLETE, owner, &name);
            }
            self.damaged(&name);
        }
        self.skip(what, (owner, place), read)
    }
}
