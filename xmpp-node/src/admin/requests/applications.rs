//! Requests that change and list applications. Any member fulfils them.

use aws_lc_rs::hmac;
use data_encoding::HEXLOWER;
use xmpp_admin::nearest::instead;
use xmpp_base::runtime::managed;
use xmpp_base::security::sealing::SealingKey;
use xmpp_core::jid::Jid;
use xmpp_core::modules::applications::{
    self, Application, Command, MAX_APPLICATIONS, Scope, TokenHash, approval,
};
use xmpp_core::modules::events::{self, Feed};
use xmpp_core::modules::invitations;
use xmpp_core::router::{Added, ConfigureError, Level, Router};
use xmpp_net::secret::new_secret;
use xmpp_node_api::admin::{
    self, AdminError, ApplicationSecrets, ApplicationState, ErrorCode, MAX_KEPT_TOKENS,
    RestoredSecrets, Secret,
};

use super::erasure::require_in_service;
use super::rooms::normalised;
use super::state::ProposalError::Refused;
use super::state::{ProposalError, Reader, Writer};
use super::webhooks::{
    Callbacks, added_secret, check_approver, rotated_callbacks, shown_approval, wanted_callbacks,
};
use crate::auth::domains::address;
use crate::node::{Node, hooks, webhooks};

pub(super) fn list_applications(router: &Router) -> Vec<ApplicationState> {
    applications::all(router)
        .map(|it| shown(router, it))
        .collect()
}

pub(super) async fn restored_secrets(
    node: &Node,
    state: &Reader,
) -> Result<RestoredSecrets, AdminError> {
    let key = state.sealing_key()?;
    let domain_ca = node.restored_ca(&key).await?;

    let router = state.router();
    let applications = applications::all(&router).map(|Application { name, tokens, .. }| {
        let callbacks = Callbacks::of(&router, name);
        let sealed = callbacks.secrets().last();
        let secrets = ApplicationSecrets {
            token_ids: tokens.iter().map(|it| token_id(&key, it)).collect(),
            signing_secret: sealed.and_then(|it| webhooks::secrets::open(&key, name, it)),
        };
        (name.clone(), secrets)
    });
    let applications = applications.collect();

    Ok(RestoredSecrets {
        domain_ca,
        applications,
    })
}

pub(super) async fn put_application(
    state: &Writer,
    wanted: &admin::Application,
    tokens: Option<Vec<Secret>>,
    keep_previous: bool,
    kept_tokens: &[String],
) -> Result<ApplicationState, AdminError> {
    state.require_cluster()?;
    if wanted.scopes.contains(&admin::Scope::Erase) {
        state.require_level(Level::COMPLETE_ERASURE)?;
    }
    let mut application = stored(&state.router(), wanted)?;
    if let Some(user) = &application.user {
        require_in_service(&state.router(), "user", user.domain())?;
    }

    if let Some(tokens) = tokens {
        let key = state.sealing_key()?;
        let is_kept = |it: &TokenHash| kept_tokens.contains(&token_id(&key, it));
        replace_tokens(&mut application, &tokens, keep_previous, is_kept);
    }
    let token = match application.tokens.is_empty() {
        true => Some(add_token(&mut application)?),
        false => None,
    };

    let adopts_user = wanted.user.as_ref().is_some_and(|it| !it.is_empty());
    let callbacks = wanted_callbacks(state, wanted, keep_previous).await?;
    if callbacks.approval.is_some() {
        check_approver(&state.router(), &application)?;
    }

    let changed = change_application(
        state,
        application,
        callbacks,
        adopts_user,
        wanted.private_rooms,
    )
    .await?;
    Ok(ApplicationState { token, ..changed })
}

pub(super) async fn rotate_application(
    state: &Writer,
    name: &str,
) -> Result<ApplicationState, AdminError> {
    let mut application = known_application(&state.router(), name)?;
    if application.tokens.len() > 1 {
        let text = format!("name: application {name} already has two valid tokens");
        return Err(AdminError::conflict(text).with_fix(
            "give the newer token to the application, retire the older one, then rotate again",
        ));
    }

    let token = Some(add_token(&mut application)?);
    let callbacks = rotated_callbacks(state, name)?;
    let changed = change_application(state, application, callbacks, false, None).await?;
    Ok(ApplicationState { token, ..changed })
}

pub(super) async fn retire_application_token(
    state: &Writer,
    name: &str,
    ends_links: bool,
) -> Result<(), AdminError> {
    let mut application = known_application(&state.router(), name)?;
    if ends_links {
        state.require_level(Level::LINK_MAKERS)?;
    }

    application.tokens = Vec::from_iter(application.tokens.pop());
    let callbacks = Callbacks::of(&state.router(), name).retired();
    change_application(state, application, callbacks, false, None).await?;

    // The old token could make further links, so it ends first.
    if ends_links {
        let command = invitations::Command::RevokeOf(name.to_owned()).into();
        state.propose(&command).await?;
    }
    Ok(())
}

pub(super) async fn remove_application(state: &Writer, name: &str) -> Result<(), AdminError> {
    let command = Command::Remove(known_application(&state.router(), name)?.name).into();
    // Another request may just have removed it.
    state.propose_unless_gone(&command).await
}

pub(super) fn known_application(router: &Router, name: &str) -> Result<Application, AdminError> {
    applications::get(router, name).cloned().ok_or_else(|| {
        let known = applications::all(router).map(|it| it.name.as_str());
        AdminError::new(
            ErrorCode::NotFound,
            format!("name: there is no application {name}"),
        )
        .with_fix(instead(name, known, "xmpp app list"))
    })
}

/// Stores an application, unless another request has changed it since it was read. Even an
/// unchanged one goes through the log: a stale node must not confirm that a token is revoked.
async fn change_application(
    state: &Writer,
    application: Application,
    callbacks: Callbacks,
    adopts_user: bool,
    private_rooms: Option<bool>,
) -> Result<ApplicationState, AdminError> {
    let signing_secret = added_secret(state, &application.name, &callbacks);
    let command = put_command(state, &application, callbacks, adopts_user, private_rooms);

    let done = state.propose(&command.into()).await;
    done.map_err(|error| application_failure(&application, error))?;

    Ok(ApplicationState {
        signing_secret,
        ..shown(&state.router(), &application)
    })
}

/// The oldest command that can make this change, and the level that it needs.
fn put_command(
    state: &Reader,
    application: &Application,
    Callbacks { events, approval }: Callbacks,
    adopts_user: bool,
    private_rooms: Option<bool>,
) -> Command {
    let application = Box::new(application.clone());
    let max_users = state.max_users();

    let router = state.router();
    let had_hook = approval::hooks(&router).contains_key(&application.name);
    let had_private_rooms = applications::has_private_rooms(&router, &application.name);
    let is_new = application.version == 0 && router.level() >= Level::PRIVATE_ROOMS;
    let private_rooms = private_rooms.unwrap_or(had_private_rooms || is_new);

    if let Some((hook, timeout)) = approval.as_ref().and_then(|it| Some((it, (*it.timeout)?))) {
        let approval = Box::new(approval::Hook {
            timeout: Added::default(),
            ..hook.clone()
        });
        Command::PutWithTimeout {
            application,
            events,
            adopts_user,
            max_users,
            private_rooms,
            approval,
            timeout,
        }
    } else if had_hook || approval.is_some() {
        Command::PutWithApproval {
            application,
            events,
            adopts_user,
            max_users,
            private_rooms,
            approval: approval.map(Box::new),
        }
    } else if private_rooms != had_private_rooms {
        Command::PutWithPrivacy {
            application,
            events,
            adopts_user,
            max_users,
            private_rooms,
        }
    } else {
        Command::Put {
            application,
            events,
            adopts_user,
            max_users,
        }
    }
}

fn application_failure(application: &Application, error: ProposalError) -> AdminError {
    let user = application.user.as_ref().map_or("", Jid::as_str);
    let (text, fix) = match error {
        Refused(ConfigureError::Exists | ConfigureError::Confusable) => (
            format!("user: the application would send as {user}, but that name is taken"),
            "choose another name, or specify the application's user, which may be an existing one",
        ),
        Refused(ConfigureError::InUse) => (
            "tokens: another application has the same token".to_owned(),
            "generate a random token for each application",
        ),
        Refused(ConfigureError::Full) => (
            format!(
                "name: the cluster has {MAX_APPLICATIONS} applications, or the maximum number of users"
            ),
            "remove an unused application or user",
        ),
        other => return other.into(),
    };
    AdminError::conflict(text).with_fix(fix)
}

/// The application with these settings, and with the tokens that it has at present.
fn stored(router: &Router, wanted: &admin::Application) -> Result<Application, AdminError> {
    let old = applications::get(router, &wanted.name)
        .cloned()
        .unwrap_or_default();
    let is_unknown = |it: &&String| {
        !old.domains.contains(it) && !router.is_local(it) && router.room_service_at(it).is_none()
    };
    if let Some(domain) = wanted.domains.iter().find(is_unknown) {
        let text = format!("domains: the cluster has neither users nor rooms at {domain}");
        return Err(AdminError::new(ErrorCode::UnknownDomain, text)
            .with_fix("choose from `xmpp domain list` and `xmpp room service list`"));
    }

    let mut new = Application {
        name: wanted.name.clone(),
        scopes: wanted.scopes.iter().copied().map(stored_scope).collect(),
        domains: wanted.domains.clone(),
        requests_per_second: wanted.requests_per_second,
        ..old
    };
    new.user = Some(user(router, &new, wanted.user.as_deref())?);
    new.post_to = wanted
        .post_to
        .as_deref()
        .map(|it| recipient(router, &new, it))
        .transpose()?;
    Ok(new)
}

fn user(
    router: &Router,
    application: &Application,
    wanted: Option<&str>,
) -> Result<Jid, AdminError> {
    let home = application.user_domain(router);
    let fits = |it: &Jid| {
        it.domain() == home
            || router.is_local(it.domain()) && application.covers(router, it.domain())
    };

    let kept = application
        .user
        .as_ref()
        .filter(|it| fits(it))
        .map(Jid::as_str);
    let name = wanted.or(kept).filter(|it| !it.is_empty());
    let user = normalised("user", &address(name.unwrap_or(&application.name), home))?;
    if !fits(&user) {
        let text = format!(
            "user: {user} is not in a domain of application {}",
            application.name
        );
        return Err(AdminError::invalid(text).with_fix(format!(
            "choose a user at {home}, or add the domain to the application"
        )));
    }
    Ok(user)
}

fn recipient(router: &Router, application: &Application, typed: &str) -> Result<Jid, AdminError> {
    if typed.contains('@') {
        let to = normalised("post_to", typed)?;
        if application.post_to.as_ref() != Some(&to) && is_remote_rooms(router, to.domain()) {
            let text =
                format!("post_to: {to} is a room at another server, where a hook cannot post");
            return Err(AdminError::invalid(text).with_fix(
                "post to a room of this cluster, and invite the users of the other server to it",
            ));
        }
        return Ok(to);
    }

    let Some(domain) = application.room_domain(router) else {
        let text =
            format!("post_to: {typed} names a room, but the application's domains have no rooms");
        return Err(AdminError::conflict(text).with_fix(managed::either(
            "specify the whole address, or enable chat rooms with `xmpp room serve`",
            "specify the whole address, or enable chat rooms with spec.rooms of XmppCluster <cluster>",
        )));
    };
    normalised("post_to", &address(typed, domain))
}

/// Only the other server knows for certain, so this goes by the customary names. A room under
/// another name returns the first post, which then appears as the hook's last refusal.
fn is_remote_rooms(router: &Router, domain: &str) -> bool {
    let (label, parent) = domain.split_once('.').unwrap_or_default();
    matches!(label, "conference" | "muc" | "rooms" | "groups")
        && parent.contains('.')
        && router.is_remote(domain)
        && router.is_remote(parent)
        && !router.is_service(domain)
}

/// Names a token across restores. It is keyed, so that it is no means to test guesses.
fn token_id(key: &SealingKey, token: &TokenHash) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA256, key.expose());
    let text = serde_json::json!(["token ID", token]).to_string();
    HEXLOWER.encode(&hmac::sign(&key, text.as_bytes()).as_ref()[..8])
}

fn replace_tokens(
    application: &mut Application,
    tokens: &[Secret],
    keep_previous: bool,
    is_kept: impl Fn(&TokenHash) -> bool,
) {
    let mut new: Vec<_> = tokens.iter().map(|it| TokenHash::of(it.expose())).collect();
    new.dedup();

    let mut old = std::mem::take(&mut application.tokens);
    old.retain(|it| !new.contains(it));
    let previous = old.pop_if(|_| keep_previous && new.len() == 1);

    let kept = old.into_iter().filter(is_kept).take(MAX_KEPT_TOKENS);
    application.tokens = kept.chain(previous).chain(new).collect();
}

fn add_token(application: &mut Application) -> Result<Secret, AdminError> {
    let token = new_secret().map_err(AdminError::internal)?;
    application.tokens.push(TokenHash::of(token.expose()));
    Ok(token)
}

fn shown(router: &Router, application: &Application) -> ApplicationState {
    let scopes = admin::Scope::ALL.into_iter();
    let feed = events::feeds(router).get(&application.name);
    let settings = feed.and_then(|it| it.settings.as_ref());

    ApplicationState {
        application: admin::Application {
            name: application.name.clone(),
            scopes: scopes
                .filter(|it| application.has(stored_scope(*it)))
                .collect(),
            domains: application.domains.clone(),
            user: application.user.as_ref().map(Jid::to_string),
            post_to: application.post_to.as_ref().map(Jid::to_string),
            private_rooms: Some(applications::has_private_rooms(router, &application.name))
                // Below that level, false is no choice, and must not be sent back as one.
                .filter(|it| *it || router.level() >= Level::PRIVATE_APPLICATIONS),
            requests_per_second: application.requests_per_second,
            events: settings.map(|it| it.types.clone()).unwrap_or_default(),
            webhook: feed.and_then(Feed::webhook).map(super::webhooks::shown),
            approve: approval::hooks(router)
                .get(&application.name)
                .map(shown_approval),
        },
        rotating: application.tokens.len() > 1,
        token: None,
        signing_secret: None,
        webhook_status: feed.and_then(|it| webhooks::status(&application.name, it)),
        last_refusal: hooks::last_refusal(router, &application.name),
        url: invitations::base_url(router).map(str::to_owned),
    }
}

pub(in crate::admin) const fn stored_scope(scope: admin::Scope) -> Scope {
    match scope {
        admin::Scope::Users => Scope::Users,
        admin::Scope::Rooms => Scope::Rooms,
        admin::Scope::Send => Scope::Send,
        admin::Scope::SendAs => Scope::SendAs,
        admin::Scope::History => Scope::History,
        admin::Scope::Events => Scope::Events,
        admin::Scope::Erase => Scope::Erase,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_named_tokens_and_the_previous_one_stay() {
        let hashes = |all: &str| Vec::from_iter(all.split_whitespace().map(TokenHash::of));
        for (old, keep_previous, kept, expected) in [
            ("a b", false, "", "new"),
            ("a b", true, "", "b new"),
            ("a b", false, "a b gone", "a b new"),
            ("a b new", false, "a new", "a new"),
            ("a b c new", true, "a", "a c new"),
        ] {
            let mut application = Application {
                tokens: hashes(old),
                ..Application::default()
            };
            let new = [Secret::new("new".to_owned())];
            let is_kept = |it: &TokenHash| hashes(kept).contains(it);

            replace_tokens(&mut application, &new, keep_previous, is_kept);
            assert_eq!(application.tokens, hashes(expected), "{old}, {kept}");
        }
    }
}
