//! `xmpp room`: where the chat rooms are, and who is in them.

mod change;
mod service;

use std::fmt::Write as _;

use clap::Subcommand;
use xmpp_node_api::admin::{
    ErasureTarget, MAX_PAGE, Request, Room, RoomDetails, RoomSettings, Rooms, Search, call,
};
use xmpp_node_client::admin::AdminClient;

use self::change::Change;
use self::service::ServiceCommand;
pub(super) use self::service::pending_erasures;
use super::confirm::{Erasure, InScripts};
use super::kept::{self, Kept};
use super::terminal::inline;
use super::user::{is_unknown, newer};
use super::{Answer, Failure, Output, done, managed, typed_name};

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
        /// Domain of the service [default: the current domain, or conference.DOMAIN]. Changing the domain removes the
        /// service's existing rooms.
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
    /// Create a persistent room.
    #[command(visible_alias = "create")]
    Add(Box<Change>),
    /// Change the settings and affiliations of a room. Omitted options keep their values; `--OPTION=false` disables a
    /// setting.
    Set {
        #[command(flatten)]
        change: Box<Change>,
        /// Skip the confirmation prompt for --persistent=false.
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
                client.call(&request).await?;
                kept::warn(kept);

                let rooms = list(client).await?;
                Answer::of(output, &rooms, || {
                    let domain = rooms.domain.as_deref().unwrap_or_default();
                    format!("Success: chat rooms are served at {domain}\n")
                })
            }
            Self::Service(command) => command.execute(client, output).await,
            Self::Add(change) => {
                let (name, (settings, affiliations)) = (change.name.clone(), change.read()?);
                let text = format!("added room {name}");
                done(
                    client,
                    output,
                    &Request::CreateRoom {
                        name,
                        settings,
                        affiliations,
                    },
                    &text,
                )
                .await
            }
            Self::Set { change, yes } => {
                let (name, (settings, affiliations)) = (change.name.clone(), change.read()?);
                if settings == RoomSettings::default() && affiliations.is_empty() {
                    return Err(Failure::Usage(
                        "no change was specified; see `xmpp room set --help`".to_owned(),
                    ));
                }
                if settings.persistent == Some(false) {
                    let warning = format!(
                        "The room {name} will be removed as soon as it is empty, with its settings, members and history"
                    );
                    confirm_end(client, &name, warning, yes).await?;
                }
                let text = format!("updated room {name}");
                done(
                    client,
                    output,
                    &Request::SetRoom {
                        name,
                        settings,
                        affiliations,
                    },
                    &text,
                )
                .await
            }
            Self::List { text } => {
                let rooms = match text {
                    Some(text) => find(client, text).await.map_err(newer)?,
                    None => list(client).await?,
                };
                let pending = match rooms.domain.is_none() && rooms.services.is_empty() {
                    true => {
                        crate::status::require_cluster(&client.status().await?)?;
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
            Self::Remove { name, yes } => {
                let warning = format!(
                    "The room {name} will be removed, with its settings, members and history"
                );
                confirm_end(client, &name, warning, yes).await?;
                let text = format!("removed room {name}");
                done(client, output, &Request::DestroyRoom { name }, &text).await
            }
        }
    }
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

/// Asks at a terminal before one room ends.
async fn confirm_end(
    client: &AdminClient,
    name: &str,
    warning: String,
    yes: bool,
) -> Result<(), Failure> {
    let erasure = Erasure {
        warning,
        targets: &[],
        rooms: &[name.to_owned()],
        word: "end",
        in_scripts: InScripts::Proceeds,
    };
    erasure.confirm(client, yes).await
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
    match find(client, String::new()).await {
        Err(failure) if is_unknown(&failure) => Ok(client.request(call::ListRooms {}).await?),
        other => other,
    }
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

fn render_all(rooms: &Rooms) -> String {
    let some = |addresses: &[String], none: &str| match addresses {
        [] => none.to_owned(),
        some => some.join(", "),
    };
    let mut text = match &rooms.domain {
        Some(domain) => format!(
            "Domain    : {domain}\nCreators  : {}\nOwners    : {}\n",
            some(&rooms.creators, "everybody"),
            some(&rooms.owners, "none")
        ),
        None if rooms.services.is_empty() => {
            format!(
                "Domain    : none; to enable chat rooms, {}\n",
                serve_advice()
            )
        }
        None => String::new(),
    };
    let further = rooms
        .services
        .iter()
        .map(|it| it.domain.clone())
        .filter(|it| Some(it) != rooms.domain.as_ref());
    let further: Vec<String> = further.collect();
    if !further.is_empty() {
        text += &format!("Services  : {}\n", further.join(", "));
    }
    rooms.rooms.iter().for_each(|room| text += &summary(room));
    text
}

fn summary(room: &Room) -> String {
    let kinds = [
        (room.persistent, "persistent"),
        (room.members_only, "members only"),
        (room.password, "password-protected"),
        (!room.public, "hidden"),
        (room.locked, "locked until the owner configures it"),
        (room.ownerless, "without an owner"),
    ];
    let kinds = kinds.into_iter().filter(|(is, _)| *is);
    let kinds: Vec<&str> = kinds.map(|(_, kind)| kind).collect();
    format!(
        "***\nRoom      : {}\nAddress   : {}\nTitle     : {}\nKind      : {}\nCreated   : {}\nOccupants : {}\n",
        inline(&room.name),
        inline(&room.jid),
        inline(&room.title),
        kinds.join(", "),
        room.created.shown(),
        room.occupants
    )
}

fn render(details: &RoomDetails) -> String {
    let mut text = summary(&details.room);
    // Writing to a string cannot fail.
    let settings = serde_json::to_value(&details.settings).unwrap_or_default();
    for (name, value) in settings.as_object().into_iter().flatten() {
        let _ = writeln!(text, "Setting   : {} = {value}", name.replace('_', "-"));
    }
    for occupant in &details.occupants {
        let (nick, jid, role) = (
            inline(&occupant.nick),
            inline(&occupant.jid),
            &occupant.role,
        );
        let _ = writeln!(text, "Occupant  : {nick} ({jid}), {role}");
    }
    for known in &details.affiliations {
        let _ = writeln!(
            text,
            "Affiliated: {}, {}",
            inline(&known.jid),
            known.affiliation
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::{Affiliation, Occupant};
    use xmpp_node_api::time::Timestamp;

    use super::*;

    #[test]
    fn a_room_is_shown_with_those_who_are_in_it() {
        let room = Room {
            name: "hall".to_owned(),
            jid: "hall@conference.example.test".to_owned(),
            title: String::new(),
            occupants: 1,
            created: Timestamp::from_unix_ms(1_577_837_278_000),
            persistent: true,
            members_only: false,
            password: false,
            public: false,
            locked: true,
            ownerless: false,
        };
        let details = RoomDetails {
            room,
            settings: RoomSettings {
                moderated: Some(true),
                ..RoomSettings::default()
            },
            occupants: vec![Occupant {
                nick: "ann".to_owned(),
                jid: "ann@example.test/r".to_owned(),
                role: "moderator".to_owned(),
            }],
            affiliations: vec![Affiliation {
                jid: "ann\n\u{9b}@example.test".to_owned(),
                affiliation: "owner".to_owned(),
            }],
        };
        let text = render(&details);
        for line in [
            "Kind      : persistent, hidden, locked until the owner configures it",
            "Setting   : moderated = true",
            "Occupant  : ann (ann@example.test/r), moderator",
            "Affiliated: ann\u{fffd}\u{fffd}@example.test, owner",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} in\n{text}");
        }
        assert!(render_all(&Rooms::default()).contains("xmpp room serve"));
    }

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
