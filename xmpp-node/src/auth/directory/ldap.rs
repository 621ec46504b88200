//! LDAP and Active Directory (RFC 4511, RFC 4513): the servers, and the connections to them.
//!
//! Each log-in has a connection of its own, so nothing goes stale and no bind of one user can serve another.
//!
//! Bounds: a log-in tries [`TRIED`] servers, beginning with the one that has last answered, and gives each [`TIMEOUT`].

mod faults;
mod names;
mod session;

use std::future::pending;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::join_all;
use ldap3::{LdapConnAsync, LdapConnSettings};
use rustls::{ClientConfig, RootCertStore};
use tokio::time::timeout;
use tracing::debug;
use xmpp_core::scram::Password;
use xmpp_node_api::admin::{self, DirectoryFault, DirectoryReport, LdapTls};
use xmpp_node_api::config::Fault;

use self::names::UserFilter;
pub(super) use self::session::{Found, Session};
use super::{Answer, authorities, fault};

const TRIED: usize = 3;
const TIMEOUT: Duration = Duration::from_secs(4);
/// How long a trial may take at one server.
const TRIAL: Duration = Duration::from_secs(10);

pub(super) struct Ldap {
    /// With the filters for groups in brackets.
    settings: admin::Ldap,
    users: UserFilter,
    connection: LdapConnSettings,
    /// The index of the URL that is tried first.
    preferred: AtomicUsize,
}

impl Ldap {
    pub(super) fn new(settings: &admin::Ldap) -> Result<Self, Fault> {
        let mut connection = LdapConnSettings::new()
            .set_starttls(settings.tls != LdapTls::Off)
            .set_no_tls_verify(settings.tls == LdapTls::Unverified);
        if let Some(certificates) = authorities("ldap.ca", settings.ca.as_deref())? {
            let mut roots = RootCertStore::empty();
            roots.add_parsable_certificates(certificates);
            connection = connection.set_config(Arc::new(
                ClientConfig::builder()
                    .with_root_certificates(roots)
                    .with_no_client_auth(),
            ));
        }
        let groups = |field, filter: &Option<String>| {
            filter
                .as_deref()
                .map(names::filter)
                .transpose()
                .map_err(|it| Fault::new(field, it))
        };
        Ok(Self {
            users: UserFilter::new(&settings.filter)
                .map_err(|reason| Fault::new("ldap.filter", reason))?,
            settings: admin::Ldap {
                login_groups: groups("ldap.login_groups", &settings.login_groups)?,
                shared_groups: groups("ldap.shared_groups", &settings.shared_groups)?,
                ..settings.clone()
            },
            connection,
            preferred: AtomicUsize::new(0),
        })
    }

    /// The time between two comparisons with the users; zero for never.
    pub(super) fn period(&self) -> Duration {
        Duration::from_secs(self.settings.sync_seconds.into())
    }

    pub(super) async fn check(
        &self,
        local: &str,
        password: &Password,
    ) -> Result<Answer, DirectoryFault> {
        let check = |session| log_in(session, local, password);
        self.in_turn(|url| within(TIMEOUT, url, self.at(url, check)))
            .await
    }

    /// Does work that may take long. Each of its searches has a time limit.
    pub(super) async fn at_any_server<'a, T, F>(
        &'a self,
        work: impl Fn(Session<'a>) -> F,
    ) -> Result<T, DirectoryFault>
    where
        F: Future<Output = Result<T, DirectoryFault>>,
    {
        self.in_turn(|url| self.at(url, &work)).await
    }

    /// Tries all servers. While one of them works, the faults of the others are warnings.
    pub(super) async fn try_out(&self) -> DirectoryReport {
        let each = self
            .settings
            .urls
            .iter()
            .map(|url| within(TRIAL, url, self.at(url, Session::try_out)));
        let mut report = DirectoryReport::default();
        for outcome in join_all(each).await {
            match outcome {
                Ok((found, warnings)) => {
                    report.found.push(found);
                    report.warnings.extend(warnings);
                }
                Err(fault) => report.faults.push(fault),
            }
        }
        if !report.found.is_empty() {
            report.warnings.append(&mut report.faults);
        }
        report
    }

    /// The first success, or the first fault.
    async fn in_turn<'a, T, F>(&'a self, call: impl Fn(&'a str) -> F) -> Result<T, DirectoryFault>
    where
        F: Future<Output = Result<T, DirectoryFault>>,
    {
        let (urls, first, mut failure) = (
            &self.settings.urls,
            self.preferred.load(Ordering::Relaxed),
            None,
        );
        for at in (0..urls.len().min(TRIED)).map(|step| (first + step) % urls.len()) {
            match call(&urls[at]).await {
                Ok(done) => return Ok(done),
                Err(fault) => failure = failure.or(Some(fault)),
            }
            let _ = self.preferred.compare_exchange(
                at,
                (at + 1) % urls.len(),
                Ordering::Relaxed,
                Ordering::Relaxed,
            );
        }
        Err(failure.unwrap_or_default())
    }

    /// Connects, binds as the account that searches, and does the work. The connection ends with this future.
    async fn at<'a, T, F>(
        &'a self,
        url: &'a str,
        work: impl FnOnce(Session<'a>) -> F,
    ) -> Result<T, DirectoryFault>
    where
        F: Future<Output = Result<T, DirectoryFault>>,
    {
        let all = async {
            let connecting = LdapConnAsync::with_settings(
                self.connection.clone().set_conn_timeout(TIMEOUT),
                url,
            );
            let (connection, mut handle) = connecting
                .await
                .map_err(|error| faults::of(url, "ldap.urls", &error))?;
            let drive = async {
                // The calls that wait get errors of their own.
                let _ = connection.drive().await;
                pending().await
            };
            let work = async {
                if let (Some(dn), Some(password)) =
                    (&self.settings.bind_dn, &self.settings.bind_password)
                {
                    let bound = handle
                        .with_timeout(TIMEOUT)
                        .simple_bind(dn, password.expose())
                        .await;
                    bound
                        .and_then(ldap3::LdapResult::success)
                        .map_err(|error| faults::of(url, "ldap.bind_dn", &error))?;
                }
                work(Session {
                    ldap: self,
                    url,
                    handle,
                })
                .await
            };
            tokio::select! {
                done = work => done,
                never = drive => never,
            }
        };
        // The library panics on some answers that break the protocol.
        let done = AssertUnwindSafe(Box::pin(all)).catch_unwind().await;
        done.unwrap_or_else(|_| {
            Err(fault(
                "ldap.urls",
                format!("{url} did not return an LDAP response"),
                "check the host and port",
            ))
        })
    }
}

async fn log_in(
    mut session: Session<'_>,
    local: &str,
    password: &Password,
) -> Result<Answer, DirectoryFault> {
    match session.find(local).await? {
        Found::One(dn, person) if session.accepts(&dn, password).await? => {
            return Ok(Answer::Yes(person));
        }
        Found::One(..) | Found::Nobody => {}
        Found::Unclear(reason) => {
            debug!(
                user = local,
                reason, "the directory cannot identify this user"
            )
        }
    }
    Ok(Answer::No(String::new()))
}

async fn within<T>(
    limit: Duration,
    url: &str,
    call: impl Future<Output = Result<T, DirectoryFault>>,
) -> Result<T, DirectoryFault> {
    timeout(limit, call)
        .await
        .unwrap_or_else(|_| Err(faults::silent(url)))
}
