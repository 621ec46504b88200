//! `xmpp room`: where the chat rooms are, and who is in them.

mod change;
mod close;
mod history;
mod review;
mod service;
mod shown;

use clap::Subcommand;
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{ErasureTarget, MAX_PAGE, Request, RoomSettings, Rooms, Search, call};
use xmpp_rules::switch::Switch;

use self::change::Change;
use self::review::Review;
use self::service::ServiceCommand;
pub(super) use self::service::pending_erasures;
use self::shown::{render, render_all};
use crate::access;
use crate::confirm::{Erasure, InScripts};
use crate::kept::{self, Kept};
use crate::{Answer, Failure, Output, done, level, managed, typed_name};

/// The fix for a cluster without a room service.
pub(super) fn serve_advice() -> String {
    managed::either(
        "run `xmpp room serve`",
        "set spec.rooms.enabled of XmppCluster <cluster> to true",
    )
}

#[derive(Debug, Subcommand)]
pub(super) enum RoomCommand {
    /// Enable or change the default room service. Omitted options keep their values.
    Serve {
        /// Domain of the service [default: the current domain, or conference.DOMAIN]. Changing the
        /// domain removes the service's existing rooms.
        #[arg(value_parser = typed_name, conflicts_with = "off")]
        domain: Option<String>,
        /// Address that is allowed to create rooms. Can be repeated [default: anyone].
        #[arg(long, value_name = "ADDRESS", conflicts_with = "off")]
        creator: Vec<String>,
        /// Address that owns all rooms. Can be repeated.
        #[arg(long, value_name = "ADDRESS", conflicts_with = "off")]
        owner: Vec<String>,
        /// Comma-separated address lists to clear.
        #[arg(long, value_name = "LISTS", value_delimiter = ',', value_parser = ["creators", "owners"], conflicts_with = "off")]
        clear: Vec<String>,
        /// Remove the default service and all its rooms.
        #[arg(long)]
        off: bool,
        /// Skip the confirmation prompt.
        #[arg(long)]
        yes: bool,
    },
    /// Manage room services (the domains that host rooms).
    #[command(subcommand)]
    Service(ServiceCommand),
    /// Create a persistent room. It is private once you give it a member or a group, unless you
    /// pass --members-only=false or --moderated.
    #[command(visible_alias = "create")]
    Add(Box<Change>),
    /// Change the settings and affiliations of a room. Omitted options keep their values;
    /// `--OPTION=false` disables a setting.
    Set {
        #[command(flatten)]
        change: Box<Change>,
        /// Skip the confirmation prompt for --persistent=false and --archive-days.
        #[arg(long)]
        yes: bool,
    },
    /// List or search the rooms of all services.
    List {
        /// List only rooms whose address or title contains this text.
        text: Option<String>,
    },
    /// Show a room and its occupants.
    Show {
        /// Name of the room, or its full address if it is not in the default service.
        name: String,
    },
    /// List, confirm or remove the members who may have added themselves by registering a nickname.
    Review(Review),
    /// Make the open rooms that have members or groups members-only and unlisted, except those
    /// that are open on purpose.
    Close {
        /// Skip the confirmation prompt, which lists the rooms.
        #[arg(long)]
        yes: bool,
    },
    /// Erase all messages of a room. Its settings, members and subject are kept.
    Clear {
        /// Name of the room, or its full address if it is not in the default service.
        name: String,
        /// Skip the confirmation prompt.
        #[arg(long)]
        yes: bool,
    },
    /// Remove a room and erase its archive.
    #[command(visible_alias = "destroy")]
    Remove {
        /// Name of the room, or its full address if it is not in the default service.
        name: String,
        /// Skip the confirmation prompt.
        #[arg(long)]
        yes: bool,
    },
}

impl RoomCommand {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        let client = &client.with_current_reads(matches!(self, Self::Serve { .. }));
        match self {
            Self::Serve { off: true, yes, .. } => {
                let before = of_default_service(list(client).await?);
                consent(client, &before, yes).await?;
                let stays = before
                    .services
                    .iter()
                    .any(|it| Some(&it.domain) != before.domain.as_ref());
                let text = match stays {
                    true => {
                        "removed the default room service; `xmpp room service list` shows the remaining services"
                    }
                    false => "disabled chat rooms",
                };
                done(client, output, &Request::StopRooms {}, text).await
            }
            Self::Serve {
                domain,
                creator,
                owner,
                clear,
                off: false,
                yes,
            } => {
                let before = of_default_service(list(client).await?);
                let domain = domain.or_else(|| before.domain.clone());
                if domain != before.domain {
                    consent(client, &before, yes).await?;
                }
                let current = service::current(client, &before, domain.as_deref()).await?;
                let (creators, owners) = current.map_or((before.creators, before.owners), |it| {
                    (it.creators, it.owners)
                });
                let list_after = |list: &str, named: Vec<String>, present| match named.is_empty()
                    && !clear.iter().any(|it| it == list)
                {
                    true => present,
                    false => named,
                };
                let owners = list_after("owners", owner.clone(), owners);
                let kept = Kept::owners(&owner, &owners);
                let request = Request::ServeRooms {
                    domain,
                    creators: list_after("creators", creator, creators),
                    owners,
                };
                access::change(client, &request).await?;
                kept::warn(kept);

                let rooms = list(client).await?;
                Answer::of(output, &rooms, || {
                    let domain = rooms.domain.as_deref().unwrap_or_default();
                    format!("Success: chat rooms are served at {domain}\n")
                })
            }
            Self::Service(command) => command.execute(client, output).await,
            Self::Review(review) => review.execute(client, output).await,
            Self::Close { yes } => close::close(client, yes, output).await,
            Self::Add(change) => {
                let retention = change.retention();
                history::check_retention(client, retention.as_ref()).await?;

                let bookmark = change.bookmark();
                let (name, (settings, affiliations)) = (change.name.clone(), change.read()?);
                let text = format!("added room {name}");
                let answer = change_room(
                    client,
                    output,
                    &Request::CreateRoom {
                        name,
                        settings,
                        affiliations,
                        bookmark,
                    },
                    &text,
                )
                .await?;
                history::set_retention(client, retention).await?;
                Ok(answer)
            }
            Self::Set { change, yes } => {
                let retention = change.retention();
                history::check_retention(client, retention.as_ref()).await?;

                let bookmark = change.bookmark();
                let (name, (settings, affiliations)) = (change.name.clone(), change.read()?);
                if settings == RoomSettings::default()
                    && affiliations.is_empty()
                    && bookmark.is_none()
                    && retention.is_none()
                {
                    return Err(Failure::Usage(
                        "no change was specified; see `xmpp room set --help`".to_owned(),
                    ));
                }
                let ends = settings.persistent == Some(false);
                let request = Request::SetRoom {
                    name: name.clone(),
                    settings,
                    affiliations,
                    bookmark,
                };
                if ends {
                    let more = access::preview(client, &request).await?;
                    let warning = format!(
                        "The room {name} will be removed as soon as it is empty, with its settings, members and history{more}"
                    );
                    let rooms = [name.clone()];
                    ending(&rooms, warning).ask(client, yes, |it| it).await?;
                }
                history::confirm_retention(client, retention.as_ref(), yes).await?;

                let text = format!("updated room {name}");
                let answer = change_room(client, output, &request, &text).await?;
                history::set_retention(client, retention).await?;
                Ok(answer)
            }
            Self::List { text } => {
                let rooms = find(client, text.unwrap_or_default()).await?;
                let pending = match rooms.domain.is_none() && rooms.services.is_empty() {
                    true => {
                        crate::commands::status::require_cluster(&client.status().await?)?;
                        pending_erasures(client).await?
                    }
                    false => String::new(),
                };
                Answer::of(output, &rooms, || {
                    if pending.is_empty() {
                        render_all(&rooms)
                    } else {
                        pending
                    }
                })
            }
            Self::Show { name } => {
                let details = client.request(call::ShowRoom { name }).await?;
                Answer::of(output, &details, || render(&details))
            }
            Self::Clear { name, yes } => history::clear(client, output, name, yes).await,
            Self::Remove { name, yes } => {
                let warning = format!(
                    "The room {name} will be removed, with its settings, members, history and files"
                );
                let rooms = [name.clone()];
                ending(&rooms, warning).confirm(client, yes).await?;
                let text = format!("removed room {name}");
                done(client, output, &Request::DestroyRoom { name }, &text).await
            }
        }
    }
}

/// Like [`done`], but checks the level first.
async fn change_room(
    client: &AdminClient,
    output: Output,
    request: &Request,
    text: &str,
) -> Result<Answer, Failure> {
    if let Request::CreateRoom { settings, .. } | Request::SetRoom { settings, .. } = request {
        for switch in Switch::ALL {
            let name = switch.info().name;
            if settings.switch(name) == Some(true) {
                let option = format!("--{}", name.replace('_', "-"));
                level::require(client, &option, switch.level()).await?;
            }
        }
    }

    done(client, output, request, text).await
}

/// Leaves out the rooms of further services, which `xmpp room serve` does not end.
fn of_default_service(mut rooms: Rooms) -> Rooms {
    let further = || {
        rooms
            .services
            .iter()
            .filter(|it| Some(&it.domain) != rooms.domain.as_ref())
    };
    rooms
        .rooms
        .retain(|room| !further().any(|it| service::has(it, &room.jid)));
    rooms
}

/// Asks before all rooms of a service end.
async fn consent(client: &AdminClient, rooms: &Rooms, yes: bool) -> Result<(), Failure> {
    let Some((warning, domain)) = warning(rooms).zip(rooms.domain.clone()) else {
        return Ok(());
    };
    let erasure = Erasure {
        warning,
        targets: &[ErasureTarget::RoomService { domain }],
        rooms: &[],
        word: "end",
        in_scripts: InScripts::NeedsYes,
    };
    erasure.confirm(client, yes).await
}

/// The end of single rooms, which needs a confirmation only at a terminal.
const fn ending(rooms: &[String], warning: String) -> Erasure<'_> {
    Erasure {
        warning,
        targets: &[],
        rooms,
        word: "end",
        in_scripts: InScripts::Proceeds,
    }
}

/// What is lost if all rooms end; none if there are no rooms.
fn warning(rooms: &Rooms) -> Option<String> {
    let domain = rooms.domain.as_deref().unwrap_or_default();
    let all = rooms.rooms.len();
    let lasting = rooms.rooms.iter().filter(|room| room.persistent).count();
    let occupants: u64 = rooms.rooms.iter().map(|room| room.occupants).sum();
    (all > 0).then(|| {
        format!(
            "All rooms at {domain} will be removed, with their settings, members and history. Rooms: {all}, persistent: {lasting}, occupants: {occupants}"
        )
    })
}

pub(super) async fn list(client: &AdminClient) -> Result<Rooms, Failure> {
    find(client, String::new()).await
}

/// The room services, with only some of their rooms.
pub(super) async fn services(client: &AdminClient) -> Result<Rooms, Failure> {
    let page = client.request(call::FindRooms(Search::default())).await?;
    Ok(page.rooms)
}

/// All pages of a search.
async fn find(client: &AdminClient, text: String) -> Result<Rooms, Failure> {
    let mut search = Search {
        text,
        limit: Some(MAX_PAGE),
        ..Search::default()
    };
    let mut rooms = Vec::new();
    loop {
        let mut page = client.request(call::FindRooms(search.clone())).await?;
        rooms.append(&mut page.rooms.rooms);
        search.after = page.next;
        if search.after.is_none() {
            return Ok(Rooms {
                rooms,
                ..page.rooms
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::Room;
    use xmpp_node_api::time::Timestamp;

    use super::*;

    #[test]
    fn the_end_of_rooms_needs_consent_and_that_of_none_does_not() {
        let room = |persistent, occupants| Room {
            name: "hall".to_owned(),
            jid: "hall@rooms.example.test".to_owned(),
            title: String::new(),
            occupants,
            created: Timestamp::from_unix_ms(0),
            persistent,
            members_only: false,
            password: false,
            public: true,
            locked: false,
            ownerless: false,
            needs_review: false,
            open_with_members: false,
        };
        let mut rooms = Rooms {
            domain: Some("rooms.example.test".to_owned()),
            ..Rooms::default()
        };
        assert_eq!(warning(&rooms), None);
        rooms.rooms = vec![room(true, 0), room(false, 2), room(true, 3)];
        let text = warning(&rooms).expect("three rooms end");
        assert!(
            text.contains("Rooms: 3, persistent: 2, occupants: 5"),
            "{text}"
        );
    }
}
