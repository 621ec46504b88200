//! The requests for the records of the Kubernetes operator. The records contain keyed hashes of
//! passwords, so they are sealed.

use xmpp_base::security::sealing::SealingError;
use xmpp_core::modules::operator_records::{self, Command};
use xmpp_core::router::Level;
use xmpp_node_api::admin::{AdminError, ErrorCode, OperatorRecords, Secret};

use super::bridges::not_initialized;
use super::unfinished::PREFIX;
use crate::auth::records::{label, open};
use crate::node::Node;

impl Node {
    pub(super) async fn put_operator_record(
        &self,
        name: String,
        value: Option<Secret>,
        part: u16,
        more: bool,
    ) -> Result<(), AdminError> {
        let sealing = self.streams.sealing.load_full();
        let sealing = sealing.ok_or_else(not_initialized)?;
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

        let needed = Level::OPERATOR_RECORDS;
        self.apply_at_level(&command.into(), needed).await
    }

    pub(super) fn list_operator_records(&self) -> Result<OperatorRecords, AdminError> {
        let sealing = self.streams.sealing.load_full();
        let sealing = sealing.ok_or_else(not_initialized)?;
        let stored = operator_records::all(&self.streams.applied.router()).clone();

        let mut all = OperatorRecords::default();
        for (name, parts) in stored.into_iter().filter(|(it, _)| !it.starts_with(PREFIX)) {
            let value = open(&sealing, &name, &parts).map_err(|error| failure(&name, error))?;
            all.records.insert(name, value);
        }
        Ok(all)
    }
}

fn failure(name: &str, error: SealingError) -> AdminError {
    AdminError::new(ErrorCode::Internal, format!("{}: {error}", label(name)))
}
