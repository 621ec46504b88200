//! The request `try_directory`. Any member fulfils it, for itself.

use xmpp_base::runtime::managed;
use xmpp_node_api::admin::{self, AdminError, DirectoryFault, DirectoryReport, TryDirectory};

use super::domains::{settle_web_client, unknown_domain};
use super::state::Writer;
use crate::auth::directory::Directory;

pub(super) async fn try_directory(
    state: &Writer,
    TryDirectory { domain, directory }: TryDirectory,
) -> Result<DirectoryReport, AdminError> {
    if let Some(mut settings) = directory {
        let present = state.served(&domain);
        let present = present
            .as_ref()
            .and_then(|it| it.settings.directory.as_ref());
        let lost = present.and_then(|it| lost_secret(it, &settings));
        settle_web_client(Some(&mut settings), present);

        let directory = Directory::new(&domain, &settings)
            .map_err(|fault| AdminError::invalid(fault.to_string()))?;
        let mut report = directory.try_out().await;
        let stranded = directory
            .stranded_groups(
                state.directory_users(&directory).applied,
                report.faults.is_empty(),
            )
            .await;
        report.warnings.extend(stranded.into_iter().chain(lost));
        return Ok(with_unclaimed(state, report, &directory).await);
    }
    let served = state
        .served(&domain)
        .ok_or_else(|| unknown_domain(state, &domain))?;
    let directory = served.directory.as_ref().ok_or_else(|| {
        AdminError::conflict(format!("domain: {domain} has no directory")).with_fix(
            managed::either(
                "`xmpp domain set --help` lists the directory options",
                "set directory in the domain's entry of spec.domains of XmppCluster <cluster>",
            ),
        )
    })?;
    let report = directory.try_out_in_use().await;
    Ok(with_unclaimed(state, report, directory).await)
}

/// Adds the accounts and the groups that belong to nobody in the directory.
async fn with_unclaimed(
    state: &Writer,
    report: DirectoryReport,
    directory: &Directory,
) -> DirectoryReport {
    let users = state.directory_users(directory);
    let vacant_groups = directory.vacant_groups(&state.router());
    DirectoryReport {
        vacant_groups,
        open_accounts: directory.open_accounts(&users).await,
        ..report
    }
}

/// The warning for new settings that silently drop the secret of the web client.
fn lost_secret(old: &admin::Directory, new: &admin::Directory) -> Option<DirectoryFault> {
    let (admin::Directory::Oidc(old), admin::Directory::Oidc(new)) = (old, new) else {
        return None;
    };

    let id = new.client_id.as_ref().filter(|it| !it.is_empty())?;
    let is_other = new.issuer != old.issuer || Some(id) != old.client_id.as_ref();
    let is_lost = is_other && old.client_secret.is_some() && new.client_secret.is_none();
    is_lost.then(|| DirectoryFault {
        field: "oidc.client_secret".to_owned(),
        what: "the secret is not kept for another issuer or client ID".to_owned(),
        fix: "if the new client has a secret, specify it".to_owned(),
    })
}
