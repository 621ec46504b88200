//! The request `try_directory`. Any member fulfils it, for itself.

use xmpp_base::runtime::managed;
use xmpp_node_api::admin::{AdminError, DirectoryReport, ErrorCode, TryDirectory};

use crate::auth::directory::Directory;
use crate::node::Node;

impl Node {
    pub(super) async fn try_directory(
        &self,
        TryDirectory { domain, directory }: TryDirectory,
    ) -> Result<DirectoryReport, AdminError> {
        if let Some(settings) = directory {
            let directory = Directory::new(&domain, &settings)
                .map_err(|fault| AdminError::new(ErrorCode::Invalid, fault.to_string()))?;
            let report = directory.try_out().await;
            return Ok(self.with_open_accounts(report, &directory).await);
        }
        let served = self
            .served(&domain)
            .ok_or_else(|| self.unknown_domain(&domain))?;
        let directory = served.directory.as_ref().ok_or_else(|| {
            AdminError::new(
                ErrorCode::Conflict,
                format!("domain: {domain} has no directory"),
            )
            .with_fix(managed::either(
                "`xmpp domain set --help` lists the directory options",
                "set directory in the domain's entry of spec.domains of XmppCluster <cluster>",
            ))
        })?;
        let report = directory.try_out_in_use().await;
        Ok(self.with_open_accounts(report, directory).await)
    }

    async fn with_open_accounts(
        &self,
        report: DirectoryReport,
        directory: &Directory,
    ) -> DirectoryReport {
        let users = self.streams.users(directory);
        DirectoryReport {
            open_accounts: directory.open_accounts(&users).await,
            ..report
        }
    }
}
