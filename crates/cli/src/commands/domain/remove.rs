//! `xmpp domain remove`.

use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::say;
use xmpp_node_api::admin::{DomainStatus, ErasureTarget, Request, Search, call};
use xmpp_node_api::shell::word;

use crate::confirm::{self, Erasure, InScripts};
use crate::terminal::inline;
use crate::{Answer, Failure, Output, done, managed, prompt};

pub(super) async fn remove(
    client: &AdminClient,
    output: Output,
    domain: &DomainStatus,
    users: bool,
    yes: bool,
) -> Result<Answer, Failure> {
    let name = &domain.name;
    let request = Request::RemoveDomain {
        name: name.clone(),
        users,
    };

    if domain.first {
        warn_of_reset(domain);
        let warning =
            format!("The cluster-wide settings of {name} will be removed. Its users are kept");
        match users && !yes {
            true => prompt::confirmed(&warning, "remove", "--yes")?,
            false => confirm::reset_of_settings(&warning, yes || !domain.replicated)?,
        }

        let text = format!("reset {name} to the settings in the configuration files");
        let answer = done(client, output, &request, &text).await?;
        if domain.directory.is_some() {
            super::warn_of_former_passwords();
        }
        return Ok(answer);
    }

    if let Some(loss) = loss_of_others(client, name).await? {
        // With `--users`, the next question covers it.
        match yes || users {
            true => say(format_args!("Warning: {loss}\n")),
            false => prompt::confirmed(&loss, "remove", "--yes")?,
        }
    }

    if users {
        let erasure = Erasure {
            warning: format!(
                "All users of {name} will be removed, with their contacts, keys and history"
            ),
            targets: &[ErasureTarget::Domain { name: name.clone() }],
            rooms: &[],
            word: "remove",
            in_scripts: InScripts::NeedsYes,
        };
        erasure.confirm(client, yes).await?;
    }

    let applications = application_names(client).await;
    let answer = done(client, output, &request, &format!("removed domain {name}")).await?;
    report_room_services(client, name).await;

    if let Some((before, after)) = applications.zip(application_names(client).await) {
        for application in before.iter().filter(|it| !after.contains(it)) {
            say(format_args!(
                "Warning: application {application} had no other domain, and was removed too\n"
            ));
        }
    }
    Ok(answer)
}

/// Names the effects that one would not expect from resetting the first domain.
fn warn_of_reset(domain: &DomainStatus) {
    let name = &domain.name;
    if domain.directory.is_some() {
        say(format_args!(
            "Warning: this disconnects {name} from its directory\n"
        ));
    }

    let allowed = domain.self_service;
    let switches = [
        (allowed.search, "user search"),
        (allowed.self_removal, "self-removal"),
        (allowed.multi_use_invitations, "multi-use invitations"),
    ];
    let switches = switches.into_iter().filter(|it| it.0);
    let mut kept: Vec<String> = switches.map(|it| it.1.to_owned()).collect();
    if let Some(reach) = domain.reach {
        let reach = super::reach::described(reach, &domain.reach_also);
        kept.push(format!("its reach ({reach})"));
    }

    if !kept.is_empty() {
        say(format_args!(
            "Warning: {name} keeps these settings: {}\nFix: change them with `xmpp domain set {name}`\n",
            inline(&kept.join(", ")),
            name = word(name)
        ));
    }
}

/// Names the rooms that users of other domains lose.
async fn loss_of_others(client: &AdminClient, name: &str) -> Result<Option<String>, Failure> {
    let name = name.to_owned();
    let removal = client.request(call::CheckDomainRemoval { name }).await?;
    Ok(removal.warning())
}

/// `None` if the node cannot list them, which does not make the command fail.
async fn application_names(client: &AdminClient) -> Option<Vec<String>> {
    let all = client.request(call::ListApplications {}).await.ok()?;
    Some(all.into_iter().map(|it| it.application.name).collect())
}

/// Says what has become of the room services below a removed domain. The removal has succeeded, so
/// a node that cannot list them does not make the command fail.
async fn report_room_services(client: &AdminClient, name: &str) {
    let suffix = format!(".{name}");

    let pending = client.request(call::ListErasures {}).await;
    for erasure in pending.unwrap_or_default() {
        if let ErasureTarget::RoomService { domain } = &erasure.target
            && domain.ends_with(&suffix)
        {
            let fix = managed::either(
                format!("run `xmpp erasure cancel {}`", word(&erasure.target)),
                "add the service to spec.roomServices of XmppCluster <cluster>",
            );
            say(format_args!(
                "Warning: the room service {domain} is out of service. Its rooms are erased at {} \
                 UTC\nFix: to keep them, {fix}\n",
                erasure.due.shown()
            ));
        }
    }

    let search = Search {
        limit: Some(1),
        ..Search::default()
    };
    let page = client.request(call::FindRooms(search)).await;
    let serving = page.map(|it| it.rooms.services).unwrap_or_default();
    for domain in serving
        .iter()
        .map(|it| &it.domain)
        .filter(|it| it.ends_with(&suffix))
    {
        let fix = managed::either(
            format!(
                "run `xmpp room service remove {domain}`",
                domain = word(domain)
            ),
            "remove it from XmppCluster <cluster>",
        );
        say(format_args!(
            "Warning: the room service {domain} stays, and later users of {name} could read its \
             public rooms\nFix: if no other domain needs the service, {fix}\n"
        ));
    }
}
