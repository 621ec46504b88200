//! The options of `xmpp domain add` and `set` that close or open a domain.

use clap::{Args, ValueEnum};
use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::say;
use xmpp_node_api::admin::{DomainStatus, ReachMode, Request, Search, call};
use xmpp_node_api::shell::word;

use crate::commands::pubsub;
use crate::kept::{self, Kept};
use crate::terminal::inline;
use crate::{Failure, managed};

#[derive(Debug, Args)]
pub(super) struct ReachOptions {
    /// With whom the domain's users and rooms exchange messages and presence [default: all].
    #[arg(long, value_enum)]
    reach: Option<Choice>,
    /// Further address or domain that a closed domain reaches. Repeat the option for up to 64,
    /// which replace the current list.
    #[arg(long, value_name = "ADDRESS", value_delimiter = ',')]
    reach_also: Vec<String>,
    /// Empty the list of --reach-also.
    #[arg(long, conflicts_with = "reach_also")]
    no_reach_also: bool,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Choice {
    /// Anybody.
    All,
    /// Only the domain's own users and services.
    Domain,
    /// The same, but among users only mutual contacts, group members and applications.
    Contacts,
}

impl ReachOptions {
    /// The checked request, unless all these options were omitted.
    pub(super) fn request(
        &self,
        name: &str,
        before: Option<&DomainStatus>,
    ) -> Result<Option<call::SetReach>, Failure> {
        let keeps_list = self.reach_also.is_empty() && !self.no_reach_also;
        let reach = match self.reach {
            Some(Choice::All) => ReachMode::All,
            Some(Choice::Domain) => ReachMode::Domain,
            Some(Choice::Contacts) => ReachMode::Contacts,
            None if keeps_list => return Ok(None),
            None => before.and_then(|it| it.reach).unwrap_or_default(),
        };
        let unchanged = before.filter(|_| keeps_list && reach != ReachMode::All);
        let request = call::SetReach {
            name: name.to_owned(),
            reach,
            reach_also: unchanged
                .map_or(&self.reach_also, |it| &it.reach_also)
                .clone(),
        };

        let whole: Request = request.clone().into();
        match whole.validation_error().filter(|it| it.key == "reach_also") {
            Some(error) => Err(Failure::Usage(format!("--reach-also: {}", error.reason))),
            None => Ok(Some(request)),
        }
    }

    /// Warns of what may surprise, after the request has succeeded.
    pub(super) async fn warn(&self, client: &AdminClient, done: &call::SetReach) {
        if self.reach_also.is_empty() && !done.reach_also.is_empty() {
            let effect = format!("{} still reaches {}", done.name, done.reach_also.join(", "));
            kept::warn([Kept::new(effect, "--no-reach-also")]);
        }

        if done.reach != ReachMode::All
            && let Some((warning, fix)) = room_services_warning(client, done).await
        {
            say(format_args!(
                "Warning: {}\nFix: {}\n",
                inline(&warning),
                inline(&fix)
            ));
        }

        if done.reach == ReachMode::Contacts
            && let Ok(service) = pubsub::settings(client).await
            && service.enabled
            && (service.creators.is_empty() || service.creators.contains(&done.name))
        {
            let fix = managed::either(
                "run `xmpp chat set --pubsub-creator ADDRESS`",
                "set spec.chat.pubsubCreators of XmppCluster <cluster>",
            );
            say(format_args!(
                "Warning: users who are not contacts can create publish-subscribe nodes and write to each other there\nFix: {fix}\n"
            ));
        }
    }
}

/// Whom a domain reaches.
pub(super) fn described(reach: ReachMode, also: &[String]) -> String {
    let own = match reach {
        ReachMode::All => "anybody",
        ReachMode::Domain => "only its own users and services",
        ReachMode::Contacts => "only contacts among its own users, and its services",
    };
    match also {
        [] => own.to_owned(),
        _ => format!("{own}; also {}", also.join(", ")),
    }
}

/// A warning and its fix, if the room services do not suit the closed domain.
async fn room_services_warning(
    client: &AdminClient,
    done: &call::SetReach,
) -> Option<(String, String)> {
    let search = Search {
        limit: Some(1),
        ..Search::default()
    };
    let page = client.request(call::FindRooms(search)).await.ok()?;
    let services = page.rooms.services;
    let domains = super::list(client).await.ok()?;

    let name = &done.name;
    let is_own = |service: &str| owner(&domains, service).is_some_and(|it| it.name == *name);
    let reached: Vec<_> = services
        .iter()
        .filter(|it| is_own(&it.domain) || done.reach_also.contains(&it.domain))
        .collect();
    if reached.is_empty() && !services.is_empty() {
        let fix = managed::either(
            format!(
                "if its users need rooms, run `xmpp room service add rooms.{name}`",
                name = word(name)
            ),
            format!("if its users need rooms, add rooms.{name} to spec.roomServices"),
        );
        return Some((format!("{name} has no room service of its own"), fix));
    }

    // Rooms are a way around the rule only if users must be contacts to reach each other.
    if done.reach != ReachMode::Contacts {
        return None;
    }

    let is_open = |creators: &[String]| creators.is_empty() || creators.contains(name);
    let open = &reached.iter().find(|it| is_open(&it.creators))?.domain;
    let warning = format!("users who are not contacts can create rooms at {open} and meet there");
    let fix = managed::either(
        format!(
            "run `xmpp room service set {open} --creator ADDRESS`",
            open = word(open)
        ),
        "set `creators` of that room service",
    );
    Some((warning, fix))
}

/// The domain to which a service belongs: the nearest one above it in the DNS. A service that is
/// below none belongs to the first domain of the cluster, `xmpp.domain`.
fn owner<'a>(domains: &'a [DomainStatus], service: &str) -> Option<&'a DomainStatus> {
    let above = domains
        .iter()
        .filter(|it| service.ends_with(&format!(".{}", it.name)));
    let nearest = above.max_by_key(|it| it.name.len());
    nearest.or_else(|| domains.iter().find(|it| it.first))
}
