//! Finds who gains, loses or keeps a room by a change. It compares the access from before and after
//! the change, mostly in clones of the router, so it has no copy of the rules.
//!
//! Bounds: [`MAX_TICKS`] ticks and [`MAX_PAIRS`] comparisons, off the main thread.

use std::collections::{BTreeMap, BTreeSet};

use xmpp_base::system::spawn_blocking;
use xmpp_core::jid::BareJid;
use xmpp_core::modules::applications::Application;
use xmpp_core::modules::groups;
use xmpp_core::modules::muc::Affiliation;
use xmpp_core::router::Router;
use xmpp_node_api::admin::{
    AccessChange, AccessReason, Addresses, Consequences, RoomAccess, Scope, Warning,
};

use super::access_to;
use crate::admin::requests::applications::stored_scope;
use crate::admin::requests::paging::sees;
use crate::admin::requests::state::Reader;
use crate::admin::requests::trial::Trial;

/// What a change may concern. If it opens or closes a room, all users are compared.
#[derive(Default)]
pub(crate) struct Affected {
    /// The addresses of rooms.
    pub(crate) rooms: BTreeSet<String>,
    /// The addresses of users, and domains.
    pub(crate) named: BTreeSet<String>,
    /// The named users who are meant to lose the rooms.
    pub(crate) removed: BTreeSet<String>,
    pub(crate) all_users: bool,
    /// Whether the members of groups may follow later. Named users follow at once.
    pub(crate) has_backlog: bool,
    /// Whether a room gets or loses its password, which closes or opens it.
    pub(crate) sets_password: bool,
}

impl Affected {
    /// Whether the change concerns only the named users, and these are few.
    fn is_narrow(&self) -> bool {
        let may_reach_others = self.all_users || self.has_backlog || self.sets_password;
        !may_reach_others
            && self.named.iter().all(|it| it.contains('@'))
            && self.named.len() * self.rooms.len() <= MAX_RECORDED_PAIRS
    }
}

/// A change that has begun.
pub(crate) struct Watch {
    affected: Affected,
    caller: Option<Application>,
    /// `None` if there is nothing to compare.
    before: Option<Before>,
}

/// The state from before a change.
enum Before {
    Whole(Trial),
    /// The access by room and user, for a [narrow](Affected::is_narrow) change. While a clone
    /// exists, the change would copy each of its rooms with all members.
    Recorded(BTreeMap<(String, String), RoomAccess>),
}

impl Before {
    fn of(state: &Reader, affected: &Affected) -> Self {
        if !affected.is_narrow() {
            return Self::Whole(state.fork());
        }

        let router = state.router();
        let mut recorded = BTreeMap::new();
        for room in affected.rooms.iter().filter_map(|it| BareJid::of(it)) {
            for user in affected.named.iter().filter_map(|it| BareJid::of(it)) {
                if let Some(access) = access_to(&router, room, user) {
                    recorded.insert((room.to_string(), user.to_string()), access);
                }
            }
        }
        Self::Recorded(recorded)
    }
}

/// Call this before the first command of a change.
pub(crate) fn watch(state: &Reader, affected: Affected, caller: Option<&Application>) -> Watch {
    // The result names both users and rooms.
    let scopes = [Scope::Users, Scope::Rooms].map(stored_scope);
    let may_know = caller.is_none_or(|caller| scopes.iter().all(|it| caller.has(*it)));
    Watch {
        before: (may_know && !affected.rooms.is_empty()).then(|| Before::of(state, &affected)),
        caller: caller.cloned(),
        affected,
    }
}

/// Call this after the last command.
pub(crate) async fn access_changes(state: &Reader, mut watch: Watch) -> Consequences {
    let before = match watch.before.take() {
        None => return Consequences::default(),
        Some(Before::Recorded(all)) => {
            return watch.compare(None, &state.router(), |room, user| {
                all.get(&(room.to_string(), user.to_string())).cloned()
            });
        }
        Some(Before::Whole(before)) => before,
    };

    let after = state.fork();
    let ticks = if watch.affected.has_backlog {
        MAX_TICKS
    } else {
        0
    };
    let compare = move || {
        let [before, after] = [before, after].map(|it| it.settled(ticks));
        watch.compare(Some(&before), &after, |room, user| {
            access_to(&before, room, user)
        })
    };
    spawn_blocking(compare).await.unwrap_or_default()
}

impl Watch {
    /// `before` is `None` if the change can neither open nor close a room.
    fn compare(
        &self,
        before: Option<&Router>,
        after: &Router,
        former_access: impl Fn(BareJid<'_>, BareJid<'_>) -> Option<RoomAccess>,
    ) -> Consequences {
        let mut all = Consequences::default();
        let mut allowance = 0..MAX_PAIRS;
        let mut is_complete = !self.affected.has_backlog || groups::is_settled(after);

        let rooms = self.affected.rooms.iter().filter_map(|it| BareJid::of(it));
        for room in rooms.filter(|it| self.shows(after, *it)) {
            let mut change = AccessChange {
                room: room.to_string(),
                opened: before.is_some_and(|it| self.opens(it, after, room)),
                closed: before.is_some_and(|it| self.opens(after, it, room)),
                ..AccessChange::default()
            };
            let mut kept: BTreeMap<_, Addresses> = BTreeMap::new();
            let mut locked = Addresses::default();

            let names_domain = self.affected.named.iter().any(|it| after.is_local(it));
            let all_users =
                self.affected.all_users || names_domain || change.opened || change.closed;
            for user in self.users(after, all_users) {
                if allowance.next().is_none() {
                    is_complete = false;
                    break;
                }

                let old = former_access(room, user);
                let new = access_to(after, room, user);
                match (&old, &new) {
                    (None, Some(_)) => change.gained.push(user.as_str()),
                    (Some(old), Some(new)) if old.password && !new.password => {
                        change.gained.push(user.as_str());
                    }
                    (Some(old), Some(new)) if !old.password && new.password => {
                        locked.push(user.as_str());
                    }
                    (Some(_), None) => change.lost.push(user.as_str()),
                    (Some(_), Some(_)) | (None, None) => {}
                }
                if let Some(new) = new.filter(|new| self.was_to_end(user, old.as_ref(), new)) {
                    let key = (new.described(), fix(&new));
                    kept.entry(key).or_default().push(user.as_str());
                }
            }

            all.warn(kept.into_iter().map(|((reasons, fix), users)| {
                let text = format!("{users} can still read {room}: {reasons}");
                Warning::new(text, format!("if you do not want that, {fix}"))
            }));
            all.warn((locked.count > 0).then(|| Warning {
                text: format!("these can enter {room} only with its new password: {locked}"),
                fix: None,
            }));
            if change.opened || change.gained.count + change.lost.count > 0 {
                all.access.push(change);
            }
        }

        all.warn((!is_complete).then(incomplete));
        all
    }

    fn shows(&self, router: &Router, address: BareJid<'_>) -> bool {
        sees(self.caller.as_ref(), router, address.domain())
    }

    /// The registered users to compare, and the named addresses at other servers.
    fn users<'a>(&'a self, router: &'a Router, all: bool) -> impl Iterator<Item = BareJid<'a>> {
        let local = all.then(|| router.users_after("")).into_iter().flatten();
        let local = local.filter(|it| !it.1.is_temporary()).map(|it| it.0);

        let named = self.affected.named.iter().filter_map(|it| BareJid::of(it));
        let named = named.filter(move |it| match router.is_local(it.domain()) {
            true => !all && router.user(it.as_str()).is_some(),
            false => true,
        });
        local.chain(named).filter(|it| self.shows(router, *it))
    }

    /// Whether the way from one state to the other admits people whom nobody has named.
    fn opens(&self, from: &Router, to: &Router, room: BareJid<'_>) -> bool {
        let name = room.as_str();
        let Some((old, new)) = from.room(name).zip(to.room(name)) else {
            return false;
        };

        let (old, new) = (&old.settings, &new.settings);
        let admits_all = old.members_only && !new.members_only;
        let loses_password = !old.password.is_empty() && new.password.is_empty();
        let mut domains = self.affected.named.iter().filter(|it| !it.contains('@'));
        let admits_domain = domains.any(|domain| {
            let lowest = match new.members_only {
                true => Affiliation::Member,
                false => Affiliation::None,
            };
            let [old, new] = [from, to].map(|it| it.affiliation(name, domain));
            old < lowest && new >= lowest
        });
        let admits_all_users = !common_domains(to, name).is_subset(&common_domains(from, name));

        admits_all || loses_password || admits_domain || admits_all_users
    }

    /// Whether the change was meant to end an access that stays, or that returns with a group.
    fn was_to_end(&self, user: BareJid<'_>, old: Option<&RoomAccess>, new: &RoomAccess) -> bool {
        let removed = &self.affected.removed;
        let is_removed = removed.contains(user.as_str()) || removed.contains(user.domain());
        let Some(old) = old else {
            return is_removed && !new.groups.is_empty();
        };

        // A user who moves to another group of the room is meant to keep it.
        let has_group = |access: &RoomAccess, name| access.groups.iter().any(|it| it.name == name);
        let has_moved = new
            .groups
            .iter()
            .any(|it| !has_group(old, it.name.as_str()));
        is_removed || new.groups.len() < old.groups.len() && !has_moved
    }
}

/// The domains whose group of all users has a room.
fn common_domains<'a>(router: &'a Router, room: &str) -> BTreeSet<&'a str> {
    let mut all = groups::of_room(router, room);
    all.retain(|(domain, name)| groups::everyone(router, domain) == Some(name));
    all.into_iter().map(|(domain, _)| domain).collect()
}

fn fix(access: &RoomAccess) -> &'static str {
    match access.reasons[..] {
        [AccessReason::ServiceOwner, ..] => "change the owners of the room service",
        [AccessReason::Owner | AccessReason::Admin | AccessReason::Member]
            if access.groups.is_empty() =>
        {
            "run `xmpp room set ROOM --unaffiliate ADDRESS`"
        }
        _ => "end each reason, or ban the user with `xmpp room set ROOM --outcast ADDRESS`",
    }
}

/// The warning that a comparison has stopped at one of its bounds.
pub(crate) fn incomplete() -> Warning {
    Warning::new(
        "there are too many users or rooms to count all who gain or lose access",
        "`xmpp user show` lists the rooms of a user",
    )
}

/// Each tick gives or takes about 250 memberships of rooms.
const MAX_TICKS: usize = 200;
/// The most pairs of a user and a room that are compared.
const MAX_PAIRS: usize = 1_000_000;
/// The most pairs whose access is recorded and compared on the main thread.
const MAX_RECORDED_PAIRS: usize = 256;
