//! Log-in by the directory of a company: LDAP, OpenID Connect, or a hook.
//!
//! A node asks the directory, and proposes only the result: see [`xmpp_core::modules::accounts`].
//! No password is stored, cached or logged.
//!
//! Bounds: a node has [`MAX_CALLS`] log-ins under way at the directory of a domain. Further ones
//! wait for [`QUEUE_TIMEOUT`], and are then given up. Each kind of directory limits the time of a
//! call, and [`Outage`] limits the logins that wait for a failing one.

mod comparison;
mod conflicts;
mod escaping;
mod groups;
mod hook;
mod identity;
mod ldap;
mod linking;
mod oidc;
mod provisioning;
mod sync;
mod users;
mod vacancies;

use std::time::Duration;

use futures::TryFutureExt as _;
use parking_lot::Mutex;
use rustls::pki_types::CertificateDer;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tracing::{info, warn};
use xmpp_base::runtime::workers::Requester;
use xmpp_core::modules::accounts::local_accounts::Mark;
use xmpp_core::modules::shared_roster::Source;
use xmpp_core::router::Router;
use xmpp_core::scram::Password;
use xmpp_core::stream::{self, Login};
use xmpp_node_api::admin::{self, DirectoryFault, DirectoryReport, DirectoryStatus};
use xmpp_node_api::config::ValidationError;
use xmpp_node_api::status::ClientRefusalCause;

use self::conflicts::Conflicts;
use self::groups::SharedGroup;
pub(crate) use self::oidc::{Endpoints, admitted_outsiders};
use self::users::Departure;
pub(crate) use self::users::{MaxUsers, Users};
use super::outage::{Outage, Unanswered};

const MAX_CALLS: usize = 32;
const QUEUE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a conflict is reported if only logins reveal it.
const CONFLICT_LIFETIME: Duration = Duration::from_hours(7 * 24);

/// The directory of one domain.
pub(crate) struct Directory {
    pub(crate) domain: String,
    kind: Kind,
    /// Whether the directory can report groups. A hook decides that at each login.
    pub(crate) shares_groups: bool,
    /// What the subjects of its persons begin with.
    subject_prefix: String,
    calls: Semaphore,
    outage: Outage,
    /// Why the last log-in or trial has failed.
    fault: Mutex<Option<DirectoryFault>>,
    /// The outcome of the last comparison with the users.
    status: Mutex<DirectoryStatus>,
    conflicts: Conflicts,
}

#[expect(
    clippy::large_enum_variant,
    reason = "a domain has one, and it is not moved"
)]
enum Kind {
    Ldap(ldap::Ldap),
    Oidc(oidc::Oidc),
    Hook(hook::Hook),
}

impl Kind {
    /// The time between two comparisons with the users, if there are any.
    fn sync_period(&self) -> Option<Duration> {
        match self {
            Self::Ldap(it) => Some(it.period()).filter(|it| !it.is_zero()),
            Self::Oidc(_) | Self::Hook(_) => None,
        }
    }
}

/// A user as the directory knows it.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Person {
    /// The person's localpart, normalised.
    local: String,
    /// What the person's account stores; see [`identity`].
    subject: String,
    /// Further subjects of the same person, of other kinds.
    aliases: Vec<String>,
    /// When the person's entry was last modified, in seconds since 1970.
    modified: Option<u64>,
    /// When the person's password was last changed, in seconds since 1970.
    password_changed: Option<u64>,
    /// `None` if the directory says nothing of shared groups.
    groups: Option<Vec<SharedGroup>>,
    /// The person's name as the directory has it; empty if it has none.
    display_name: String,
}

/// What the directory says of a log-in.
#[derive(Debug, PartialEq, Eq)]
enum Answer {
    Yes(Person),
    /// With the reason that the client is told, if any.
    No(String),
    /// The user has left.
    Gone,
}

/// Why the directory has given no [`Answer`].
struct Failure {
    fault: DirectoryFault,
    /// The fault may pass in a moment, and the directory has certainly not judged a password.
    is_repeatable: bool,
}

impl From<DirectoryFault> for Failure {
    fn from(fault: DirectoryFault) -> Self {
        Self {
            fault,
            is_repeatable: false,
        }
    }
}

impl std::fmt::Debug for Directory {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "directory of {}", self.domain)
    }
}

impl Directory {
    /// Reads the filters and certificates in the settings.
    pub(crate) fn new(domain: &str, settings: &admin::Directory) -> Result<Self, ValidationError> {
        xmpp_base::security::tls::install_provider();
        let kind = match settings {
            admin::Directory::Ldap(it) => ldap::Ldap::new(it).map(Kind::Ldap),
            admin::Directory::Oidc(it) => oidc::Oidc::new(it).map(Kind::Oidc),
            admin::Directory::Hook(it) => hook::Hook::new(it).map(Kind::Hook),
        };
        let kind =
            kind.map_err(|it| ValidationError::new(format!("directory.{}", it.key), it.reason))?;
        let lifetime = kind
            .sync_period()
            .map_or(CONFLICT_LIFETIME, |it| 2 * it + Duration::from_mins(1));
        Ok(Self {
            domain: domain.to_owned(),
            kind,
            shares_groups: match settings {
                admin::Directory::Ldap(it) => it.shared_groups.is_some(),
                admin::Directory::Oidc(it) => !it.shared_groups.is_empty(),
                admin::Directory::Hook(_) => true,
            },
            subject_prefix: identity::subject_prefix(settings).to_owned(),
            conflicts: Conflicts::new(lifetime),
            calls: Semaphore::new(MAX_CALLS),
            outage: Outage::default(),
            fault: Mutex::default(),
            status: Mutex::new(DirectoryStatus {
                place: settings.described(),
                ..DirectoryStatus::default()
            }),
        })
    }

    /// The source of the memberships that it gives.
    pub(crate) const fn source(&self) -> Source {
        match self.kind {
            Kind::Ldap(_) => Source::Ldap,
            Kind::Oidc(_) => Source::Oidc,
            Kind::Hook(_) => Source::Hook,
        }
    }

    /// Whether users who leave are disabled without an attempt to log in.
    pub(crate) fn notices_departures(&self) -> bool {
        self.kind.sync_period().is_some()
    }

    /// `None` unless it is an issuer of OpenID Connect that this node has reached.
    pub(crate) fn endpoints(&self) -> Option<Endpoints> {
        match &self.kind {
            Kind::Oidc(it) => it.endpoints(),
            Kind::Ldap(_) | Kind::Hook(_) => None,
        }
    }

    /// What clients may send.
    pub(crate) fn offer(&self) -> stream::Directory {
        match &self.kind {
            Kind::Oidc(it) => stream::Directory::Tokens {
                discovery: it.discovery(),
            },
            Kind::Ldap(_) | Kind::Hook(_) => stream::Directory::Passwords,
        }
    }

    pub(crate) fn status(&self, router: &Router) -> DirectoryStatus {
        let mut status = self.status.lock().clone();
        status.conflicts = self.conflicts.current(router, &self.domain);
        if let Kind::Oidc(it) = &self.kind {
            status.apps_without_groups = it.apps_without_groups(router, &self.domain);
        }
        status.fault = self.fault.lock().clone().or(status.fault);
        status
    }

    /// Asks the directory, and adds or enables the user that it accepts. `local` is empty if a
    /// token is to name the user. `report` gets the cause of a refused token, and `on_failure` is
    /// called as soon as an attempt has got no answer.
    pub(crate) async fn log_in(
        &self,
        users: Users<'_>,
        requester: &Requester,
        (local, secret): (&str, &Password),
        report: impl Fn(ClientRefusalCause, &str),
        on_failure: impl Fn(),
    ) -> Login {
        let is_failing = || match &self.kind {
            Kind::Oidc(it) => it.is_failing_for(secret.expose()),
            Kind::Ldap(_) | Kind::Hook(_) => self.fault.lock().is_some(),
        };
        let attempt = || {
            self.attempt(users, requester, (local, secret), &report)
                .inspect_err(|_| on_failure())
        };

        let login = self.outage.outlast(is_failing, attempt).await;
        login.unwrap_or(Login::Unavailable)
    }

    async fn attempt(
        &self,
        users: Users<'_>,
        requester: &Requester,
        (local, secret): (&str, &Password),
        report: impl FnOnce(ClientRefusalCause, &str),
    ) -> Result<Login, Unanswered> {
        let answer = match &self.kind {
            // All log-ins share the requests for keys.
            Kind::Oidc(it) => {
                let token = (local, Password::new(secret.expose().to_owned()));
                let login = self.log_in_with_token(it, users, requester, token, report);
                return match login.await {
                    Login::Unavailable => Err(Unanswered::Repeatable),
                    login => Ok(login),
                };
            }
            Kind::Ldap(it) => self.call(it.check(local, secret)).await?,
            Kind::Hook(it) => self.call(it.check(&self.domain, local, secret)).await?,
        };

        Ok(match answer {
            Answer::Yes(person) => self.admit(&users, person).await,
            Answer::No(reason) => Login::Refused(reason),
            Answer::Gone => {
                // If that fails, the next attempt repeats it.
                let _ = users.disable(local, Departure::Left).await;
                let _ = users.mark(local, Mark::Local).await;
                Login::Refused(String::new())
            }
        })
    }

    /// Checks a password as one of the [`MAX_CALLS`].
    async fn call(
        &self,
        check: impl Future<Output = Result<Answer, Failure>>,
    ) -> Result<Answer, Unanswered> {
        let permit = timeout(QUEUE_TIMEOUT, self.calls.acquire()).await;
        let _permit = permit.map_err(|_| Unanswered::Final)?;

        let answer = check.await;
        self.note(answer.as_ref().err().map(|it| &it.fault));
        answer.map_err(|it| match it.is_repeatable {
            true => Unanswered::Repeatable,
            false => Unanswered::Final,
        })
    }

    /// Tries the settings.
    pub(crate) async fn try_out(&self) -> DirectoryReport {
        match &self.kind {
            Kind::Ldap(it) => it.try_out().await,
            Kind::Oidc(it) => it.try_out().await,
            Kind::Hook(it) => match it.try_out(&self.domain).await {
                Ok(found) => DirectoryReport {
                    found: vec![found],
                    ..DirectoryReport::default()
                },
                Err(fault) => DirectoryReport {
                    faults: vec![fault],
                    ..DirectoryReport::default()
                },
            },
        }
    }

    /// Tries settings that are in force: the outcome counts for the status.
    pub(crate) async fn try_out_in_use(&self) -> DirectoryReport {
        let report = self.try_out().await;
        match &self.kind {
            Kind::Oidc(it) => self.note(it.last_error().as_ref()),
            Kind::Ldap(_) | Kind::Hook(_) => self.note(report.faults.first()),
        }
        report
    }

    /// Logs only changes, since anybody can cause calls.
    fn note(&self, fault: Option<&DirectoryFault>) {
        let former = std::mem::replace(&mut *self.fault.lock(), fault.cloned());
        match (former, fault) {
            (None, Some(fault)) => {
                warn!(domain = self.domain, %fault, fix = fault.fix, "the directory fails")
            }
            (Some(_), None) => info!(domain = self.domain, "the directory answers again"),
            (None, None) | (Some(_), Some(_)) => {}
        }
    }
}

/// `what` may quote a server, so it is cut and cleaned.
fn fault(field: &str, what: impl AsRef<str>, fix: &str) -> DirectoryFault {
    DirectoryFault {
        field: field.to_owned(),
        what: clean(what.as_ref(), 500),
        fix: fix.to_owned(),
    }
}

fn clean(text: &str, characters: usize) -> String {
    crate::auth::jwt::clean(text)
        .chars()
        .take(characters)
        .collect()
}

/// The CAs in the setting `field`, if it is given.
fn authorities(
    field: &str,
    pem: Option<&str>,
) -> Result<Option<Vec<CertificateDer<'static>>>, ValidationError> {
    let read = pem.map(xmpp_files::pem::stored_certificates);
    read.transpose()
        .map_err(|fault| ValidationError::new(field, fault.to_string()))
}
