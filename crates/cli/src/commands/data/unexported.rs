//! Names the settings of a cluster that restrict access or erase data, and that no export has.
//! contributing/data.md lists them.

use xmpp_admin::connection::AdminClient;
use xmpp_migrate::Notes;
use xmpp_node_api::admin::{ErasureTarget, RoomSettings, call};

use crate::Failure;
use crate::commands::{erasure, room};

/// What no export has, whatever the settings are.
pub(super) const ALWAYS: &str = "Exports never contain uploaded files, devices, last-seen times, \
     invitations, applications, bridges, or the names of removed users.\n";

/// The settings in use that no export has. The texts are JSON keys of the report.
pub(super) async fn settings(client: &AdminClient) -> Result<Notes, Failure> {
    let mut notes = Notes::default();
    let mut note = |is_used: bool, text: &str, example: &str| {
        if is_used {
            notes.add(text, example);
        }
    };

    for domain in client.request(call::ListDomains {}).await? {
        let has_login = domain.directory.is_some() || domain.tokens.is_some();
        note(has_login, "directories and token logins", &domain.name);
    }
    for service in room::services(client).await?.services {
        let has_rules = !service.owners.is_empty()
            || service.wildcard.is_some()
            || has_own_defaults(&service.defaults);
        note(
            has_rules,
            "owners, tenants and defaults of room services",
            &service.domain,
        );
    }

    let chat = client.request(call::ShowChat {}).await?;
    note(chat.archive_days.is_some(), "the retention of archives", "");
    note(
        chat.expire_offline == Some(false),
        "that offline messages do not expire",
        "",
    );
    note(chat.archive_daily_bytes.is_some(), "the daily quota", "");
    note(
        chat.archive && !chat.password_change,
        "that users cannot change passwords",
        "",
    );

    for pending in erasure::list(client).await? {
        let is_carried = matches!(
            pending.target,
            ErasureTarget::User { .. } | ErasureTarget::RoomArchive { .. }
        );
        note(!is_carried, "pending erasures", &pending.target.to_string());
    }

    for domain in client.request(call::ListBlockedDomains {}).await?.domains {
        note(true, "blocked domains", &domain);
    }
    Ok(notes)
}

/// A node shows all defaults of a service, also those that nobody has set.
fn has_own_defaults(defaults: &RoomSettings) -> bool {
    [defaults.members_only, defaults.moderated].contains(&Some(true))
        || [defaults.public, defaults.archived].contains(&Some(false))
}
