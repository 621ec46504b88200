//! The requests for the records of the Kubernetes operator. The records contain keyed hashes of
//! passwords, so they are sealed.

use xmpp_base::security::sealing::SealingError;
use xmpp_core::modules::operator_records::{self, Command};
use xmpp_node_api::admin::{AdminError, ErrorCode, OperatorRecords, Secret};

use super::state::{Reader, Writer};
use crate::auth::records::{label, open};
use crate::node::unfinished::PREFIX;

pub(super) async fn put_operator_record(
    state: &Writer,
    name: String,
    value: Option<Secret>,
    part: u16,
    more: bool,
) -> Result<(), AdminError> {
    let command = match value {
        None => Command::Remove(name),
        Some(value) => Command::Put {
            sealed: seal(state, &name, &value)?,
            name,
            part,
            more,
        },
    };

    Ok(state.propose(&command.into()).await?)
}

pub(super) fn seal(state: &Reader, name: &str, value: &Secret) -> Result<Vec<u8>, AdminError> {
    let key = state.sealing_key()?;
    let sealed = key.seal(&label(name), value.expose().as_bytes());
    sealed.map_err(|error| failure(name, error))
}

pub(super) fn list_operator_records(state: &Reader) -> Result<OperatorRecords, AdminError> {
    let sealing = state.sealing_key()?;
    let stored = operator_records::all(&state.router()).clone();

    let mut all = OperatorRecords::default();
    for (name, parts) in stored.into_iter().filter(|(it, _)| !it.starts_with(PREFIX)) {
        let value = open(&sealing, &name, &parts).map_err(|error| failure(&name, error))?;
        all.records.insert(name, value);
    }
    Ok(all)
}

fn failure(name: &str, error: SealingError) -> AdminError {
    AdminError::new(ErrorCode::Internal, format!("{}: {error}", label(name)))
}
