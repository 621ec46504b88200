//! Lists the accounts that can log in after a restore.
//!
//! A backup does not know who was removed, disabled or given a new password after it was taken.
//! Only the administrator can tell, so the command names all of them.

use serde::Serialize;
use xmpp_admin::connection::{AdminClient, ClientError};
use xmpp_node_api::admin::{MAX_PAGE, Search, WebRole, call};

use super::Warning;
use super::shown::printable;

/// The names of the usable accounts.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Usable {
    web_administrators: Vec<String>,
    web_readers: Vec<String>,
    applications: Vec<String>,
    bridges: Vec<String>,
    users: Vec<String>,
}

impl Usable {
    /// Asks the restored node. The restore has succeeded, so a failure is only a warning.
    pub(crate) async fn of(client: &AdminClient) -> Result<Self, Warning> {
        Self::fetch(client).await.map_err(|error| Warning {
            problem: format!("cannot list the accounts that the backup has made usable: {error}"),
            fix: FIX.to_owned(),
        })
    }

    async fn fetch(client: &AdminClient) -> Result<Self, ClientError> {
        let mut all = Self::default();
        for account in client.request(call::ListWebAccounts {}).await? {
            match account.role {
                // The account is in a file of this node, and not in the backup.
                _ if !account.replicated => {}
                WebRole::Admin => all.web_administrators.push(account.name),
                WebRole::ReadOnly => all.web_readers.push(account.name),
            }
        }

        let applications = client.request(call::ListApplications {}).await?;
        all.applications
            .extend(applications.into_iter().map(|it| it.application.name));

        let bridges = client.request(call::ListBridges { reveal: false }).await?;
        all.bridges.extend(bridges.into_iter().map(|it| it.name));

        let mut search = Search {
            limit: Some(MAX_PAGE),
            ..Search::default()
        };
        loop {
            let page = client.request(call::FindUsers(search.clone())).await?;
            let enabled = page.users.into_iter().filter(|it| it.disabled.is_none());
            all.users.extend(enabled.map(|it| it.jid));

            search.after = page.next;
            if search.after.is_none() {
                return Ok(all);
            }
        }
    }

    /// Whole lines for a terminal or the log of a Job.
    pub(super) fn text(&self) -> String {
        let mut lines = String::new();
        for (kind, names) in self.kinds() {
            lines += &format!("  {} {kind}:\n", names.len());
            for row in names.chunks(MAX_NAMES_IN_LINE) {
                lines += &format!("    {}\n", printable(&row.join(", ")));
            }
        }

        match lines.is_empty() {
            true => lines,
            false => format!(
                "These accounts can log in as they could at the time of the backup:\n{lines}Check: {FIX}\n"
            ),
        }
    }

    /// The end of a one-line report, which is short enough for a condition.
    pub(super) fn clause(&self) -> String {
        let each = self.kinds().map(|(kind, names)| {
            let (first, rest) = names.split_at(names.len().min(MAX_NAMES_IN_LINE));
            let more = if rest.is_empty() { "" } else { ", ..." };
            format!(
                "{} {kind} ({}{more})",
                names.len(),
                printable(&first.join(", "))
            )
        });

        match Vec::from_iter(each).join(", ") {
            none if none.is_empty() => none,
            all => format!("; usable again, even if removed or disabled after the backup: {all}"),
        }
    }

    fn kinds(&self) -> impl Iterator<Item = (&'static str, &Vec<String>)> {
        let all = [
            ("web administrator(s)", &self.web_administrators),
            ("read-only web account(s)", &self.web_readers),
            ("application(s)", &self.applications),
            ("bridge(s)", &self.bridges),
            ("user(s)", &self.users),
        ];
        all.into_iter().filter(|it| !it.1.is_empty())
    }
}

const FIX: &str = "if you removed or disabled an account, or changed its password or secret, after \
     the backup, do so again";
const MAX_NAMES_IN_LINE: usize = 5;
