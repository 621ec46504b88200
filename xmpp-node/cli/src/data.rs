//! `xmpp data`: imports users and rooms from other servers, and exports them.

use clap::Subcommand;
use xmpp_node_client::admin::AdminClient;

use super::{Answer, Failure, Output};

#[derive(Debug, Subcommand)]
pub(super) enum DataCommand {}

impl DataCommand {
    pub(super) async fn execute(self, _: &AdminClient, _: Output) -> Result<Answer, Failure> {
        match self {}
    }
}
