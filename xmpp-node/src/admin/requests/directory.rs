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
            let mut report = directory.try_out().await;
            let stranded = directory
                .stranded_groups(&self.streams.applied, report.faults.is_empty())
                .await;
            report.warnings.extend(stranded);
            return Ok(self.with_unclaimed(report, &directory).await);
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
        Ok(self.with_unclaimed(report, directory).await)
    }

    /// Adds the accounts and the groups that belong to nobody in the directory.
    async fn with_unclaimed(
        &self,
        report: DirectoryReport,
        directory: &Directory,
    ) -> DirectoryReport {
        let users = self.streams.users(directory);
        let vacant_groups = directory.vacant_groups(&self.streams.applied.router());
        DirectoryReport {
            vacant_groups,
            open_accounts: directory.open_accounts(&users).await,
            ..report
        }
    }
}
