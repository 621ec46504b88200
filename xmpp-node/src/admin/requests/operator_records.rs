//! The requests for the records of the Kubernetes operator. The records contain keyed hashes of
//! passwords, so they are sealed.

use xmpp_base::security::sealing::SealingError;
use xmpp_core::modules::operator_records::{self, Command};
use xmpp_node_api::admin::{AdminError, ErrorCode, OperatorRecords, Secret};

use super::state::{Reader, Writer};
use super::unfinished::PREFIX;
use crate::auth::records::{label, open};

pub(super) async fn put_operator_record(
    state: &Writer,
    name: String,
    value: Option<Secret>,
    part: u16,
    more: bool,
) -> Result<(), AdminError> {
    let sealing = state.sealing_key()?;
    let command = match value {
        None => Command::Remove(name),
        Some(value) => Command::Put {
            sealed: sealing
                .seal(&label(&name), value.expose().as_bytes())
                .map_err(|error| failure(&name, error))?,
            name,
            part,
            more,
        },
    };

    Ok(state.propose(&command.into()).await?)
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
