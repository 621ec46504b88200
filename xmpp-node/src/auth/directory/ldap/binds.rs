//! Keeps a trial from locking the bind account. It binds at all addresses, and a domain counts the
//! wrong passwords of all its controllers.

use tokio::sync::Mutex;
use xmpp_node_api::admin::DirectoryFault;

use crate::auth::directory::fault;

/// The binds of one trial.
#[derive(Default)]
pub(super) struct Binds(Mutex<Outcomes>);

#[derive(Default)]
struct Outcomes {
    is_accepted: bool,
    rejections: usize,
}

impl Binds {
    /// Binds run one at a time until one succeeds, and none runs after [`MAX_REJECTIONS`]
    /// rejections.
    pub(super) async fn run(
        &self,
        url: &str,
        bind: impl Future<Output = Result<(), DirectoryFault>>,
    ) -> Result<(), DirectoryFault> {
        let mut outcomes = self.0.lock().await;
        if outcomes.is_accepted {
            drop(outcomes);
            return bind.await;
        }
        if outcomes.rejections >= MAX_REJECTIONS {
            let what = format!("{url} was skipped, so that the bind account is not locked");
            return Err(fault(
                FIELD,
                what,
                "correct the bind DN or password, or unlock the account",
            ));
        }
        let outcome = bind.await;
        outcomes.is_accepted = outcome.is_ok();
        outcomes.rejections += usize::from(outcome.as_ref().is_err_and(|it| it.field == FIELD));
        outcome
    }
}

/// More than one, because a replica may still have the former password.
const MAX_REJECTIONS: usize = 2;
const FIELD: &str = "ldap.bind_password";

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use futures::future::join_all;

    use super::*;

    #[tokio::test]
    async fn a_wrong_password_is_sent_twice_and_a_right_one_to_all() {
        for (first_accepted, expected) in [(usize::MAX, 2), (2, 6)] {
            let binds = Binds::default();
            let sent = Cell::new(0);
            let bind = || async {
                sent.set(sent.get() + 1);
                let is_accepted = sent.get() >= first_accepted;
                tokio::task::yield_now().await;
                is_accepted
                    .then_some(())
                    .ok_or_else(|| fault(FIELD, "rejected", ""))
            };
            join_all((0..6).map(|_| binds.run("ldap://a.test", bind()))).await;
            assert_eq!(sent.get(), expected);
        }
    }
}
