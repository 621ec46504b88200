//! The request that chooses the database of the store. It checks a server and names it in the log;
//! [`crate::store`] does the moving.

use xmpp_base::security::sealing::{self};
use xmpp_base::system;
use xmpp_core::modules::store::{Command, journal};
use xmpp_core::router::{ConfigureError, Level, Router};
use xmpp_node_api::admin::{AdminError, ErrorCode, Secret};
use xmpp_store::{Epoch, Error, Owner};

use super::chat::require_store;
use super::state::ProposalError::Refused;
use super::state::{Reader, Writer};
use crate::store::backend::{Backend, Foreign, Server};
use crate::store::external::Login;

/// How often a request is decided anew because a move has taken a step meanwhile.
const MAX_ATTEMPTS: usize = 3;

pub(super) async fn move_store(
    state: &Writer,
    postgresql: Option<Secret>,
    ca: Option<String>,
) -> Result<(), AdminError> {
    state.require_level(Level::STORE)?;
    for _ in 0..MAX_ATTEMPTS {
        let old = store_backend(&state.router());
        let backend = Backend::decode(&old);
        let new = match &postgresql {
            None => backend.towards_embedded(),
            Some(url) => towards(state, backend, Login::new(url.expose(), ca.as_deref())).await?,
        };
        require_store(state).await?;
        let new = new.encode();
        if new == old {
            return Ok(());
        }
        match state.propose(&Command::SetBackend(old, new).into()).await {
            Err(Refused(ConfigureError::Changed)) => {}
            other => return Ok(other?),
        }
    }
    Err(Refused(ConfigureError::Changed).into())
}

/// Where the rows are, as the state has it.
pub(super) fn store_backend(router: &Router) -> Vec<u8> {
    let backend = journal(router).settings().map(|it| it.backend.clone());
    backend.unwrap_or_default()
}

/// Asks the server who uses it.
async fn towards(state: &Reader, backend: Backend, login: Login) -> Result<Backend, AdminError> {
    let key = state.sealing_key()?;
    // A repeated request changes nothing.
    let known = backend
        .servers()
        .find(|it| Login::open(&key, &it.sealed).is_ok_and(|it| it == login));
    let sealed = known
        .map_or_else(|| login.seal(&key), |it| Ok(it.sealed.clone()))
        .map_err(AdminError::internal)?;
    let others = backend.servers().filter(|it| it.sealed != sealed);
    let others: Vec<_> = others
        .filter_map(|it| Some((it.location.clone(), Login::open(&key, &it.sealed).ok()?)))
        .collect();
    let asked = system::spawn_blocking(move || -> Result<(String, Owner, bool), AdminError> {
        let refused = |code, error: Error| AdminError::new(code, format!("postgresql: {error}"));
        let database = login
            .database("", &[])
            .map_err(|error| refused(ErrorCode::Invalid, error))?;
        let owner = database.owner().map_err(|error| {
            refused(ErrorCode::Conflict, error).with_fix(
                "check the URL and the CA; the database must exist and be reachable from every node, and the user needs permission to create tables",
            )
        })?;
        // Two URLs with one location can lead to different schemas.
        let has_store = |login: &Login| {
            login
                .database("", &[])
                .and_then(|it| it.owner())
                .is_ok_and(|it| it.epoch != 0)
        };
        let location = database.location();
        let is_awaited = owner.epoch == 0
            && !others
                .iter()
                .any(|(at, login)| *at == location && has_store(login));
        Ok((location, owner, is_awaited))
    });
    let (location, owner, is_awaited) = asked.await.map_err(AdminError::internal)??;
    let id = u64::from_le_bytes(sealing::random().map_err(AdminError::internal)?) | 1;
    let server = Server {
        sealed,
        location: location.clone(),
        epochs: vec![Epoch {
            id,
            keeps: u64::MAX,
        }],
    };
    backend.towards(server, &owner, is_awaited.then_some(&location)).map_err(|Foreign| {
        let text = match owner.cluster == state.router().cluster() {
            true => format!("contains the store of another cluster that has the same ID ({}), or an earlier store of this cluster", owner.cluster),
            false => format!("contains the store of another cluster, {}", owner.cluster),
        };
        AdminError::conflict(format!("postgresql: the database {location} {text}")).with_fix(
            "specify this cluster's database, or create a new one; do not modify the rejected database, because it may hold the only copy of its data",
        )
    })
}
