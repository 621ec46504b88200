//! The domains of users as this node serves them: their ways to log in, their certificates and
//! their relays.
//!
//! The replicated state has the settings of a domain as sealed JSON. A node opens them when a
//! client first needs them, and again after each change. The first domain has the settings of the
//! node's file, unless the state has some. Even then, anonymous login and its tokens stay with the
//! file until a request names them.

pub(crate) mod certificates;
mod shared_certificate;

use std::sync::Arc;

use arc_swap::ArcSwapOption;
use parking_lot::Mutex;
use secrecy::ExposeSecret as _;
use serde::{Deserialize, Serialize};
use xmpp_base::security::sealing::{SealingError, SealingKey};
use xmpp_base::security::tls::{Shown, Swapped};
use xmpp_base::system::{self, HashMap};
use xmpp_core::jid::Jid;
use xmpp_core::modules::{accounts, erasure, reach, self_service};
use xmpp_core::router::{self, Router};
use xmpp_core::scram::Hash;
use xmpp_core::stream::{self, Anonymous};
use xmpp_node_api::admin::{Domain, DomainStatus, ReachMode, SelfService};
use xmpp_node_api::config::{Clients, ValidationError};
use xmpp_node_api::time::Timestamp;
use zeroize::Zeroizing;

use crate::auth::directory::{Directory, MaxUsers};
use crate::auth::extdisco::Relays;
use crate::auth::jwt::Tokens;
pub(crate) use xmpp_replication::applied_state::address;

/// All domains.
#[derive(Debug)]
pub struct Domains {
    first: Arc<Served>,
    pub(crate) max_users: MaxUsers,
    sealing: Arc<ArcSwapOption<SealingKey>>,
    /// What was opened, with the sealed settings from which it came.
    opened: Mutex<HashMap<String, (router::Domain, Arc<Served>)>>,
    certificates: certificates::Opened,
    /// The node's own certificate.
    own: Arc<Swapped>,
    shared: Mutex<Option<shared_certificate::Opened>>,
}

/// One domain.
#[derive(Debug, Default)]
pub(crate) struct Served {
    pub(crate) settings: Domain,
    /// Whether the settings are those of the replicated state.
    pub(crate) is_replicated: bool,
    /// Whether `settings.anonymous` and `tokens` are those of this node's file.
    pub(crate) anonymous_from_file: bool,
    pub(crate) tokens: Option<Arc<Tokens>>,
    pub(crate) directory: Option<Arc<Directory>>,
    /// The domain's own certificate, and when that expires.
    pub(crate) certificate: Option<(Arc<Shown>, Timestamp)>,
    /// The domain's own relays.
    pub(crate) relays: Option<Relays>,
    /// [`DomainStatus::without_offer`], and how many users lacked the keys when these were looked
    /// for.
    without_offer: Mutex<(u64, Vec<String>)>,
}

impl Domains {
    pub(crate) fn new(
        domain: &str,
        clients: &Clients,
        max_users: Option<u32>,
        tokens: Option<Arc<Tokens>>,
        sealing: Arc<ArcSwapOption<SealingKey>>,
        own: Arc<Swapped>,
    ) -> Self {
        let tokens = tokens.filter(|_| clients.anonymous);
        let first = Served {
            settings: Domain {
                name: domain.to_owned(),
                passwords: true,
                anonymous: clients.anonymous && tokens.is_none(),
                ..Domain::default()
            },
            tokens,
            anonymous_from_file: true,
            ..Served::default()
        };
        Self {
            first: Arc::new(first),
            max_users: MaxUsers(max_users),
            sealing,
            opened: Mutex::default(),
            certificates: certificates::Opened::default(),
            own,
            shared: Mutex::default(),
        }
    }

    /// The maximum number of users in all domains together.
    pub(crate) fn max_users(&self, router: &Router) -> u32 {
        self.max_users.get(router)
    }

    /// The first domain as the node's file has it.
    pub(crate) fn first(&self) -> Arc<Served> {
        Arc::clone(&self.first)
    }

    /// The domains at which users can be, beginning with the first one.
    pub(crate) fn all(&self, router: &Router) -> Vec<Arc<Served>> {
        let first = &self.first.settings.name;
        let others = router.domains().keys().filter(|it| *it != first);
        let names = [first].into_iter().chain(others);
        names.filter_map(|name| self.get(router, name)).collect()
    }

    /// The domain of this name, if users can be there.
    pub(crate) fn get(&self, router: &Router, name: &str) -> Option<Arc<Served>> {
        if erasure::is_suspended(router, name) {
            return None;
        }
        let Some(sealed) = router.domains().get(name) else {
            return (name == self.first.settings.name).then(|| self.first());
        };
        let mut opened = self.opened.lock();
        if let Some((_, served)) = opened.get(name).filter(|(known, _)| known == sealed) {
            return Some(Arc::clone(served));
        }
        let served = self
            .open(name, sealed)
            .inspect_err(|fault| tracing::warn!(domain = name, %fault, "cannot serve a domain"));
        let served = Arc::new(served.ok()?);
        let former = opened.get(name).and_then(|(_, it)| it.directory.as_ref());
        if let Some((new, former)) = served.directory.as_ref().zip(former) {
            new.inherit_keys(former);
        }
        opened.retain(|name, _| router.domains().contains_key(name));
        opened.insert(name.to_owned(), (sealed.clone(), Arc::clone(&served)));
        Some(served)
    }

    /// Like [`Self::get`], for a name as a peer has written it.
    pub(crate) fn asked_for(&self, router: &Router, name: Option<&str>) -> Option<Arc<Served>> {
        self.get(router, Jid::parse(name?).ok()?.as_str())
    }

    fn open(&self, name: &str, settings: &router::Domain) -> Result<Served, ValidationError> {
        let key = self.sealing.load();
        let opened = key
            .as_ref()
            .and_then(|key| key.open(&label(name), &settings.sealed).ok());
        let sealed = opened.and_then(|it| serde_json::from_slice(it.expose_secret()).ok());
        let sealed: Sealed = sealed.ok_or_else(|| {
            ValidationError::new(
                "settings",
                "cannot be decrypted with this node's sealing key",
            )
        })?;
        match sealed {
            Sealed::Whole(settings) => Served::new(settings),
            Sealed::Partial { without_anonymous } => {
                Served::new(without_anonymous).map(|it| self.with_anonymous_of_file(it))
            }
        }
    }

    /// Gives a domain the anonymous login and the tokens of this node's file.
    pub(crate) fn with_anonymous_of_file(&self, mut served: Served) -> Served {
        served.settings.anonymous = self.first.settings.anonymous;
        served.tokens.clone_from(&self.first.tokens);
        served.anonymous_from_file = true;
        served
    }
}

/// The settings of a domain in the replicated state.
#[derive(Deserialize, Serialize)]
#[serde(untagged)]
enum Sealed {
    /// From level 6 on: each node takes anonymous login and its tokens from its file.
    Partial {
        without_anonymous: Domain,
    },
    Whole(Domain),
}

impl Served {
    /// Whether an invitation or a reset link can set a password here.
    pub(crate) fn accepts_registration(&self) -> bool {
        self.settings.passwords && self.directory.is_none()
    }

    /// Reads the keys and the certificate in the settings.
    pub(crate) fn new(settings: Domain) -> Result<Self, ValidationError> {
        let certificate = settings
            .certificate
            .as_ref()
            .map(|it| Shown::of_domain(&settings.name, it));
        let directory = settings
            .directory
            .as_ref()
            .map(|it| Directory::new(&settings.name, it));
        Ok(Self {
            is_replicated: true,
            anonymous_from_file: false,
            directory: directory.transpose()?.map(Arc::new),
            tokens: settings
                .tokens
                .as_ref()
                .map(Tokens::new)
                .transpose()?
                .map(Arc::new),
            certificate: certificate
                .transpose()?
                .map(|(shown, expires)| (Arc::new(shown), expires)),
            relays: (!settings.relays.is_empty()).then(|| Relays::of_domain(&settings.relays)),
            without_offer: Mutex::default(),
            settings,
        })
    }

    /// The settings for the replicated state.
    pub(crate) fn seal(&self, key: &SealingKey) -> Result<router::Domain, SealingError> {
        let sealed = match self.anonymous_from_file {
            true => Sealed::Partial {
                without_anonymous: self.settings.clone(),
            },
            false => Sealed::Whole(self.settings.clone()),
        };
        let text = Zeroizing::new(serde_json::to_vec(&sealed).unwrap_or_default());
        Ok(router::Domain {
            sealed: key.seal(&label(&self.settings.name), &text)?,
        })
    }

    /// Whether a client may log in without a secret. Where tokens are optional, one that is shown
    /// must still be valid.
    pub(crate) fn anonymous(&self, has_token: bool) -> Anonymous {
        match (self.settings.anonymous, &self.tokens) {
            (false, None) => Anonymous::Off,
            (optional, Some(_)) if has_token || !optional => Anonymous::WithToken,
            _ => Anonymous::Admitted,
        }
    }

    /// What clients may send to its directory.
    pub(crate) fn directory_offer(&self) -> stream::Directory {
        self.directory
            .as_ref()
            .map(|it| it.offer())
            .unwrap_or_default()
    }

    /// Whether somebody may be logged in without a password who could not log in with the `other`
    /// settings. New keys end no session.
    pub(crate) fn admits_more_than(&self, other: &Self) -> bool {
        !other.settings.anonymous
            && (self.settings.anonymous || self.tokens.is_some() && other.tokens.is_none())
    }

    /// `of_node` is the certificate that is shown for a domain without one.
    pub(crate) fn status(&self, router: &Router, of_node: &Shown) -> DomainStatus {
        let Domain {
            name,
            passwords,
            anonymous,
            relays,
            resources,
            ..
        } = &self.settings;
        let [lack_sha256, lack_sha1] = Hash::ALL.map(|hash| accounts::lacking(router, name, hash));
        let rule = reach::rule(router, name);
        let allowed = self_service::of(router, name);

        DomainStatus {
            self_service: SelfService {
                search: allowed.search,
                self_removal: allowed.self_removal,
                multi_use_invitations: allowed.multi_use_invitations,
            },
            reach: rule.map(|it| match it.contacts_only {
                true => ReachMode::Contacts,
                false => ReachMode::Domain,
            }),
            reach_also: rule.iter().flat_map(|it| &it.also).cloned().collect(),
            directory: self.directory.as_ref().map(|it| it.status(router)),
            lack_sha256,
            lack_sha1,
            without_offer: self.without_offer(router, if lack_sha256 > 0 { lack_sha1 } else { 0 }),
            name: name.clone(),
            first: name == router.domain(),
            replicated: self.is_replicated,
            anonymous_from_file: self.anonymous_from_file,
            passwords: *passwords,
            anonymous: *anonymous,
            tokens: self.tokens.as_ref().map(|it| it.origin()),
            keys_fault: self.tokens.as_ref().and_then(|it| it.last_error()),
            certificate_expires: self.certificate.as_ref().map(|(_, expires)| *expires),
            certificate_lifetime_seconds: self
                .certificate
                .as_ref()
                .and_then(|(it, _)| it.lifetime_seconds()),
            lacks_certificate: self.certificate.is_none()
                && of_node.valid_for(name).is_none()
                && xmpp_core::modules::acme::state(router)
                    .certificate(name, system::now().unix_ms())
                    .is_none(),
            relays: relays.len() as u32,
            resources: *resources,
        }
    }

    /// The search passes all users, so it is repeated only when their number has changed.
    fn without_offer(&self, router: &Router, count: u64) -> Vec<String> {
        let mut known = self.without_offer.lock();
        if known.0 != count {
            let domain = &self.settings.name;
            let all = router
                .users_at(domain)
                .map(|(local, _)| format!("{local}@{domain}"));
            let lacking = all.filter(|it| {
                accounts::account(router, it).is_some_and(|it| it.missing_hash == Some(Hash::Sha1))
            });
            *known = (count, lacking.take(count.min(10) as usize).collect());
        }
        known.1.clone()
    }
}

/// What is authenticated with the sealed settings. No bridge and no user has such a name.
fn label(domain: &str) -> String {
    format!("settings of {domain}")
}
