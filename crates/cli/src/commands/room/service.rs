//! `xmpp room service`: the domains of chat rooms, and the rules for all rooms at each.

use std::fmt::Write as _;

use clap::{Args, Subcommand};
use serde_json::Value;
use xmpp_admin::connection::AdminClient;
use xmpp_admin::nearest::instead;
use xmpp_node_api::admin::{ErasureTarget, Request, RoomService, RoomSettings, Rooms};
use xmpp_node_api::shell::word;

use super::change::Settings;
use super::{consent, list};
use crate::commands::erasure;
use crate::confirm::{Erasure, InScripts, current_settings};
use crate::kept::{self, Kept};
use crate::{Answer, Failure, Output, done, managed, typed_name};

#[derive(Debug, Subcommand)]
pub(crate) enum ServiceCommand {
    /// List the room services.
    List,
    /// Show the settings of a room service.
    Show {
        /// Domain of the room service.
        #[arg(value_parser = typed_name)]
        domain: String,
    },
    /// Add a room service at a new domain.
    Add(Box<Rules>),
    /// Change a room service. Omitted options keep their values, and list options replace the whole
    /// list. Existing rooms keep their settings.
    Set {
        #[command(flatten)]
        rules: Box<Rules>,
        /// Skip the confirmation prompt when tenant rooms are removed.
        #[arg(long)]
        yes: bool,
    },
    /// Remove a room service and all its rooms.
    Remove {
        /// Domain of the room service.
        #[arg(value_parser = typed_name)]
        domain: String,
        /// Skip the confirmation prompt.
        #[arg(long)]
        yes: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Rules {
    /// Domain of the room service.
    #[arg(value_parser = typed_name)]
    domain: String,
    /// Address or user domain that is allowed to create rooms. Can be repeated [default: anyone].
    #[arg(long, value_name = "ADDRESS")]
    creator: Vec<String>,
    /// Address that owns all rooms. Can be repeated.
    #[arg(long, value_name = "ADDRESS")]
    owner: Vec<String>,
    /// Address or domain that is allowed to use the service, in addition to its owners. Can be
    /// repeated [default: anyone].
    #[arg(long, value_name = "ADDRESS")]
    sender: Vec<String>,
    /// Comma-separated room configuration fields that owners cannot change, such as
    /// persistentroom.
    #[arg(long, value_name = "FIELDS", value_delimiter = ',')]
    fixed: Vec<String>,
    /// Allow users to enter a new room before its owner has configured it.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    unlocked: Option<bool>,
    /// Pattern for tenant domains, such as 'conference.*.example.test'. Each tenant has separate
    /// rooms.
    #[arg(long, value_name = "DOMAIN", value_parser = typed_name)]
    wildcard: Option<String>,
    /// Comma-separated settings to reset.
    #[arg(long, value_name = "PARTS", value_delimiter = ',', value_parser = ["creators", "owners", "senders", "fixed", "wildcard", "defaults"])]
    clear: Vec<String>,
    #[command(flatten, next_help_heading = "Defaults for new rooms")]
    defaults: Settings,
}

impl ServiceCommand {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        let client = &client.with_current_reads(matches!(self, Self::Add(_) | Self::Set { .. }));
        let rooms = list(client).await?;
        let all = &rooms.services;
        let known = |domain: &str| {
            all.iter().find(|it| it.domain == domain).ok_or_else(|| {
                let fix = instead(
                    domain,
                    all.iter().map(|it| &*it.domain),
                    "xmpp room service list",
                );
                Failure::refused(format!("room service {domain} does not exist"), fix)
            })
        };
        let (service, kept) = match self {
            Self::List => {
                let mut text: String = all.iter().map(|it| render(it, &rooms)).collect();
                text += &pending_erasures(client).await?;
                if text.is_empty() {
                    crate::commands::status::require_cluster(&client.status().await?)?;
                    text = format!(
                        "No room service exists. To add one, {}\n",
                        super::serve_advice()
                    );
                }
                return Answer::of(output, all, || text);
            }
            Self::Show { domain } => {
                let service = known(&domain)?;
                return Answer::of(output, service, || render(service, &rooms));
            }
            Self::Add(rules) if known(&rules.domain).is_ok() => {
                let domain = &rules.domain;
                return Err(Failure::refused(
                    format!("room service {domain} already exists"),
                    managed::either(
                        format!(
                            "change it with `xmpp room service set {domain}`",
                            domain = word(domain)
                        ),
                        "change it in spec.rooms or spec.roomServices of XmppCluster <cluster>",
                    ),
                ));
            }
            Self::Add(rules) => {
                let suspended = current(client, &rooms, Some(&rules.domain)).await?;
                let named = rules.owner.clone();
                let is_unlocked = rules.unlocked;
                let service = rules.applied(suspended.unwrap_or_default())?;

                let unlocked = (service.unlocked && is_unlocked.is_none()).then(|| {
                    let effect = "users can still enter new rooms before these are configured";
                    Kept::new(effect, "--unlocked=false")
                });
                let owners = Kept::owners(&named, &service.owners);
                (service, owners.into_iter().chain(unlocked).collect())
            }
            Self::Set { rules, yes } => {
                let before = known(&rules.domain)?;
                let after = rules.applied(before.clone())?;
                let addresses = rooms.rooms.iter().map(|room| room.jid.clone());
                let ending = addresses.filter(|it| has(before, it) && !has(&after, it));
                let erasure = Erasure {
                    warning: "Tenant rooms that no longer match the wildcard will be removed"
                        .to_owned(),
                    targets: &[],
                    rooms: &ending.collect::<Vec<_>>(),
                    word: "end",
                    in_scripts: InScripts::Proceeds,
                };
                erasure.confirm(client, yes).await?;
                (after, Vec::new())
            }
            Self::Remove { domain, yes } => {
                let service = known(&domain)?;
                let own = rooms.rooms.iter().filter(|room| has(service, &room.jid));
                consent(
                    client,
                    &Rooms {
                        domain: Some(domain.clone()),
                        rooms: own.cloned().collect(),
                        ..Rooms::default()
                    },
                    yes,
                )
                .await?;
                let text = format!("removed room service {domain}");
                return done(
                    client,
                    output,
                    &Request::RemoveRoomService { domain },
                    &text,
                )
                .await;
            }
        };
        let text = format!(
            "chat rooms are served at {}, with these settings:\n{}",
            service.domain,
            render(&service, &rooms).trim_end()
        );
        let request = Request::PutRoomService(Box::new(service));
        let answer = done(client, output, &request, &text).await?;
        kept::warn(kept);
        Ok(answer)
    }
}

/// One line for each service whose erasure is pending.
pub(crate) async fn pending_erasures(client: &AdminClient) -> Result<String, Failure> {
    let mut text = String::new();
    for pending in erasure::list(client).await? {
        if let ErasureTarget::RoomService { domain } = &pending.target {
            text += &format!(
                "{domain} is disabled and will be erased at {}. To restore it, {}\n",
                pending.due.shown(),
                managed::either(
                    format!("run `xmpp erasure cancel {}`", word(&pending.target)),
                    "revert the change to XmppCluster <cluster>"
                )
            );
        }
    }
    Ok(text)
}

/// The rules of the service at a domain, by default `conference.DOMAIN`, also if its erasure is
/// pending.
pub(super) async fn current(
    client: &AdminClient,
    rooms: &Rooms,
    domain: Option<&str>,
) -> Result<Option<RoomService>, Failure> {
    let domain = match domain {
        Some(domain) => domain.to_owned(),
        None => format!(
            "conference.{}",
            client
                .status()
                .await?
                .serves
                .map(|it| it.domain)
                .unwrap_or_default()
        ),
    };
    let target = ErasureTarget::RoomService {
        domain: domain.clone(),
    };
    if erasure::list(client)
        .await?
        .iter()
        .any(|it| it.target == target)
    {
        return Ok(current_settings(client, Some(&domain)).await?.room_service);
    }
    Ok(rooms
        .services
        .iter()
        .find(|it| it.domain == domain)
        .cloned())
}

impl Rules {
    fn applied(self, before: RoomService) -> Result<RoomService, Failure> {
        let keeps = |part: &str| !self.clear.iter().any(|it| it == part);
        let list = |part, named: Vec<String>, old| {
            if named.is_empty() && keeps(part) {
                old
            } else {
                named
            }
        };
        let mut defaults = if keeps("defaults") {
            fields(&before.defaults)
        } else {
            // A node keeps this setting if a request omits it.
            fields(&RoomSettings {
                archived: before.defaults.archived.map(|_| true),
                ..RoomSettings::default()
            })
        };
        defaults.extend(fields(&self.defaults.read()));
        Ok(RoomService {
            domain: self.domain,
            creators: list("creators", self.creator, before.creators),
            owners: list("owners", self.owner, before.owners),
            senders: list("senders", self.sender, before.senders),
            defaults: serde_json::from_value(defaults.into())
                .map_err(|error| Failure::Local(error.to_string()))?,
            fixed: list("fixed", self.fixed, before.fixed),
            unlocked: self.unlocked.unwrap_or(before.unlocked),
            wildcard: self
                .wildcard
                .or_else(|| before.wildcard.filter(|_| keeps("wildcard"))),
        })
    }
}

/// The settings that are present.
fn fields(settings: &RoomSettings) -> serde_json::Map<String, Value> {
    match serde_json::to_value(settings) {
        Ok(Value::Object(fields)) => fields
            .into_iter()
            .filter(|(_, value)| !value.is_null())
            .collect(),
        _ => serde_json::Map::new(),
    }
}

/// Whether a room is one of a service, or of its tenants.
pub(super) fn has(service: &RoomService, room: &str) -> bool {
    let domain = room.rsplit('@').next().unwrap_or_default();
    let fits = |wildcard: &String| {
        let labels = || wildcard.split('.');
        labels().count() == domain.split('.').count()
            && labels()
                .zip(domain.split('.'))
                .all(|(one, other)| one == "*" || one == other)
    };
    service.domain == domain || service.wildcard.as_ref().is_some_and(fits)
}

fn render(service: &RoomService, rooms: &Rooms) -> String {
    let some = |values: &[String], none: &str| {
        if values.is_empty() {
            none.to_owned()
        } else {
            values.join(", ")
        }
    };
    let mut text = format!(
        "***\nDomain    : {}{}\nCreators  : {}\nOwners    : {}\nSenders   : {}\nNew rooms : {}\nRooms     : {}\n",
        service.domain,
        service
            .wildcard
            .as_ref()
            .map(|it| format!(", for tenants {it}"))
            .unwrap_or_default(),
        some(&service.creators, "everybody"),
        some(&service.owners, "none"),
        some(&service.senders, "everybody"),
        if service.unlocked {
            "open immediately"
        } else {
            "locked until the owner configures them"
        },
        rooms
            .rooms
            .iter()
            .filter(|room| has(service, &room.jid))
            .count()
    );
    // Writing to a string cannot fail.
    for (name, value) in fields(&service.defaults) {
        let _ = writeln!(text, "Default   : {} = {value}", name.replace('_', "-"));
    }
    if !service.fixed.is_empty() {
        let _ = writeln!(text, "Fixed     : {}", service.fixed.join(", "));
    }
    text
}
