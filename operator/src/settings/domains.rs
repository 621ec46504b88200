//! Turns `spec.domains`, `spec.roomServices` and `spec.jitsi`, with the Secrets that they name,
//! into requests to the leader. Pure.
//!
//! Each entry stands alone: one with a problem is left as it is, and holds back no other. Messages
//! name field, Secret and key, and never the content of a Secret. The [`Record`] tells what the
//! operator has made, and so may remove.

mod directory;
mod jitsi;
pub(crate) mod reach;
mod record;
mod rooms;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use jiff::Timestamp;
use xmpp_node_api::admin::{
    Directory, Domain, DomainPart, JitsiLogin, Request, RoomService, RoomSettings, TokenKeys,
    Tokens,
};
use xmpp_rules::Level;

use self::directory::directory;
pub(crate) use self::jitsi::request as jitsi_request;
pub use self::jitsi::{adopted_variables, presence};
pub use self::record::{Item, Kind, Origin, Record};
pub use self::rooms::endangered;
use super::level::ClusterLevel;
use super::sources::{self, given, value};
use crate::crd::{DomainSpec, RoomServiceSpec, TokensSpec, XmppClusterSpec};
use crate::keyring::Secrets;
use crate::model::Problem;

/// One entry of the spec.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Desired {
    /// What it asks for.
    pub item: Item,
    /// The domain that comes with it, and that its removal may leave behind.
    pub with: Option<Item>,
    /// The request that makes it, and that may be repeated. A problem may leave none.
    pub request: Option<Request>,
    /// What is wrong with it.
    pub problem: Option<Problem>,
}

impl Desired {
    /// Everything that its request makes and the record notes.
    pub fn items(&self) -> impl Iterator<Item = &Item> {
        std::iter::once(&self.item).chain(&self.with)
    }

    /// Drops its request because of a problem.
    pub fn hold_back(&mut self, problem: Problem) {
        let with = self.with.take();
        *self = Self {
            with,
            ..Self::new(self.item.clone(), Err(problem))
        };
    }

    /// Adapts its request to a cluster at this level.
    pub(crate) fn fit_level(&mut self, level: ClusterLevel<'_>) {
        // A member keeps a client ID that is omitted. Lower levels have no such field.
        if level.has(Level::BROWSER_LOGINS)
            && let Some(Request::PutDomain { domain, .. }) = &mut self.request
            && let Some(Directory::Oidc(oidc)) = &mut domain.directory
        {
            oidc.client_id.get_or_insert_default();
        }

        if let Some(oidc) = self.request.as_mut().and_then(directory::oidc_of)
            && let Err(problem) = directory::fit_sign_on(&self.item.field(), oidc, level)
        {
            self.hold_back(problem);
        }

        // Members keep an omitted value. Lower levels show the claims anyway.
        if let Some(tokens) = self.request.as_mut().and_then(tokens_of) {
            let is_shown = tokens.show_claims == Some(true);
            tokens.show_claims = level.has(Level::CHOSEN_DISCLOSURES).then_some(is_shown);
        }

        let Some(Request::PutRoomService(service)) = &mut self.request else {
            return;
        };

        // Lower levels lack this setting. At higher ones, members keep its value if it is omitted.
        let archived = &mut service.defaults.archived;
        let needed = Level::ROOM_ARCHIVE_SWITCH;
        if level.has(needed) {
            archived.get_or_insert(true);
        } else if archived.take() == Some(false) {
            let field = format!("{}.defaults.archived", self.item.field());
            self.hold_back(level.too_low(&field, needed));
        }
    }

    fn new(item: Item, request: Result<Request, Problem>) -> Self {
        let checked = request.and_then(|request| match request.validation_error() {
            Some(problem) => {
                let at = item.field();
                let field = field_of(&problem.key);
                Err(Problem::new(
                    "InvalidSpec",
                    format!("{at}.{field}: {}", problem.reason),
                ))
            }
            None => Ok(request),
        });

        let after = format!("until this is fixed, {item} is not updated");
        let (request, problem) = match checked {
            Ok(request) => (Some(request), None),
            Err(problem) => (None, Some(problem.then(&after))),
        };
        Self {
            item,
            with: None,
            request,
            problem,
        }
    }
}

/// *Pure.* All entries of the spec, in the order in which they are sent.
pub fn desired(spec: &XmppClusterSpec, secrets: &Secrets, now: Timestamp) -> Vec<Desired> {
    let taken = taken(spec);
    let free = |item: &Item| {
        if !taken.contains(&item.name) {
            return Ok(());
        }
        let what =
            "this domain is also used by spec.jitsi or spec.rooms: remove one of the entries";
        Err(Problem::new(
            "DomainTaken",
            format!("{}: {what}", item.field()),
        ))
    };

    let jitsi = spec.jitsi.iter().map(|asked| {
        let found = jitsi::request(asked, secrets);
        let contradiction = found.as_ref().ok().and_then(|(_, it)| it.clone());
        let mut desired = Desired::new(Item::new(Kind::Jitsi, ""), found.map(|(it, _)| it));
        desired.with = Some(Item::new(Kind::Domain, asked.domain()));
        desired.problem = desired.problem.or(contradiction);
        desired
    });

    let domains = spec.domains.iter().map(|asked| {
        let item = Item::new(Kind::Domain, &asked.name);
        let mut certificate = None;
        let request = free(&item).and_then(|()| {
            let of_clients = asked.name == spec.domain
                && spec
                    .clients
                    .as_ref()
                    .is_some_and(|it| it.users_from.is_some());
            let has_users = of_clients || asked.users_from.is_some();
            let (request, problem) = domain(&item.field(), asked, has_users, secrets, now)?;
            certificate = problem;
            Ok(request)
        });
        let mut desired = Desired::new(item, request);
        desired.problem = desired.problem.or(certificate);
        desired
    });

    let services = spec.room_services.iter().map(|asked| {
        let item = Item::new(Kind::RoomService, &asked.domain);
        let request = free(&item).map(|()| room_service(asked));
        Desired::new(item, request)
    });

    jitsi.chain(domains).chain(services).collect()
}

/// *Pure.* The domains that `spec.jitsi` and `spec.rooms` ask for. Two fields for one domain would
/// undo each other's requests.
pub fn taken(spec: &XmppClusterSpec) -> BTreeSet<String> {
    let rooms = spec.rooms.iter().filter(|it| it.enabled);
    let rooms = rooms.map(|it| it.domain_in(spec));
    rooms
        .chain(spec.jitsi.iter().flat_map(jitsi::names))
        .collect()
}

/// The request for a domain, and the problem of its certificate. That problem holds back no other
/// setting: who may log in matters more.
fn domain(
    at: &str,
    asked: &DomainSpec,
    has_users: bool,
    secrets: &Secrets,
    now: Timestamp,
) -> Result<(Request, Option<Problem>), Problem> {
    let certificate = asked.tls.as_ref().map(|tls| {
        let at = format!("{at}.tls.secretRef");
        sources::certificate(&at, secrets, &tls.secret_ref.name, &asked.name, now)
            .map_err(|it| it.then("until this is fixed, the domain keeps its current certificate"))
    });
    let (certificate, keep, problem) = match certificate.transpose() {
        Ok(certificate) => (certificate, Vec::new(), None),
        Err(problem) => (None, vec![DomainPart::Certificate], Some(problem)),
    };

    let accepted = asked.tokens.as_ref().map(|it| tokens(at, it, secrets));
    let domain = Box::new(Domain {
        name: asked.name.clone(),
        passwords: asked
            .passwords
            .unwrap_or_else(|| asked.directory.is_none() || has_users),
        anonymous: asked.anonymous,
        tokens: accepted.transpose()?,
        directory: asked
            .directory
            .as_ref()
            .map(|it| directory(at, it, secrets))
            .transpose()?,
        certificate,
        relays: Vec::new(),
        resources: asked.resources.map(i32::unsigned_abs),
    });
    Ok((Request::PutDomain { domain, keep }, problem))
}

fn room_service(asked: &RoomServiceSpec) -> Request {
    let asked = asked.clone();
    let defaults = asked.defaults.unwrap_or_default();
    Request::PutRoomService(Box::new(RoomService {
        domain: asked.domain,
        creators: asked.creators,
        owners: asked.owners,
        senders: asked.senders,
        defaults: RoomSettings {
            max_occupants: defaults.max_occupants.map(i32::unsigned_abs),
            persistent: defaults.persistent,
            public: defaults.public,
            members_only: defaults.members_only,
            moderated: defaults.moderated,
            non_anonymous: defaults.non_anonymous,
            change_subject: defaults.change_subject,
            allow_invites: defaults.allow_invites,
            logged: defaults.logged,
            archived: defaults.archived,
            ..RoomSettings::default()
        },
        fixed: asked.fixed,
        unlocked: asked.unlocked,
        wildcard: asked.wildcard,
    }))
}

fn tokens_of(request: &mut Request) -> Option<&mut Tokens> {
    match request {
        Request::PutDomain { domain, .. } => domain.tokens.as_mut(),
        Request::SetJitsi(jitsi) => match &mut jitsi.login {
            JitsiLogin::Tokens { tokens, .. } => Some(tokens),
            _ => None,
        },
        _ => None,
    }
}

fn tokens(at: &str, asked: &TokensSpec, secrets: &Secrets) -> Result<Tokens, Problem> {
    let keys = match (asked.key_source(), &asked.jwks_url) {
        (Some(source), _) => {
            let at = format!("{at}.tokens.{}", source.field);
            let text = value(&at, secrets, source.secret, source.key)?;
            if source.is_set {
                TokenKeys::Jwks(text)
            } else {
                TokenKeys::Key(text)
            }
        }
        (None, Some(url)) => TokenKeys::JwksUrl(url.clone()),
        // The API server refuses tokens without keys, and so does the check of the request.
        _ => TokenKeys::KeyServer(asked.key_server.clone().unwrap_or_default()),
    };

    Ok(Tokens {
        keys,
        algorithm: asked.algorithm.clone(),
        issuers: asked.issuers.iter().chain(&asked.issuer).cloned().collect(),
        audiences: asked
            .audiences
            .iter()
            .chain(&asked.audience)
            .cloned()
            .collect(),
        room_optional: asked.room_optional,
        show_claims: asked.show_claims.then_some(true),
    })
}

/// The field of the spec that corresponds to a field of a request.
pub(crate) fn field_of(key: &str) -> String {
    let mut words = key.trim_start_matches("login.").split('_');
    let mut field = words.next().unwrap_or_default().to_owned();
    for word in words {
        let mut letters = word.chars();
        field.extend(letters.next().map(|first| first.to_ascii_uppercase()));
        field.extend(letters);
    }
    match field
        .strip_prefix("directory.")
        .and_then(|it| it.split_once('.'))
    {
        Some((_, "ca")) => "directory.caRef".to_owned(),
        Some((_, "bindPassword" | "clientSecret" | "secret")) => field + "Ref",
        _ => field,
    }
}
