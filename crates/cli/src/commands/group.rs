//! `xmpp group`: groups of users, and their rooms.

pub(crate) mod names;

use std::fmt::Write as _;

use clap::{Args, Subcommand};
use xmpp_admin::connection::{AdminClient, ClientError};
use xmpp_node_api::admin::{
    ErrorCode, Group, GroupChange, GroupDetails, GroupMember, Request, call,
};

use crate::access::{self, abridged};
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
        let (change, verb) = match self {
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
                (change, "added")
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
                // The request would create the group.
                named.show(client).await?;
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
                (change, "updated")
            }
        };

        put(client, output, change, verb).await
    }
}

/// Creates or changes a group.
async fn put(
    client: &AdminClient,
    output: Output,
    change: GroupChange,
    verb: &str,
) -> Result<Answer, Failure> {
    let named = Named {
        name: change.name.clone(),
        domain: change.domain.clone(),
    };
    let response = access::change(client, &Request::SetGroup(change.into())).await?;

    let mut text = format!("Success: {verb} group {}\n", inline(&named.name));
    if let Ok(now) = named.show(client).await {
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
        let text = format!(
            "renamed group {} to {}",
            inline(&self.name),
            inline(&new_name)
        );
        let request = Request::RenameGroup {
            name: self.name,
            domain: self.domain,
            new_name,
        };
        done(client, output, &request, &text).await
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
        let Self { name, domain } = self;
        let request = Request::RemoveGroup { name, domain };
        if !yes && !details.members.is_empty() {
            let members = abridged(details.members.iter().map(|it| it.jid.as_str()));
            let more = access::preview(client, &request).await?;
            let warning =
                format!("The members of {shown} will lose its contacts and rooms: {members}{more}");
            prompt::confirmed(&warning, "remove", "--yes")?;
        }

        let text = format!(
            "removed group {shown}, which was as follows\n{}",
            render(&details)
        );
        done(client, output, &request, text.trim_end()).await
    }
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
