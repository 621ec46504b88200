//! Finds the lines that the cluster would reject, before the first user is added.

use std::collections::HashMap;
use std::path::Path;

use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::call;
use xmpp_protocol::jid::changed_by_nodeprep;
use xmpp_rules::Level;

use super::{Entry, listed};
use crate::{Failure, managed};

pub(super) async fn check(
    client: &AdminClient,
    file: &Path,
    users: &[Entry],
) -> Result<(), Failure> {
    let level = Level(client.status().await?.level.unwrap_or_default().current);
    let mut faults = Vec::new();
    let mut spellings = HashMap::new();
    let mut needed = 0;
    let mut space = 0;

    for chunk in users.chunks(MAX_NAMES_PER_REQUEST) {
        let names = chunk.iter().map(|it| it.name.clone()).collect();
        let answer = client.request(call::CheckUsers { names }).await?;
        needed += answer.available.len() as u64;
        space = answer.space;

        for Entry { line, name, .. } in chunk {
            if let Some(reason) = answer.rejected.get(name) {
                faults.push(format!("line {line}: {reason}"));
            } else if level >= Level::CONFUSABLE_NAMES
                && answer.available.contains(name)
                && let Some(other) = spellings.insert(as_in_apps(name), *line)
            {
                faults.push(format!(
                    "line {line}: many apps cannot tell {name} from the name in line {other}"
                ));
            }
        }
    }

    let nothing = format!("{}: no users were added", file.display());
    if !faults.is_empty() {
        return Err(Failure::refused(
            format!("{nothing}\n  {}", listed(faults)),
            "correct or remove these lines",
        ));
    }
    if needed > space {
        return Err(Failure::refused(
            format!(
                "{nothing}, because the cluster has space for only {space} of {needed} new users"
            ),
            managed::either(
                "raise the limit with `xmpp cluster limits --expected-users COUNT` (if node.toml \
                 sets clients.users, raise that)",
                "raise spec.expectedUsers of XmppCluster <cluster> (if spec.config.clients.users \
                 is set, raise that)",
            ),
        ));
    }
    Ok(())
}

fn as_in_apps(name: &str) -> String {
    let (local, domain) = name.split_once('@').unwrap_or((name, ""));
    let changed = changed_by_nodeprep(local);
    format!("{}@{domain}", changed.as_deref().unwrap_or(local))
}

/// This many of the longest names fit into the body of a request.
const MAX_NAMES_PER_REQUEST: usize = 25;
