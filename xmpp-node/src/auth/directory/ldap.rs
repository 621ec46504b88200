//! LDAP and Active Directory (RFC 4511, RFC 4513): the servers, and the connections to them.
//!
//! Each log-in has a connection of its own, so nothing goes stale and no bind of one user can serve
//! another.
//!
//! Bounds: a log-in begins with the address that has last answered. It gives each request
//! [`TIMEOUT`], and each address [`LOGIN_TIMEOUT`]. It tries no further address after
//! [`LOGIN_TIMEOUT`], after [`MAX_REFUSALS`] servers have refused, or after it has sent the user's
//! password.

#![allow(
    clippy::disallowed_types,
    reason = "ldap3 has standard maps, and no simulation has a directory"
)]

mod binds;
mod faults;
mod names;
mod servers;
mod session;

use std::future::{pending, ready};
use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::join_all;
use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
use ldap3::{LdapConnAsync, LdapConnSettings, LdapError, StdStream};
use rustls::{ClientConfig, RootCertStore};
use tokio::sync::OnceCell;
use tokio::time::{Instant, timeout, timeout_at};
use tracing::debug;
use xmpp_core::scram::Password;
use xmpp_net::tls::ThirdPartyVerifier;
use xmpp_node_api::admin::{self, DirectoryFault, DirectoryReport, LdapTls};
use xmpp_node_api::config::ValidationError;

use self::binds::Binds;
use self::names::UserFilter;
use self::servers::Server;
pub(super) use self::session::{Entry, Found, Session, is_chosen_id};
use super::{Answer, Failure, authorities, fault};

const MAX_REFUSALS: usize = 3;
const LOGIN_TIMEOUT: Duration = Duration::from_secs(9);
const TIMEOUT: Duration = Duration::from_secs(4);
/// How long a trial may take at one server.
const TRIAL_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a listing may pause.
const LISTING_TIMEOUT: Duration = Duration::from_secs(15);

pub(super) struct Ldap {
    /// The settings, with the filters for groups in brackets.
    settings: admin::Ldap,
    users: UserFilter,
    connection: LdapConnSettings,
    servers: Vec<Server>,
}

/// What a connection is for.
#[derive(Clone, Copy)]
enum Purpose<'a> {
    Login,
    Listing,
    Trial(&'a Binds),
}

impl Ldap {
    pub(super) fn new(settings: &admin::Ldap) -> Result<Self, ValidationError> {
        let mut connection = LdapConnSettings::new()
            .set_starttls(settings.tls != LdapTls::Off)
            .set_no_tls_verify(settings.tls == LdapTls::Unverified);
        if let Some(certificates) = authorities("ldap.ca", settings.ca.as_deref())? {
            let mut roots = RootCertStore::empty();
            roots.add_parsable_certificates(certificates.clone());
            let verifier = ThirdPartyVerifier::new(Some(roots), certificates, true);
            connection = connection.set_config(Arc::new(
                ClientConfig::builder_with_provider(xmpp_net::tls::provider())
                    .with_safe_default_protocol_versions()
                    .expect("the provider has cipher suites of the default versions")
                    .dangerous()
                    .with_custom_certificate_verifier(Arc::new(verifier))
                    .with_no_client_auth(),
            ));
        }
        let groups = |field, filter: &Option<String>| {
            filter
                .as_deref()
                .map(names::filter)
                .transpose()
                .map_err(|it| ValidationError::new(field, it))
        };
        Ok(Self {
            users: UserFilter::new(&settings.filter)
                .map_err(|reason| ValidationError::new("ldap.filter", reason))?,
            settings: admin::Ldap {
                login_groups: groups("ldap.login_groups", &settings.login_groups)?,
                shared_groups: groups("ldap.shared_groups", &settings.shared_groups)?,
                ..settings.clone()
            },
            connection,
            servers: settings.urls.iter().map(|it| Server::new(it)).collect(),
        })
    }

    /// The time between two comparisons with the users; zero for never.
    pub(super) fn period(&self) -> Duration {
        Duration::from_secs(self.settings.sync_seconds.into())
    }

    pub(super) async fn check(&self, local: &str, password: &Password) -> Result<Answer, Failure> {
        // A wrong password that is sent again counts twice towards the user's lockout.
        let began = Instant::now();
        let is_sent = AtomicBool::new(false);
        let is_too_late = || began.elapsed() >= LOGIN_TIMEOUT || is_sent.load(Ordering::Relaxed);
        let check = |session| log_in(session, local, password, &is_sent);
        let answer = self.in_turn(is_too_late, |url, address| {
            within(
                Instant::now() + LOGIN_TIMEOUT,
                url,
                self.at(url, address, Purpose::Login, check),
            )
        });

        answer.await.map_err(|fault| Failure {
            // A refusal may count towards the lockout of the bind account.
            is_repeatable: !is_sent.load(Ordering::Relaxed) && !faults::is_refusal(&fault),
            fault,
        })
    }

    /// Does work that may take long. Each of its searches has a time limit.
    pub(super) async fn at_any_server<'a, T, F>(
        &'a self,
        work: impl Fn(Session<'a>) -> F,
    ) -> Result<T, DirectoryFault>
    where
        F: Future<Output = Result<T, DirectoryFault>>,
    {
        self.in_turn(
            || false,
            |url, address| self.at(url, address, Purpose::Listing, &work),
        )
        .await
    }

    /// Whether any address of any server accepts a connection, with TLS if that is on. A bind could
    /// count towards the lockout of its account.
    pub(super) async fn is_reachable(&self) -> bool {
        let servers = self.servers.iter().map(|it| self.reaches(it));
        servers.collect::<FuturesUnordered<_>>().any(ready).await
    }

    async fn reaches(&self, server: &Server) -> bool {
        let connects = |address| {
            // The library panics on some answers that break the protocol.
            let connected = AssertUnwindSafe(self.connect(&server.url, address)).catch_unwind();
            connected.map(|it| matches!(it, Ok(Ok(_))))
        };
        let addresses = server.addresses().await.unwrap_or_default();
        let attempts: FuturesUnordered<_> = addresses.into_iter().map(connects).collect();
        attempts.any(ready).await
    }

    /// Tries all servers. While one of them works, the faults of the others are warnings.
    pub(super) async fn try_out(&self) -> DirectoryReport {
        let mut report = DirectoryReport::default();
        let binds = Binds::default();
        for one in join_all(self.servers.iter().map(|it| self.try_server(it, &binds))).await {
            report.found.extend(one.found);
            report.faults.extend(one.faults);
            for warning in one.warnings {
                if !report.warnings.contains(&warning) {
                    report.warnings.push(warning);
                }
            }
        }
        if report.found.is_empty() {
            report.faults = vec![faults::combined(report.faults)];
        } else {
            report.warnings.append(&mut report.faults);
        }
        report
    }

    /// Connects to all addresses, and tries the settings at the first that answers.
    async fn try_server(&self, server: &Server, binds: &Binds) -> DirectoryReport {
        let deadline = Instant::now() + TRIAL_TIMEOUT;
        let url = server.url.as_str();
        let mut report = DirectoryReport::default();
        let addresses = server.addresses().await.unwrap_or_else(|fault| {
            report.faults.push(fault);
            Vec::new()
        });
        let tried = OnceCell::new();
        let each = addresses.iter().map(|address| {
            within(
                deadline,
                url,
                self.at(url, *address, Purpose::Trial(binds), |session| {
                    try_once(session, &tried)
                }),
            )
        });
        let outcomes = Vec::from_iter(addresses.iter().copied().zip(join_all(each).await));
        let works = |is_ipv4| {
            outcomes
                .iter()
                .any(|(at, it)| it.is_ok() && at.is_ipv4() == is_ipv4)
        };
        for (address, outcome) in &outcomes {
            // Many networks route only one version of IP.
            let is_expected = !works(address.is_ipv4()) && works(!address.is_ipv4());
            let fault = server.record(*address, &addresses, outcome.clone()).err();
            report.faults.extend(fault.filter(|_| !is_expected));
        }
        match tried.into_inner() {
            Some((found, warnings)) => {
                report.found = vec![found];
                report.warnings = warnings;
            }
            None => server.give_up(),
        }
        report
    }

    /// The first success, or the faults of all addresses that were tried.
    async fn in_turn<'a, T, F>(
        &'a self,
        is_too_late: impl Fn() -> bool,
        call: impl Fn(&'a str, SocketAddr) -> F,
    ) -> Result<T, DirectoryFault>
    where
        F: Future<Output = Result<T, DirectoryFault>>,
    {
        let mut failures = Vec::new();
        let is_over = |failures: &[DirectoryFault]| {
            is_too_late()
                || failures.iter().filter(|it| faults::is_refusal(it)).count() >= MAX_REFUSALS
        };
        for server in Server::in_order(&self.servers) {
            let addresses = server.addresses().await.unwrap_or_else(|fault| {
                failures.push(fault);
                Vec::new()
            });
            for address in &addresses {
                let outcome = call(&server.url, *address).await;
                match server.record(*address, &addresses, outcome) {
                    Ok(done) => return Ok(done),
                    Err(fault) => failures.push(fault),
                }
                if is_over(&failures) {
                    break;
                }
            }
            server.give_up();
            if is_over(&failures) {
                break;
            }
        }
        Err(faults::combined(failures))
    }

    /// The certificate is checked against the host of the URL.
    async fn connect(
        &self,
        url: &str,
        address: SocketAddr,
    ) -> Result<(LdapConnAsync, ldap3::Ldap), LdapError> {
        let stream = crate::gate::PASS_FOR_LOGINS.connect(address).await?;
        let stream = StdStream::Tcp(stream.into_std()?);
        LdapConnAsync::with_settings(self.connection.clone().set_std_stream(stream), url).await
    }

    /// Binds as the account that searches, if there is one.
    async fn bind(&self, url: &str, mut handle: ldap3::Ldap) -> Result<(), DirectoryFault> {
        let (Some(dn), Some(password)) = (&self.settings.bind_dn, &self.settings.bind_password)
        else {
            return Ok(());
        };
        let bound = handle
            .with_timeout(TIMEOUT)
            .simple_bind(dn, password.expose())
            .await;
        bound
            .and_then(ldap3::LdapResult::success)
            .map(drop)
            .map_err(|error| faults::of(url, "ldap.bind_dn", &error))
    }

    /// Connects, binds as the account that searches, and does the work. The connection ends with
    /// this future.
    async fn at<'a, T, F>(
        &'a self,
        url: &'a str,
        address: SocketAddr,
        purpose: Purpose<'_>,
        work: impl FnOnce(Session<'a>) -> F,
    ) -> Result<T, DirectoryFault>
    where
        F: Future<Output = Result<T, DirectoryFault>>,
    {
        let all = async {
            let (connection, handle) = timeout(TIMEOUT, self.connect(url, address))
                .await
                .unwrap_or_else(|elapsed| Err(elapsed.into()))
                .map_err(|error| faults::of(url, "ldap.urls", &error))?;
            let drive = async {
                // The calls that wait get errors of their own.
                let _ = connection.drive().await;
                pending().await
            };
            let work = async {
                let bind = self.bind(url, handle.clone());
                match purpose {
                    Purpose::Trial(binds) => binds.run(url, bind).await?,
                    Purpose::Login | Purpose::Listing => bind.await?,
                }
                work(Session {
                    ldap: self,
                    url,
                    handle,
                    timeout: match purpose {
                        Purpose::Login => TIMEOUT,
                        Purpose::Listing | Purpose::Trial(_) => LISTING_TIMEOUT,
                    },
                    domain: OnceCell::new(),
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
    is_sent: &AtomicBool,
) -> Result<Answer, DirectoryFault> {
    match session.find(local).await? {
        Found::One(dn, person) => {
            is_sent.store(true, Ordering::Relaxed);
            if session.accepts(&dn, password).await? {
                return Ok(Answer::Yes(person));
            }
        }
        Found::Nobody => {}
        Found::Unclear(reason) => {
            debug!(
                user = local,
                reason, "the directory cannot identify this user"
            )
        }
    }
    Ok(Answer::No(String::new()))
}

/// Tries the settings, unless that has succeeded at another address.
async fn try_once(
    session: Session<'_>,
    tried: &OnceCell<(String, Vec<DirectoryFault>)>,
) -> Result<(), DirectoryFault> {
    // A server that has only accepted the connection must not keep the others waiting.
    session.active_directory().await?;
    tried.get_or_try_init(|| session.try_out()).await.map(drop)
}

async fn within<T>(
    deadline: Instant,
    url: &str,
    call: impl Future<Output = Result<T, DirectoryFault>>,
) -> Result<T, DirectoryFault> {
    timeout_at(deadline, call)
        .await
        .unwrap_or_else(|_| Err(faults::silent(url)))
}
