//! A diagram of the connections, as this node sees them: the members on the left, and beside each
//! the bridges that it serves.
//!
//! All words in it are text, and the tables of the page contain the same facts, so nobody needs to
//! see the diagram. It shows at most six bridges for each member, fewer if there are many members,
//! and the number of the others.

use maud::{Html, html};
use xmpp_node_api::status::{BridgeStatus, NodeRole, NodeStatus};

use super::status::peer_state;

/// The diagram.
pub(super) fn draw(status: &NodeStatus) -> Html {
    let mut members = members(status);
    let mut y = 6;
    let max_bridges = (MAX_BRIDGES * 3 / members.len().max(3)).max(2);
    for member in &mut members {
        member.max_bridges = max_bridges;
        let height = (member.shown().count() + usize::from(member.hidden() > 0)) as i32 * STEP;
        let height = height.max(member.height()) + 14;
        member.middle = y + height / 2;
        y += height;
    }
    let loose: Vec<&BridgeStatus> = status
        .bridges
        .iter()
        .filter(|bridge| bridge.attached.is_none() || !status.knows_state_of(bridge))
        .collect();
    let loose_state = match loose.iter().all(|bridge| status.knows_state_of(bridge)) {
        true => "Not connected",
        false => "Not known to be connected",
    };
    let loose_at = y;
    if !loose.is_empty() {
        y += 26 + loose.len().min(MAX_BRIDGES).div_ceil(2) as i32 * STEP;
    }
    let own = members.iter().position(|member| member.own).unwrap_or(0);
    html! {
        svg.picture viewBox=(format!("0 0 {WIDTH} {y}")) role="img" aria-label=(words(status)) {
            @for (at, member) in members.iter().enumerate().filter(|(_, member)| !member.own) {
                (link(&members[own], member, at.abs_diff(own)))
            }
            @for member in &members { (with_bridges(member)) }
            @if !loose.is_empty() {
                text.faint x=(MEMBER_X) y=(loose_at + 16) { (loose_state) ": " (loose.len()) }
                @for (at, bridge) in loose.iter().take(MAX_BRIDGES).enumerate() {
                    @let x = MEMBER_X + at as i32 % 2 * 150;
                    (bridge_box(bridge, "idle", x, loose_at + 26 + at as i32 / 2 * STEP + STEP / 2))
                }
            }
        }
    }
}

struct Member<'a> {
    name: &'a str,
    role: &'static str,
    leads: bool,
    own: bool,
    reachable: bool,
    bridges: Vec<&'a BridgeStatus>,
    /// Bridges that are drawn.
    max_bridges: usize,
    middle: i32,
}

impl<'a> Member<'a> {
    /// Height of its box. It has one more line for the node whose page this is.
    const fn height(&self) -> i32 {
        if self.own {
            MEMBER_HEIGHT + 16
        } else {
            MEMBER_HEIGHT
        }
    }

    fn shown(&self) -> impl Iterator<Item = &'a BridgeStatus> + '_ {
        self.bridges.iter().copied().take(self.max_bridges)
    }

    fn hidden(&self) -> usize {
        self.bridges.len().saturating_sub(self.max_bridges)
    }
}

/// This node and its peers, by name.
fn members(status: &NodeStatus) -> Vec<Member<'_>> {
    let at = |name: &str| {
        let here =
            |bridge: &&BridgeStatus| bridge.attached.as_ref().is_some_and(|at| at.node == name);
        let known = status.bridges.iter().filter(|it| status.knows_state_of(it));
        known.filter(here).collect()
    };
    let leads = status.role == NodeRole::Leader && status.has_quorum();
    let role = match status.role {
        NodeRole::Uninitialized => "no cluster",
        _ if !status.has_quorum() => "no quorum",
        NodeRole::Leader => "leader",
        NodeRole::Follower => "follower",
        NodeRole::Candidate => "candidate",
        NodeRole::Learner => "learner",
    };
    let own = Member {
        name: &status.name,
        role,
        leads,
        own: true,
        reachable: true,
        bridges: at(&status.name),
        max_bridges: MAX_BRIDGES,
        middle: 0,
    };
    let peers = status.peers.iter().map(|peer| Member {
        name: &peer.name,
        role: peer_state(peer).1,
        leads: peer.leader && peer.reachable && status.has_quorum(),
        own: false,
        reachable: peer.reachable,
        bridges: at(&peer.name),
        max_bridges: MAX_BRIDGES,
        middle: 0,
    });
    let mut members: Vec<Member<'_>> = std::iter::once(own).chain(peers).collect();
    members.sort_by_key(|member| member.name);
    members
}

/// The connection between this node and another, crossed if there is none.
fn link(own: &Member<'_>, other: &Member<'_>, apart: usize) -> Html {
    let bend = MEMBER_X - (22 + 10 * apart as i32).min(72);
    let from = own.middle;
    let to = other.middle;
    let path = format!("M{MEMBER_X} {from}C{bend} {from} {bend} {to} {MEMBER_X} {to}");
    let x = (MEMBER_X + 3 * bend) / 4;
    let y = i32::midpoint(from, to);
    html! {
        path.(if other.reachable { "link" } else { "cut" }) d=(path) {}
        @if !other.reachable {
            path.cross d=(format!("M{} {}l14 14m0 -14l-14 14", x - 7, y - 7)) {}
        }
    }
}

fn with_bridges(member: &Member<'_>) -> Html {
    let count = member.shown().count() as i32 + i32::from(member.hidden() > 0);
    let top = member.middle - count * STEP / 2;
    let state = if member.leads {
        "leader"
    } else if member.reachable {
        ""
    } else {
        "lost"
    };
    html! {
        @for (at, bridge) in member.shown().enumerate() {
            @let y = top + at as i32 * STEP + STEP / 2;
            path.link d=(format!("M{} {}L{BRIDGE_X} {y}", MEMBER_X + MEMBER_WIDTH, member.middle)) {}
            (bridge_box(bridge, "", BRIDGE_X, y))
        }
        @if member.hidden() > 0 {
            text.faint x=(BRIDGE_X + 8) y=(top + (count - 1) * STEP + STEP / 2 + 4) { "and " (member.hidden()) " more" }
        }
        @let upper = member.middle - member.height() / 2;
        @let ink = if member.leads { "on" } else { "faint" };
        rect.box.(state) x=(MEMBER_X) y=(upper) width=(MEMBER_WIDTH) height=(member.height()) rx="10" {}
        text.name.(if member.leads { "on" } else { "" }) x=(MEMBER_X + 12) y=(upper + 20) { (short(member.name, 14)) }
        text.(ink) x=(MEMBER_X + 12) y=(upper + 36) { (member.role) }
        @if member.own { text.(ink) x=(MEMBER_X + 12) y=(upper + 52) { "this node" } }
    }
}

fn bridge_box(bridge: &BridgeStatus, class: &str, x: i32, middle: i32) -> Html {
    html! {
        rect.box.(class) x=(x) y=(middle - 12) width=(BRIDGE_WIDTH) height="24" rx="12" {}
        text x=(x + 12) y=(middle + 4) { (short(&bridge.name, 16)) }
    }
}

/// Cuts a name in its middle, since similar names differ at their ends.
fn short(name: &str, max: usize) -> String {
    let letters: Vec<char> = name.chars().collect();
    if letters.len() <= max {
        return name.to_owned();
    }
    let end = max / 2;
    let (begin, rest) = letters.split_at(max - 1 - end);
    let end = &rest[rest.len() - end..];
    begin.iter().chain(&['…']).chain(end).collect()
}

/// The diagram in words.
fn words(status: &NodeStatus) -> String {
    let told = members(status).into_iter().map(|member| {
        if member.bridges.is_empty() {
            return format!("{} {}", member.name, member.role);
        }

        let bridges = match member.bridges.len() {
            1 => "1 bridge".to_owned(),
            count => format!("{count} bridges"),
        };
        format!("{} {}, {bridges}", member.name, member.role)
    });
    told.collect::<Vec<_>>().join("; ")
}

const WIDTH: i32 = 370;
const MEMBER_X: i32 = 66;
const MEMBER_WIDTH: i32 = 142;
const MEMBER_HEIGHT: i32 = 46;
const BRIDGE_X: i32 = 234;
const BRIDGE_WIDTH: i32 = 132;
const STEP: i32 = 30;
const MAX_BRIDGES: usize = 6;

#[cfg(test)]
mod tests {
    use xmpp_node_api::status::Attachment;
    use xmpp_node_api::time::Timestamp;

    use super::*;
    use crate::admin::test_control::status;

    #[test]
    fn a_peer_that_is_gone_is_crossed_and_said_to_be_unreachable() {
        let mut status = status();
        let whole = draw(&status).into_string();
        assert!(!whole.contains("class=\"cross\""), "{whole}");
        status.peers[0].reachable = false;
        let broken = draw(&status).into_string();
        assert_eq!(broken.matches("class=\"cross\"").count(), 1, "{broken}");
        assert!(
            broken.contains(&format!("{} unreachable", status.peers[0].name)),
            "{broken}"
        );
    }

    #[test]
    fn long_names_are_told_apart_by_their_ends() {
        let names = ["conference-frankfurt-xmpp-0", "conference-frankfurt-xmpp-1"];
        assert_eq!(
            names.map(|name| short(name, 14)),
            ["confer…-xmpp-0", "confer…-xmpp-1"]
        );
        assert_eq!(short("fourteen-signs", 14), "fourteen-signs");
    }

    #[test]
    fn many_bridges_are_counted_and_names_are_escaped() {
        let mut status = status();
        let mut bridge = status.bridges[0].clone();
        bridge.attached = Some(Attachment {
            node: status.name.clone(),
            since: Timestamp::default(),
        });
        bridge.name = "<b>".to_owned();
        status.bridges = vec![bridge; MAX_BRIDGES + 4];
        let picture = draw(&status).into_string();
        assert!(
            picture.contains("and 4 more") && !picture.contains("<b>"),
            "{picture}"
        );
    }
}
