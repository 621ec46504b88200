//! `xmpp group`: groups of users, and their rooms.

mod effects;
pub(crate) mod names;

use std::fmt::Write as _;
use std::slice;

use clap::{Args, Subcommand};
use xmpp_node_api::admin::{
    ErrorCode, Group, GroupChange, GroupDetails, GroupMember, Request, RoomChanged, UserInvitation,
    call,
};
use xmpp_node_api::shell::word;
use xmpp_node_client::admin::{AdminClient, ClientError};
use xmpp_node_client::progress::say;

use self::effects::Removal;
use self::names::Existing;
use crate::access::{abridged, warn_of_effects};
use crate::terminal::inline;
use crate::{Answer, Failure, Output, disjoint, done, managed, prompt, typed_name};

#[derive(Debug, Subcommand)]
pub(super) enum GroupCommand {
    /// List the groups of all domains.
    List,
    /// Show the members and rooms of a group.
    Show(Named),
    /// Create a group.
    #[command(visible_alias = "create")]
    Add {
        #[command(flatten)]
        named: Named,
        /// Include all present and future users of the domain. Up to 1000 share contacts.
        #[arg(long)]
        everyone: bool,
        /// Member of the group. Can be repeated.
        #[arg(long, value_name = "USER")]
        member: Vec<String>,
        /// Existing room that members can enter, and that their apps join automatically. Can be
        /// repeated.
        #[arg(long, value_name = "ROOM")]
        room: Vec<String>,
    },
    /// Change the members and rooms of a group. Omitted options keep their values.
    #[command(group = clap::ArgGroup::new("change").required(true).multiple(true))]
    Set {
        #[command(flatten)]
        named: Named,
        /// Include all present and future users of the domain. Up to 1000 share contacts.
        #[arg(long, group = "change", value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
        everyone: Option<bool>,
        /// Add a member. This option and the following ones can be repeated.
        #[arg(long, alias = "member", group = "change", value_name = "USER")]
        add_member: Vec<String>,
        /// Remove a member, who loses the group's contacts and rooms. A warning names the rooms
        /// that stay for another reason.
        #[arg(long, group = "change", value_name = "USER")]
        remove_member: Vec<String>,
        /// Add an existing room.
        #[arg(long, alias = "room", group = "change", value_name = "ROOM")]
        add_room: Vec<String>,
        /// Take a room from the group. The room and its history remain.
        #[arg(long, group = "change", value_name = "ROOM")]
        remove_room: Vec<String>,
    },
    /// Rename a group. It keeps its members, rooms and invitations.
    Rename {
        #[command(flatten)]
        named: Named,
        /// New name of the group.
        new_name: String,
    },
    /// Remove a group. Its users and rooms remain.
    Remove {
        #[command(flatten)]
        named: Named,
        /// Skip the confirmation prompt.
        #[arg(long)]
        yes: bool,
    },
}

#[derive(Debug, Args)]
pub(super) struct Named {
    /// Name of the group. Capitals matter.
    name: String,
    /// Domain of its members [default: the first domain].
    #[arg(long, value_parser = typed_name)]
    domain: Option<String>,
}

impl GroupCommand {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        let (change, before) = match self {
            Self::List => {
                let all = client.request(call::ListGroups {}).await?;
                return Answer::of(output, &all, || render_all(&all));
            }
            Self::Show(named) => {
                let details = named.show(client).await?;
                crate::full_groups::warn_for_group(client, &details.group).await;
                return Answer::of(output, &details, || render(&details));
            }
            Self::Remove { named, yes } => return named.remove(client, output, yes).await,
            Self::Rename { named, new_name } => {
                return named.rename(client, output, new_name).await;
            }
            Self::Add {
                named,
                everyone,
                member,
                room,
            } => {
                named.require_new(client).await?;
                let change = GroupChange {
                    name: named.name,
                    domain: named.domain,
                    everyone: everyone.then_some(true),
                    add_members: member,
                    add_rooms: room,
                    ..GroupChange::default()
                };
                (change, None)
            }
            Self::Set {
                named,
                everyone,
                add_member,
                remove_member,
                add_room,
                remove_room,
            } => {
                disjoint(
                    "--add-member and --remove-member",
                    &add_member,
                    &remove_member,
                )?;
                disjoint("--add-room and --remove-room", &add_room, &remove_room)?;
                let before = named.show(client).await?;
                let change = GroupChange {
                    name: named.name,
                    domain: named.domain,
                    everyone,
                    add_members: add_member,
                    remove_members: remove_member,
                    add_rooms: add_room,
                    remove_rooms: remove_room,
                    ..GroupChange::default()
                };
                (change, Some(*before))
            }
        };

        put(client, output, change, before).await
    }
}

/// Creates a group, or changes the one that was there `before`.
async fn put(
    client: &AdminClient,
    output: Output,
    change: GroupChange,
    before: Option<GroupDetails>,
) -> Result<Answer, Failure> {
    let named = Named {
        name: change.name.clone(),
        domain: change.domain.clone(),
    };
    let existing = Existing::read(client).await;
    let (verb, removal) = match before {
        Some(group) => (
            "updated",
            Some(Removal::of_change(client, group, &change).await),
        ),
        None => ("added", None),
    };

    let mut added_rooms = Vec::new();
    for name in change.add_rooms.clone() {
        let room = client.request(call::ShowRoom { name: name.clone() }).await;
        added_rooms.push((name, room.is_ok_and(|it| !it.room.members_only)));
    }
    let response = client.call(&Request::SetGroup(change.into())).await?;

    for (name, was_open) in added_rooms {
        if let Ok(room) = client.request(call::ShowRoom { name }).await {
            let effects = RoomChanged {
                private: was_open && room.room.members_only,
                ..RoomChanged::taking_over(&room, |_| false)
            };
            warn_of_effects(&format!("{}: ", room.room.jid), &effects);
            if room.room.open_with_members {
                say(format!(
                    "Warning: {jid} is open, so users outside the group can read it\n\
                     Fix: run `xmpp room set {word} --private`\n",
                    jid = inline(&room.room.jid),
                    word = word(&room.room.jid)
                ));
            }
        }
    }

    let mut text = format!("Success: {verb} group {}\n", inline(&named.name));
    if let Ok(now) = named.show(client).await {
        let fix = "remove the new group, and change the other with `xmpp group set`";
        existing.warn_of_twins(&now.group.domain, slice::from_ref(&named.name), fix);
        if let Some(removal) = removal {
            removal.report(client, &now).await;
        }
        text += &warnings(&now);
        crate::full_groups::warn_for_group(client, &now.group).await;
    }
    Answer::of(output, &response, || text)
}

impl Named {
    async fn show(&self, client: &AdminClient) -> Result<Box<GroupDetails>, ClientError> {
        let name = self.name.clone();
        let domain = self.domain.clone();
        client.request(call::ShowGroup { name, domain }).await
    }

    async fn require_new(&self, client: &AdminClient) -> Result<(), Failure> {
        match self.show(client).await {
            Ok(_) => Err(Failure::refused(
                format!("the group {} already exists", inline(&self.name)),
                "to change it, use `xmpp group set`",
            )),
            Err(ClientError::Refused(error)) if error.code == ErrorCode::NotFound => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    async fn rename(
        self,
        client: &AdminClient,
        output: Output,
        new_name: String,
    ) -> Result<Answer, Failure> {
        let details = self.show(client).await?;
        let mut sources = details.members.iter().flat_map(|it| &it.sources);
        let is_imported = sources.any(|it| *it == xmpp_node_api::admin::MembershipSource::Import);
        let group = details.group;
        let others = Existing::read(client).await.without(&self.name);

        let text = format!(
            "renamed group {} to {}",
            inline(&self.name),
            inline(&new_name)
        );
        let request = Request::RenameGroup {
            name: self.name,
            domain: self.domain,
            new_name: new_name.clone(),
        };
        let answer = done(client, output, &request, &text).await?;

        others.warn_of_twins(&group.domain, &[new_name], "rename the group again");
        if is_imported {
            say(format_args!(
                "Warning: the group has members from an import. While the source has the old name, \
                 a repeated import does not remove them\nFix: rename the group in the source too\n"
            ));
        }
        Ok(answer)
    }

    /// Prints what the group had, so that a mistake can be reverted.
    async fn remove(
        self,
        client: &AdminClient,
        output: Output,
        yes: bool,
    ) -> Result<Answer, Failure> {
        let details = self.show(client).await?;
        let shown = inline(&self.name);
        if !yes && !details.members.is_empty() {
            let members = abridged(details.members.iter().map(|it| it.jid.as_str()));
            let warning =
                format!("The members of {shown} will lose its contacts and rooms: {members}");
            prompt::confirmed(&warning, "remove", "--yes")?;
        }

        let Self { name, domain } = self;
        let text = format!(
            "removed group {shown}, which was as follows\n{}",
            render(&details)
        );
        let removal = Removal::of_group(client, *details).await;
        let request = Request::RemoveGroup { name, domain };
        let answer = done(client, output, &request, text.trim_end()).await?;

        removal.report(client, &GroupDetails::default()).await;
        Ok(answer)
    }
}

/// Points out the groups of a new invitation that may be typing errors.
pub(super) async fn notes_for(
    client: &AdminClient,
    invitation: &UserInvitation,
    existing: &Existing,
) -> String {
    let fix = format!(
        "run `xmpp user invitation remove {}`, remove the new group, and invite again",
        word(&invitation.id)
    );
    existing.warn_of_twins(invitation.domain(), &invitation.groups, &fix);

    let domain = invitation.address.rsplit('@').next().map(str::to_owned);
    let mut text = String::new();
    for name in &invitation.groups {
        let named = Named {
            name: name.clone(),
            domain: domain.clone(),
        };
        if named
            .show(client)
            .await
            .is_ok_and(|it| it.members.is_empty() && it.group.rooms.is_empty())
        {
            let _ = writeln!(
                text,
                "Note: the group {} has no members or rooms yet; see `xmpp group list`.",
                inline(name)
            );
        }
    }
    text
}

fn render_all(groups: &[Group]) -> String {
    match groups {
        [] => "There are no groups. To make all users contacts, run `xmpp group add Everyone --everyone`.\n".to_owned(),
        some => some.iter().map(summary).collect(),
    }
}

fn summary(group: &Group) -> String {
    let note = match (group.everyone, group.left_out) {
        (false, _) => String::new(),
        (true, 0) => " (all users)".to_owned(),
        (true, more) => format!(" (all users; its contacts have no space for {more} more)"),
    };

    let mut text = format!(
        "***\nGroup   : {}\nDomain  : {}\nMembers : {}{note}\n",
        inline(&group.name),
        group.domain,
        group.size
    );
    if let Some(directory) = &group.directory {
        let note = if directory.abandoned {
            " (it gives no members now)"
        } else {
            ""
        };
        let _ = writeln!(
            text,
            "Origin  : {}, ID {}{note}",
            directory.source,
            inline(&directory.id)
        );
    }
    for room in &group.rooms {
        let _ = writeln!(text, "Room    : {}", titled(&room.jid, &room.title));
    }
    text
}

fn render(details: &GroupDetails) -> String {
    let mut text = summary(&details.group);
    for member in &details.members {
        let _ = writeln!(
            text,
            "Member  : {}",
            titled(&member.jid, &member.display_name)
        );
        if !member.sources.is_empty() {
            let _ = writeln!(text, "  Source: {}", sources(member));
        }
    }
    text + &warnings(details)
}

fn warnings(details: &GroupDetails) -> String {
    let mut text = String::new();
    for room in &details.group.rooms {
        if room.unreachable {
            let _ = writeln!(
                text,
                "Warning: a closed domain keeps the users of {} out of {}, unless its reach lists them.",
                details.group.domain,
                inline(&room.jid)
            );
        }

        let mut lacking = details
            .members
            .iter()
            .filter(|it| it.missing_rooms.contains(&room.jid));
        if let Some(first) = lacking.next() {
            let _ = writeln!(
                text,
                "Warning: {} and {} more lack the membership or the bookmark of {}. \
                 Check the budgets muc and pep with {}.",
                inline(&first.jid),
                lacking.count(),
                inline(&room.jid),
                managed::runnable("`xmpp cluster limits`")
            );
        }
    }
    text
}

fn sources(member: &GroupMember) -> String {
    let all: Vec<String> = member.sources.iter().map(ToString::to_string).collect();
    all.join(", ")
}

fn titled(jid: &str, title: &str) -> String {
    match title {
        "" => inline(jid),
        title => inline(&format!("{jid} ({title})")),
    }
}
