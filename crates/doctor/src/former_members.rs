//! The members whom a directory has put into a group with rooms, and no longer takes out of it.
//!
//! The doctor reports them, and so does the command that disconnects the directory.

use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{GroupDetails, MembershipSource, call};
use xmpp_node_api::shell::word;

use crate::code::Code;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;
use crate::steps::plugin;

/// The first [`MAX_GROUPS`] of these groups, each with only those members. A node that fails to
/// answer has none, because other checks report why.
pub async fn groups(client: &AdminClient, domain: Option<&str>) -> Vec<GroupDetails> {
    let all = client.request(call::ListGroups {}).await;
    let affected = all.into_iter().flatten().filter(|it| {
        it.former_members.is_some()
            && !it.rooms.is_empty()
            && domain.is_none_or(|domain| domain == it.domain)
    });
    let affected: Vec<_> = affected.take(MAX_GROUPS).collect();

    let mut found = Vec::new();
    for group in affected {
        let request = call::ShowGroup {
            name: group.name,
            domain: Some(group.domain),
        };
        if let Ok(mut details) = client.request(request).await {
            let former = [MembershipSource::FormerDirectory];
            details.members.retain(|it| it.sources == former);
            found.push(*details);
        }
    }
    found
}

/// The finding for one of the [`groups`].
pub fn finding(GroupDetails { group, members }: &GroupDetails) -> Finding {
    let named = members
        .iter()
        .take(MAX_NAMED_MEMBERS)
        .map(|it| it.jid.as_str());
    let mut users = named.collect::<Vec<_>>().join(", ");
    if members.len() > MAX_NAMED_MEMBERS {
        users = format!("{users} and {} more", members.len() - MAX_NAMED_MEMBERS);
    }
    let rooms: Vec<&str> = group.rooms.iter().map(|it| it.jid.as_str()).collect();

    let domain = &group.domain;
    let object = format!("group {} of {domain}", group.name);
    let what = format!(
        "no directory sets the members of the {object} any more, so {users} will keep {}, even \
         after leaving the group in the directory",
        rooms.join(", ")
    );

    let fix = Fix::new("share the directory's groups again, or remove each member with ")
        .and(plugin(&format!(
            "group set {} --domain {} --remove-member <name>",
            word(&group.name),
            word(domain)
        )))
        .and(Fix::new("; to keep one, use --add-member instead"));
    Finding::new(Code::GroupUnshared, Severity::Warning, object, what).with_fix(fix)
}

/// The most groups that are reported.
const MAX_GROUPS: usize = 100;
/// The most members that a finding names.
const MAX_NAMED_MEMBERS: usize = 20;
