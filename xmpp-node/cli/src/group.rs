//! `xmpp group`: groups of users, and their rooms.

use std::fmt::Write as _;

use clap::{Args, Subcommand};
use xmpp_node_api::admin::{
    ErrorCode, Group, GroupChange, GroupDetails, Request, UserInvitation, call,
};
use xmpp_node_client::admin::{AdminClient, ClientError};

use super::terminal::inline;
use super::{Answer, Failure, Output, disjoint, done, prompt, typed_name};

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
        /// Include all present and future users of the domain, up to 1000.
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
        /// Include all present and future users of the domain, up to 1000.
        #[arg(long, group = "change", value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
        everyone: Option<bool>,
        /// Add a member. This option and the following ones can be repeated.
        #[arg(long, alias = "member", group = "change", value_name = "USER")]
        add_member: Vec<String>,
        /// Remove a member, who loses the group's contacts and rooms.
        #[arg(long, group = "change", value_name = "USER")]
        remove_member: Vec<String>,
        /// Add an existing room.
        #[arg(long, alias = "room", group = "change", value_name = "ROOM")]
        add_room: Vec<String>,
        /// Take a room from the group. The room and its history remain.
        #[arg(long, group = "change", value_name = "ROOM")]
        remove_room: Vec<String>,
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
        let (verb, change) = match self {
            Self::List => {
                let all = client.request(call::ListGroups {}).await?;
                return Answer::of(output, &all, || render_all(&all));
            }
            Self::Show(named) => {
                let details = named.show(client).await?;
                return Answer::of(output, &details, || render(&details));
            }
            Self::Remove { named, yes } => return named.remove(client, output, yes).await,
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
                ("added", change)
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
                named.show(client).await?;
                let change = GroupChange {
                    name: named.name,
                    domain: named.domain,
                    everyone,
                    add_members: add_member,
                    remove_members: remove_member,
                    add_rooms: add_room,
                    remove_rooms: remove_room,
                };
                ("updated", change)
            }
        };

        let text = format!("{verb} group {}", inline(&change.name));
        let named = Named {
            name: change.name.clone(),
            domain: change.domain.clone(),
        };
        let response = client.call(&Request::SetGroup(change.into())).await?;
        let warnings = named
            .show(client)
            .await
            .map(|it| warnings(&it))
            .unwrap_or_default();
        Answer::of(output, &response, || format!("Success: {text}\n{warnings}"))
    }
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
            let warning = format!("The members of {shown} will lose its contacts and rooms");
            prompt::confirmed(&warning, "remove", "--yes")?;
        }

        let Self { name, domain } = self;
        let text = format!(
            "removed group {shown}, which was as follows\n{}",
            render(&details)
        );
        done(
            client,
            output,
            &Request::RemoveGroup { name, domain },
            text.trim_end(),
        )
        .await
    }
}

/// Points out the empty groups of a new invitation, which may be typing errors.
pub(super) async fn notes_for(client: &AdminClient, invitation: &UserInvitation) -> String {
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
        (true, more) => format!(" (all users, except {more} for whom the group has no space)"),
    };

    let mut text = format!(
        "***\nGroup   : {}\nDomain  : {}\nMembers : {}{note}\n",
        inline(&group.name),
        group.domain,
        group.size
    );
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
    }
    text + &warnings(details)
}

fn warnings(details: &GroupDetails) -> String {
    let mut text = String::new();
    for room in &details.group.rooms {
        let mut lacking = details
            .members
            .iter()
            .filter(|it| it.missing_rooms.contains(&room.jid));
        if let Some(first) = lacking.next() {
            let _ = writeln!(
                text,
                "Warning: {} and {} more lack the membership or the bookmark of {}. A room can have 1000 affiliations; \
                 also check the budgets muc and pep with `xmpp cluster limits`.",
                inline(&first.jid),
                lacking.count(),
                inline(&room.jid)
            );
        }
    }
    text
}

fn titled(jid: &str, title: &str) -> String {
    match title {
        "" => inline(jid),
        title => inline(&format!("{jid} ({title})")),
    }
}
