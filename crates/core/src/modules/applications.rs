//! Applications: back ends that make requests over HTTP. Nodes check their tokens and scopes.
//!
//! Only the hash of a token enters the log. An application follows the renaming of a user, and
//! forgets removed users and domains, so that it gains nothing when a name is used again.
//!
//! Bounds: [`MAX_APPLICATIONS`] applications. The node bounds the size of each.

pub mod approval;
pub mod hooks;
pub mod refusals;

use std::collections::{BTreeMap, BTreeSet};

use aws_lc_rs::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

use super::accounts::local_accounts::{self, Mark};
use super::accounts::{self, registered};
use super::events;
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Fact, Message, MessageId, Module, Outcome, Stored};
use crate::router::{
    Added, ConfigureError, Digest, Effects, Level, ModuleCommand, Router, Shortage, checksum,
    checksum_numbers, levels,
};

/// The maximum number of applications.
pub const MAX_APPLICATIONS: usize = 256;

#[derive(Clone, Copy)]
pub(crate) struct Applications(());

const THIS: Applications = Applications(());

/// An application.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Application {
    /// The application's name.
    pub name: String,
    /// Rises with each change; 0 for an application that does not exist yet.
    pub version: u64,
    /// The requests that it may make.
    pub scopes: BTreeSet<Scope>,
    /// The domains that an administrator has named. Use [`Self::covers`], which knows the default.
    pub domains: Vec<String>,
    /// The user as whom it sends, unless that user was removed.
    pub user: Option<Jid>,
    /// The room or user to which its incoming hook posts.
    pub post_to: Option<Jid>,
    /// The application's rate limit on each node, if not the default.
    pub requests_per_second: Option<u32>,
    /// One token, or two during a rotation, the newer one last.
    pub tokens: Vec<TokenHash>,
}

/// A group of requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Scope {
    /// Users and their rosters.
    Users,
    /// Rooms.
    Rooms,
    /// Messages from the application's own user.
    Send,
    /// Messages from any user of its domains.
    SendAs,
    /// Archived messages.
    History,
    /// Events.
    Events,
    /// Erasing and exporting. It needs [`Level::COMPLETE_ERASURE`].
    Erase,
}

/// The SHA-256 of a token. A token is random, so it needs neither a salt nor a slow hash function.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenHash([u8; 32]);

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Adds or replaces an application, and creates its user if necessary.
    Put {
        /// The application, with the version that it has at present.
        application: Box<Application>,
        /// The application's events and its webhook.
        events: Option<events::Settings>,
        /// Whether the application's user may be an existing account with which somebody can log
        /// in.
        adopts_user: bool,
        /// The maximum number of users.
        max_users: u32,
    },
    /// Removes the application with this name. Its user stays.
    Remove(String),
    /// Records that the hook of an application has refused a post.
    Refused {
        /// The name of the application.
        name: String,
        /// The error that the sender has got.
        cause: String,
    },
    /// [`Self::Put`], which also sets [`has_private_rooms`].
    PutWithPrivacy {
        /// The application, with the version that it has at present.
        application: Box<Application>,
        /// The application's events and its webhook.
        events: Option<events::Settings>,
        /// Whether the application's user may be an existing account with which somebody can log
        /// in.
        adopts_user: bool,
        /// The maximum number of users.
        max_users: u32,
        /// The new value.
        private_rooms: bool,
    },
    /// Executes a command at the request of an application, and charges its domain.
    OnBehalf {
        /// The name of the application.
        name: String,
        /// The command.
        command: Box<ModuleCommand>,
    },
    /// [`Self::PutWithPrivacy`], which also sets the approval hook.
    PutWithApproval {
        /// The application, with the version that it has at present.
        application: Box<Application>,
        /// The application's events and its webhook.
        events: Option<events::Settings>,
        /// Whether the application's user may be an existing account with which somebody can log
        /// in.
        adopts_user: bool,
        /// The maximum number of users.
        max_users: u32,
        /// See [`has_private_rooms`].
        private_rooms: bool,
        /// The new hook; `None` removes it.
        approval: Option<Box<approval::Hook>>,
    },
    /// [`Self::PutWithApproval`], for a hook with its own timeout.
    PutWithTimeout {
        /// The application, with the version that it has at present.
        application: Box<Application>,
        /// The application's events and its webhook.
        events: Option<events::Settings>,
        /// Whether the application's user may be an existing account with which somebody can log
        /// in.
        adopts_user: bool,
        /// The maximum number of users.
        max_users: u32,
        /// See [`has_private_rooms`].
        private_rooms: bool,
        /// The new hook, without the timeout, which a command cannot carry there.
        approval: Box<approval::Hook>,
        /// The hook's timeout in milliseconds.
        timeout: u32,
    },
}

levels!(Command {
    Put | Remove => Level::APPLICATIONS,
    Refused => Level::HOOK_REFUSALS,
    PutWithPrivacy => Level::PRIVATE_ROOMS,
    OnBehalf => Level::APPLICATION_SHARES,
    PutWithApproval => Level::APPROVAL_HOOKS,
    PutWithTimeout => Level::APPROVAL_TIMEOUTS,
});

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Table {
    /// The number of changes so far.
    version: u64,
    by_name: BTreeMap<String, Application>,
    refusals: Added<{ Level::HOOK_REFUSALS.0 }, BTreeMap<String, refusals::Refusal>>,
    /// The names of the applications that have private rooms. It changes only with their versions.
    private_rooms: Added<{ Level::PRIVATE_ROOMS.0 }, BTreeSet<String>>,
    /// The approval hooks, by application. A hook changes only with the version of its
    /// application.
    approvals: Added<{ Level::APPROVAL_HOOKS.0 }, BTreeMap<String, approval::Hook>>,
    /// The names of the applications whose [hook](hooks) has its room.
    bound_hooks: Added<{ Level::BOUND_HOOKS.0 }, BTreeSet<String>>,
}

/// All applications, sorted by name.
pub fn all(router: &Router) -> impl ExactSizeIterator<Item = &Application> {
    router.state(THIS).by_name.values()
}

/// The application with this name.
pub fn get<'a>(router: &'a Router, name: &str) -> Option<&'a Application> {
    router.state(THIS).by_name.get(name)
}

/// The application that has this token.
pub fn with_token(router: &Router, token: TokenHash) -> Option<&Application> {
    all(router).find(|it| it.tokens.contains(&token))
}

/// Whether the rooms that an application creates are private by default, and the users for whom it
/// posts need their own right to speak.
pub fn has_private_rooms(router: &Router, name: &str) -> bool {
    router.state(THIS).private_rooms.contains(name)
}

impl TokenHash {
    /// The hash of a token.
    pub fn of(token: &str) -> Self {
        let hash = digest(&SHA256, token.as_bytes());
        Self(hash.as_ref().try_into().expect("SHA-256 has 32 bytes"))
    }
}

impl Application {
    /// Whether the application has a scope.
    pub fn has(&self, scope: Scope) -> bool {
        self.scopes.contains(&scope)
    }

    /// Whether the application may act on the users or rooms at a domain. A room service includes
    /// its tenants, except those that have users of their own.
    pub fn covers(&self, router: &Router, domain: &str) -> bool {
        let is_named = |domain: &str| self.domains.iter().any(|it| it == domain);
        if router.is_local(domain) {
            return is_named(domain) || self.domains.is_empty() && domain == router.domain();
        }
        let Some(service) = router.room_service_at(domain).map(|it| it.domain.as_str()) else {
            return false;
        };

        let above = router.domain_above(domain);
        match self.domains.is_empty() {
            true => {
                let must_be_named = router.level() >= Level::NAMED_CONFERENCES
                    && router.is_conference_service(domain);
                above == router.domain() && !must_be_named
            }
            false => is_named(domain) || is_named(service) && above == router.domain_above(service),
        }
    }

    /// The number of users in its domains, without anonymous ones.
    pub fn user_count(&self, router: &Router) -> usize {
        let named = self.domains.iter().map(String::as_str);
        let domains: BTreeSet<&str> = named.chain([router.domain()]).collect();
        let covered = domains.into_iter().filter(|it| self.covers(router, it));
        covered
            .map(|it| router.users_at(it).len() - router.anonymous_users_at(it))
            .sum()
    }

    /// The domain of a user whom it names without one. The first domain takes precedence, because
    /// answers name its users in that way.
    pub fn user_domain<'a>(&'a self, router: &'a Router) -> &'a str {
        match self.domains.iter().find(|it| router.is_local(it)) {
            Some(named) if !self.covers(router, router.domain()) => named,
            _ => router.domain(),
        }
    }

    /// The domain of a room that the application names without one, unless it has no room service.
    pub fn room_domain<'a>(&'a self, router: &'a Router) -> Option<&'a str> {
        let default = router.room_service().map(|it| &it.domain);
        let others = router.room_services().map(|it| &it.domain);
        let mut all = default
            .into_iter()
            .chain(&self.domains)
            .chain(others)
            .map(String::as_str);
        all.find(|it| !router.is_local(it) && self.covers(router, it))
    }
}

impl Module for Applications {
    const SINCE: Level = Level::APPLICATIONS;

    type State = Table;
    type User = ();
    type Session = ();
    type Command = Command;

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::Put {
                application,
                events,
                adopts_user,
                max_users,
            } => put(cx, *application, events, adopts_user, max_users),
            Command::PutWithPrivacy {
                application,
                events,
                adopts_user,
                max_users,
                private_rooms,
            } => {
                let name = application.name.clone();
                put(cx, *application, events, adopts_user, max_users)?;
                set_private_rooms(cx, &name, private_rooms);
                Ok(())
            }
            Command::OnBehalf { name, command } => execute_for(cx, &name, &command),
            Command::PutWithApproval {
                application,
                events,
                adopts_user,
                max_users,
                private_rooms,
                approval,
            } => {
                // The node has checked this, but another request can have come first.
                if approval.is_some() && approval::rival(cx, &application).is_some() {
                    return Err(ConfigureError::Changed);
                }

                let name = application.name.clone();
                put(cx, *application, events, adopts_user, max_users)?;
                set_private_rooms(cx, &name, private_rooms);
                set_approval(cx, &name, approval.map(|it| *it));
                Ok(())
            }
            Command::PutWithTimeout {
                application,
                events,
                adopts_user,
                max_users,
                private_rooms,
                mut approval,
                timeout,
            } => {
                if let Some(field) = approval.timeout.get_mut(cx.level()) {
                    *field = Some(timeout);
                }
                let put = Command::PutWithApproval {
                    application,
                    events,
                    adopts_user,
                    max_users,
                    private_rooms,
                    approval: Some(approval),
                };
                Self::command(cx, put)
            }
            Command::Refused { name, cause } => refusals::record(cx, &name, &cause),
            Command::Remove(name) => {
                get(cx, &name).ok_or(ConfigureError::Unknown)?;
                remove(cx, &name);
                Ok(())
            }
        }
    }

    #[inline]
    fn message_arriving(
        cx: &mut Effects<'_>,
        message: Message<'_>,
    ) -> Option<Result<MessageId, Outcome>> {
        if !message.stanza.answerable {
            refusals::note_error(cx, message.stanza);
        }
        None
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        if let Event::Returned(error) = event {
            refusals::note_error(cx, error);
        }
        if let Event::Room(room, event) = event {
            hooks::follow_room(cx, room, event);
        }
        if let Event::DomainChanged(domain) = event
            && !cx.is_local(domain)
        {
            forget_domain(cx, domain);
        }
    }

    #[inline]
    fn holds(router: &Router, fact: Fact<'_>) -> bool {
        match fact {
            Fact::Manages(name, domain) => get(router, name).is_some_and(|it| {
                it.covers(router, domain)
                    || router.is_conference_service(domain) && follows_all_conferences(router, it)
            }),
            Fact::Acquainted(one, other) => {
                let mut users = all(router).filter_map(|it| it.user.as_ref()?.entity());
                users.any(|it| it == one || it == other)
            }
            Fact::Unattended(user) => {
                let mut users = all(router).filter_map(|it| it.user.as_ref());
                users.any(|it| it.as_str() == user.as_str()) && has_no_login(router, user)
            }
            _ => false,
        }
    }

    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, (): ()) {
        replace_user(cx, user, None);
    }

    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        replace_user(cx, old, Some(new));
    }

    fn level_raised(cx: &mut Effects<'_>) {
        let level = cx.level();
        for application in all(cx).cloned().collect::<Vec<_>>() {
            if level == Level::BOUND_HOOKS {
                hooks::bind(cx, &application.name, application.post_to.as_ref());
            }
            if level == Level::PRIVATE_APPLICATIONS {
                set_private_rooms(cx, &application.name, true);
                // The new version refuses a change that has read the former value.
                save(cx, application);
            }
        }
    }

    fn digest_configuration(table: &Table, digest: &mut Digest) {
        if table.version > 0 {
            digest.add(&table.settings_checksum());
        }
    }
}

/// Whether an application gets the events of conferences without naming their domains. The format
/// `event_sync` has no other purpose.
fn follows_all_conferences(router: &Router, application: &Application) -> bool {
    let feed = events::feeds(router).get(&application.name);
    let format = feed.and_then(events::Feed::webhook).map(|it| it.format);
    application.domains.is_empty()
        && (router.level() < Level::NAMED_CONFERENCES || format == Some(events::Format::EventSync))
}

/// Acts on behalf of an application, if there is one.
pub(super) fn on_behalf<T>(
    cx: &mut Effects<'_>,
    name: Option<&str>,
    act: impl FnOnce(&mut Effects<'_>) -> T,
) -> T {
    let application = name.and_then(|it| get(cx, it));
    let domain = application.map(|it| it.user_domain(cx).to_owned());
    match domain.filter(|_| cx.level() >= Level::APPLICATION_SHARES) {
        Some(domain) => cx.as_tenant(&domain, name, act),
        None => act(cx),
    }
}

fn execute_for(
    cx: &mut Effects<'_>,
    name: &str,
    command: &ModuleCommand,
) -> Result<(), ConfigureError> {
    // No node nests these commands, and a removed application must not make another link.
    if cx.application().is_some() || get(cx, name).is_none() {
        return Err(ConfigureError::Unknown);
    }

    cx.take_shortage();
    let done = on_behalf(cx, Some(name), |cx| cx.execute(command));
    match (done, cx.take_shortage()) {
        (Err(ConfigureError::Full), Some(Shortage::Tenant(pool))) => {
            Err(ConfigureError::Share(pool))
        }
        (done, _) => done,
    }
}

fn put(
    cx: &mut Effects<'_>,
    new: Application,
    events: Option<events::Settings>,
    adopts_user: bool,
    max_users: u32,
) -> Result<(), ConfigureError> {
    let old = get(cx, &new.name);
    if old.map_or(0, |it| it.version) != new.version {
        return Err(ConfigureError::Changed);
    }
    if old.is_none() && all(cx).len() >= MAX_APPLICATIONS {
        return Err(ConfigureError::Full);
    }
    let is_taken = |token: &TokenHash| with_token(cx, *token).is_some_and(|it| it.name != new.name);
    if new.tokens.iter().any(is_taken) {
        return Err(ConfigureError::InUse);
    }

    let keeps_user = old.is_some_and(|it| it.user == new.user);
    if let Some(user) = new.user.as_ref().filter(|_| !keeps_user) {
        provide_user(cx, user, adopts_user, max_users)?;
    }

    events::put(cx, &new.name, events)?;
    save(cx, new);
    Ok(())
}

fn provide_user(
    cx: &mut Effects<'_>,
    jid: &Jid,
    adopts: bool,
    max_users: u32,
) -> Result<(), ConfigureError> {
    let user = jid.entity().ok_or(ConfigureError::Unknown)?;
    if cx.account(user).is_none() {
        cx.put_user(user, &[], max_users)?;
        // A person who gets this name in the directory must not get the account.
        return local_accounts::execute(
            cx,
            local_accounts::Command::Mark(jid.clone(), Mark::Local),
        );
    }

    // A removed application leaves an account without a login, so that the removal can be reverted.
    match registered(cx, jid).is_ok() && (adopts || has_no_login(cx, user)) {
        true => Ok(()),
        false => Err(ConfigureError::Exists),
    }
}

/// Whether a user has no password, and neither has nor can get an owner in a directory.
fn has_no_login(router: &Router, user: BareJid<'_>) -> bool {
    router
        .account(user)
        .is_some_and(|it| it.credentials.sealed.is_empty())
        && accounts::account(router, user.as_str())
            .is_some_and(|it| it.subject.is_none() && *it.mark == Mark::Local)
}

fn save(cx: &mut Effects<'_>, mut application: Application) {
    let name = application.name.clone();
    if get(cx, &name).is_some_and(|it| it.domains != application.domains) {
        events::change_domains(cx, &name);
    }
    // A cause names both parties, and must not outlast an erased user.
    let parties = (&application.user, &application.post_to);
    if get(cx, &name).is_some_and(|it| (&it.user, &it.post_to) != parties) {
        refusals::forget(cx, &name);
    }
    if get(cx, &name).is_none_or(|it| it.post_to != application.post_to) {
        hooks::bind(cx, &name, application.post_to.as_ref());
    }

    cx.change_state(THIS, |table| {
        table.version += 1;
        application.version = table.version;
        table.by_name.insert(name, application);
    });
}

fn set_private_rooms(cx: &mut Effects<'_>, name: &str, is_on: bool) {
    let level = cx.level();
    cx.change_state(THIS, |table| match table.private_rooms.get_mut(level) {
        Some(names) if is_on => names.insert(name.to_owned()),
        Some(names) => names.remove(name),
        None => false,
    });
}

fn set_approval(cx: &mut Effects<'_>, name: &str, hook: Option<approval::Hook>) {
    let level = cx.level();
    cx.change_state(THIS, |table| {
        let hooks = table.approvals.get_mut(level)?;
        match hook {
            Some(hook) => hooks.insert(name.to_owned(), hook),
            None => hooks.remove(name),
        }
    });
}

fn remove(cx: &mut Effects<'_>, name: &str) {
    set_approval(cx, name, None);
    set_private_rooms(cx, name, false);
    hooks::bind(cx, name, None);
    cx.change_state(THIS, |table| table.by_name.remove(name));
    refusals::forget(cx, name);
    // Only switching events on can fail.
    let _ = events::put(cx, name, None);
    cx.emit(Event::ApplicationRemoved(name));
}

fn replace_user(cx: &mut Effects<'_>, old: BareJid<'_>, new: Option<BareJid<'_>>) {
    let is_old = |it: &Option<Jid>| it.as_ref().is_some_and(|it| it.as_str() == old.as_str());
    let affected = all(cx).filter(|it| is_old(&it.user) || is_old(&it.post_to));

    for mut application in affected.cloned().collect::<Vec<_>>() {
        for field in [&mut application.user, &mut application.post_to] {
            if is_old(field) {
                *field = new.map(|it| it.to_jid());
            }
        }
        save(cx, application);
    }
}

fn forget_domain(cx: &mut Effects<'_>, domain: &str) {
    let affected = all(cx).filter(|it| it.domains.iter().any(|it| it == domain));

    for mut application in affected.cloned().collect::<Vec<_>>() {
        // The rooms below a domain go to its next owner too.
        let is_below = |it: &str| it.strip_suffix(domain).is_some_and(|it| it.ends_with('.'));
        let is_gone = |it: &str| it == domain || is_below(it) && !cx.is_local(it);
        application.domains.retain(|it| !is_gone(it));

        // An empty list would stand for the first domain.
        match application.domains.is_empty() {
            true => remove(cx, &application.name),
            false => save(cx, application),
        }
    }
}

impl Stored for Table {
    /// [`MAX_APPLICATIONS`] bounds the table, so it needs no budget.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        let each = self.refusals.iter().map(|(name, it)| it.checksum(name));
        each.chain(self.bound_hooks.iter().map(checksum))
            .fold(self.settings_checksum(), u64::wrapping_add)
    }
}

impl Table {
    /// The version of an application stands for its fields, which never change without it.
    fn settings_checksum(&self) -> u64 {
        let each = self.by_name.values();
        each.map(|it| checksum_numbers([checksum(&it.name), it.version]))
            .fold(self.version, u64::wrapping_add)
    }
}
