//! The request that chooses the database of the store. It checks a server and names it in the log; [`crate::store`] does the moving.

use xmpp_core::modules::store::{Command, journal};
use xmpp_core::router::{ConfigureError, Level};
use xmpp_node_api::admin::{AdminError, ErrorCode, Secret};
use xmpp_store::{Epoch, Error, Owner};

use crate::consensus::ConsensusError;
use crate::node::Node;
use crate::sealing::{self, SealingError};
use crate::store::backend::{Backend, Refusal, Server};
use crate::store::external::Login;

/// How often a request is decided anew because a move has taken a step meanwhile.
const ATTEMPTS: usize = 3;

impl Node {
    pub(super) async fn move_store(
        &self,
        postgresql: Option<Secret>,
        ca: Option<String>,
    ) -> Result<(), AdminError> {
        let level = self.streams.applied.router().level();
        let mut failure = ConsensusError::Refused(ConfigureError::LevelTooLow);
        for _ in (0..ATTEMPTS).filter(|_| level >= Level::V0_3) {
            let (old, trimmed) = {
                let router = self.streams.applied.router();
                let old = journal(&router).settings().map(|it| it.backend.clone());
                (old.unwrap_or_default(), journal(&router).trimmed())
            };
            let backend = Backend::decode(&old);
            let new = match &postgresql {
                None => backend.towards_embedded(),
                Some(url) => {
                    self.towards(backend, Login::new(url.expose(), ca.as_deref()), trimmed)
                        .await?
                }
            };
            self.require_store().await?;
            let new = new.encode();
            if new == old {
                return Ok(());
            }
            failure = match self
                .consensus
                .configure(&Command::SetBackend(old, new).into())
                .await
            {
                Ok(()) => return Ok(()),
                Err(error @ ConsensusError::Refused(ConfigureError::Changed)) => error,
                Err(error) => return Err(self.level_failure(error, Level::V0_3)),
            };
        }
        Err(self.level_failure(failure, Level::V0_3))
    }

    /// Asks the server who uses it.
    async fn towards(
        &self,
        backend: Backend,
        login: Login,
        trimmed: u64,
    ) -> Result<Backend, AdminError> {
        let internal =
            |error: SealingError| AdminError::new(ErrorCode::Internal, error.to_string());
        let key = self
            .streams
            .sealing
            .load_full()
            .ok_or_else(super::bridges::not_initialized)?;
        // A repeated request changes nothing.
        let known = backend
            .servers()
            .find(|it| Login::open(&key, &it.sealed).is_ok_and(|it| it == login));
        let sealed = known
            .map_or_else(|| login.seal(&key), |it| Ok(it.sealed.clone()))
            .map_err(internal)?;
        let asked = tokio::task::spawn_blocking(move || -> Result<(String, Owner), AdminError> {
            let refused =
                |code, error: Error| AdminError::new(code, format!("postgresql: {error}"));
            let database = login
                .database("", &[])
                .map_err(|error| refused(ErrorCode::Invalid, error))?;
            let owner = database.owner().map_err(|error| {
                refused(ErrorCode::Conflict, error).with_fix(
                    "correct the URL or the CA; the database must exist, be reached from each node, and let this user create tables",
                )
            })?;
            Ok((database.place(), owner))
        });
        let (place, owner) = asked
            .await
            .map_err(|error| AdminError::new(ErrorCode::Internal, error.to_string()))??;
        let id = u64::from_le_bytes(sealing::random().map_err(internal)?) | 1;
        let server = Server {
            sealed,
            place: place.clone(),
            epochs: vec![Epoch {
                id,
                keeps: u64::MAX,
            }],
        };
        backend.towards(server, &owner, trimmed).map_err(|refusal| {
            let text = match refusal {
                Refusal::Foreign if owner.cluster == self.streams.applied.router().cluster() => {
                    format!("has the store of another cluster with the id {}, or an earlier one of this cluster", owner.cluster)
                }
                Refusal::Foreign => format!("has the store of another cluster, {}", owner.cluster),
                Refusal::Behind => format!("is a copy of the store that lacks the records after number {}", owner.cursor),
            };
            AdminError::new(ErrorCode::Conflict, format!("postgresql: the database {place} {text}")).with_fix(
                "name an empty database; if nobody needs those rows, DROP TABLE xmpp_store, xmpp_rows, xmpp_erasures empties this one",
            )
        })
    }
}
