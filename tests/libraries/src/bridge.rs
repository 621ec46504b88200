//! The released items of `callbridge`. Add new ones after a release, but change none.

use super::*;

fn uses() {
    let _ = callbridge::SendId(any::<u64>());
    same::<callbridge::bridge::Bridge>(any::<callbridge::Bridge>());
    same::<xmpp_core::stanza::Kind>(any::<callbridge::bridge::Incoming>().kind);
    same::<callbridge::session::Receipt>(any::<callbridge::bridge::Incoming>().receipt);
    same::<callbridge::bridge::Incoming>(any::<callbridge::Incoming>());
    same::<callbridge::bridge::Receiver>(any::<callbridge::Receiver>());
    { fn f(a0: &bytes::Bytes) -> std::result::Result<(), callbridge::error::TrySendError> { callbridge::bridge::check_stanza(a0) } }
    let _ = callbridge::config::Config { name: any::<String>(), domain: any::<String>(), secret: any::<callbridge::config::Secret>(), servers: any::<callbridge::config::Servers>(), dns: any::<Option<std::net::SocketAddr>>(), security: any::<callbridge::config::Security>(), certificate: any::<Option<callbridge::config::OwnCertificate>>(), management: any::<bool>(), confirmation: any::<callbridge::config::Confirmation>(), window: any::<callbridge::config::Window>(), inbox: any::<usize>(), limits: any::<xmpp_core::framer::Limits>(), timing: any::<callbridge::config::Timing>() };
    same::<callbridge::config::Config>(any::<callbridge::Config>());
    let _ = callbridge::config::ConfigError::Name(any::<String>());
    let _ = callbridge::config::ConfigError::Domain(any::<String>(), any::<&'static str>());
    let _ = callbridge::config::ConfigError::Address(any::<xmpp_core::jid::JidError>());
    let _ = callbridge::config::ConfigError::NoServers;
    let _ = callbridge::config::ConfigError::HostPort(any::<String>());
    let _ = callbridge::config::ConfigError::Zero(any::<&'static str>());
    let _ = callbridge::config::ConfigError::SilenceTooShort;
    let _ = callbridge::config::ConfigError::CertificateName(any::<String>());
    let _ = callbridge::config::ConfigError::NotLoopback(any::<std::net::SocketAddr>());
    match any::<callbridge::config::ConfigError>() { callbridge::config::ConfigError::Name { .. } => {} callbridge::config::ConfigError::Domain { .. } => {} callbridge::config::ConfigError::Address { .. } => {} callbridge::config::ConfigError::NoServers { .. } => {} callbridge::config::ConfigError::HostPort { .. } => {} callbridge::config::ConfigError::Zero { .. } => {} callbridge::config::ConfigError::SilenceTooShort { .. } => {} callbridge::config::ConfigError::CertificateName { .. } => {} callbridge::config::ConfigError::NotLoopback { .. } => {} }
    let _ = callbridge::config::Confirmation::OnHandover;
    let _ = callbridge::config::Confirmation::Explicit;
    match any::<callbridge::config::Confirmation>() { callbridge::config::Confirmation::OnHandover { .. } => {} callbridge::config::Confirmation::Explicit { .. } => {} }
    const _: () = assert!(callbridge::config::Confirmation::OnHandover as isize == 0 && callbridge::config::Confirmation::Explicit as isize == 1);
    same::<callbridge::config::Confirmation>(any::<callbridge::Confirmation>());
    let _ = callbridge::config::HostPort { host: any::<String>(), port: any::<u16>() };
    same::<callbridge::config::HostPort>(any::<callbridge::HostPort>());
    let _ = callbridge::config::OwnCertificate { chain: any::<std::path::PathBuf>(), key: any::<std::path::PathBuf>() };
    let _ = callbridge::config::Secret::Text(any::<secrecy::SecretString>());
    let _ = callbridge::config::Secret::File(any::<std::path::PathBuf>());
    match any::<callbridge::config::Secret>() { callbridge::config::Secret::Text { .. } => {} callbridge::config::Secret::File { .. } => {} }
    same::<callbridge::config::Secret>(any::<callbridge::Secret>());
    let _ = callbridge::config::Security::Tls { ca: any::<std::path::PathBuf>() };
    let _ = callbridge::config::Security::BoundTls { ca: any::<std::path::PathBuf>() };
    let _ = callbridge::config::Security::LoopbackOnly;
    match any::<callbridge::config::Security>() { callbridge::config::Security::Tls { .. } => {} callbridge::config::Security::BoundTls { .. } => {} callbridge::config::Security::LoopbackOnly { .. } => {} }
    same::<callbridge::config::Security>(any::<callbridge::Security>());
    let _ = callbridge::config::Servers::Srv { owner: any::<Option<String>>() };
    let _ = callbridge::config::Servers::List(any::<Vec<callbridge::config::HostPort>>());
    match any::<callbridge::config::Servers>() { callbridge::config::Servers::Srv { .. } => {} callbridge::config::Servers::List { .. } => {} }
    same::<callbridge::config::Servers>(any::<callbridge::Servers>());
    let _ = callbridge::config::Timing { ask_when_idle: any::<std::time::Duration>(), silence: any::<std::time::Duration>(), ask_after: any::<std::time::Duration>(), ask_every: any::<u32>(), acknowledge_after: any::<std::time::Duration>(), acknowledge_every: any::<u32>(), next_address: any::<std::time::Duration>(), connect: any::<std::time::Duration>(), authenticate: any::<std::time::Duration>(), bind: any::<std::time::Duration>(), resolve_patience: any::<std::time::Duration>(), retry_first: any::<std::time::Duration>(), retry_longest: any::<std::time::Duration>(), stop: any::<std::time::Duration>() };
    same::<callbridge::config::Timing>(any::<callbridge::Timing>());
    let _ = callbridge::config::Window { stanzas: any::<usize>(), bytes: any::<usize>() };
    same::<callbridge::config::Window>(any::<callbridge::Window>());
    let _ = callbridge::discovery::DiscoveryError::NoRecords { owner: any::<String>() };
    let _ = callbridge::discovery::DiscoveryError::NoService { owner: any::<String>() };
    let _ = callbridge::discovery::DiscoveryError::NoAddress { host: any::<String>() };
    let _ = callbridge::discovery::DiscoveryError::Unanswered { name: any::<String>(), source: any::<hickory_resolver::net::NetError>() };
    let _ = callbridge::discovery::DiscoveryError::InvalidName(any::<String>());
    let _ = callbridge::discovery::DiscoveryError::Resolver { source: any::<hickory_resolver::net::NetError>() };
    match any::<callbridge::discovery::DiscoveryError>() { callbridge::discovery::DiscoveryError::NoRecords { .. } => {} callbridge::discovery::DiscoveryError::NoService { .. } => {} callbridge::discovery::DiscoveryError::NoAddress { .. } => {} callbridge::discovery::DiscoveryError::Unanswered { .. } => {} callbridge::discovery::DiscoveryError::InvalidName { .. } => {} callbridge::discovery::DiscoveryError::Resolver { .. } => {} }
    let _ = callbridge::error::Failure::Discovery(any::<callbridge::discovery::DiscoveryError>());
    let _ = callbridge::error::Failure::Connect(any::<std::sync::Arc<std::io::Error>>());
    let _ = callbridge::error::Failure::NotLoopback;
    let _ = callbridge::error::Failure::TrustedCa(any::<std::sync::Arc<std::io::Error>>());
    let _ = callbridge::error::Failure::OwnCertificate(any::<std::sync::Arc<std::io::Error>>());
    let _ = callbridge::error::Failure::SecretFile(any::<std::sync::Arc<std::io::Error>>());
    let _ = callbridge::error::Failure::Tls(any::<std::sync::Arc<std::io::Error>>());
    let _ = callbridge::error::Failure::Authentication;
    let _ = callbridge::error::Failure::TimedOut(any::<&'static str>());
    let _ = callbridge::error::Failure::Stream(any::<xmpp_core::error::StreamCondition>());
    let _ = callbridge::error::Failure::Closed;
    let _ = callbridge::error::Failure::Broken(any::<std::sync::Arc<std::io::Error>>());
    let _ = callbridge::error::Failure::Silent;
    let _ = callbridge::error::Failure::Frame(any::<xmpp_core::framer::FrameError>());
    let _ = callbridge::error::Failure::Unexpected(any::<&'static str>());
    let _ = callbridge::error::Failure::Acknowledgement(any::<callbridge::session::AckError>());
    match any::<callbridge::error::Failure>() { callbridge::error::Failure::Discovery { .. } => {} callbridge::error::Failure::Connect { .. } => {} callbridge::error::Failure::NotLoopback { .. } => {} callbridge::error::Failure::TrustedCa { .. } => {} callbridge::error::Failure::OwnCertificate { .. } => {} callbridge::error::Failure::SecretFile { .. } => {} callbridge::error::Failure::Tls { .. } => {} callbridge::error::Failure::Authentication { .. } => {} callbridge::error::Failure::TimedOut { .. } => {} callbridge::error::Failure::Stream { .. } => {} callbridge::error::Failure::Closed { .. } => {} callbridge::error::Failure::Broken { .. } => {} callbridge::error::Failure::Silent { .. } => {} callbridge::error::Failure::Frame { .. } => {} callbridge::error::Failure::Unexpected { .. } => {} callbridge::error::Failure::Acknowledgement { .. } => {} }
    same::<callbridge::error::Failure>(any::<callbridge::Failure>());
    let _ = callbridge::error::Stopped;
    same::<callbridge::error::Stopped>(any::<callbridge::Stopped>());
    let _ = callbridge::error::TrySendError::Full(any::<bytes::Bytes>());
    let _ = callbridge::error::TrySendError::Stopped;
    let _ = callbridge::error::TrySendError::NotAStanza(any::<bytes::Bytes>());
    match any::<callbridge::error::TrySendError>() { callbridge::error::TrySendError::Full { .. } => {} callbridge::error::TrySendError::Stopped { .. } => {} callbridge::error::TrySendError::NotAStanza { .. } => {} }
    same::<callbridge::error::TrySendError>(any::<callbridge::TrySendError>());
    { fn f(a0: &callbridge::bridge::Incoming) -> Option<bytes::Bytes> { callbridge::responder::answer(a0) } }
    let _ = callbridge::session::AckError { h: any::<u32>(), sent: any::<u32>(), before: any::<u32>() };
    let _ = callbridge::session::Opening::Enable;
    let _ = callbridge::session::Opening::Resume { previd: any::<&'static str>(), h: any::<u32>() };
    match any::<callbridge::session::Opening>() { callbridge::session::Opening::Enable { .. } => {} callbridge::session::Opening::Resume { .. } => {} }
    same::<callbridge::session::Receipt>(any::<callbridge::Receipt>());
    let _ = callbridge::sidecar::SidecarConfig { listen: any::<std::net::SocketAddr>(), secret: any::<callbridge::config::Secret>(), ping_every: any::<usize>(), ping_after: any::<std::time::Duration>(), patience: any::<std::time::Duration>(), absence: any::<std::time::Duration>(), window: any::<callbridge::config::Window>() };
    let _ = callbridge::sidecar::SidecarError::Config(any::<callbridge::config::ConfigError>());
    let _ = callbridge::sidecar::SidecarError::Listen { address: any::<std::net::SocketAddr>(), source: any::<std::io::Error>() };
    match any::<callbridge::sidecar::SidecarError>() { callbridge::sidecar::SidecarError::Config { .. } => {} callbridge::sidecar::SidecarError::Listen { .. } => {} }
    let _ = callbridge::status::Counters { submitted: any::<u64>(), accepted: any::<u64>(), written: any::<u64>(), received: any::<u64>(), repeats: any::<u64>(), streams: any::<u64>(), resumed: any::<u64>(), failures: any::<u64>(), given_up: any::<u64>() };
    same::<callbridge::status::Counters>(any::<callbridge::Counters>());
    let _ = callbridge::status::Event::Registered { server: any::<callbridge::status::Server>(), resumed: any::<bool>() };
    let _ = callbridge::status::Event::Lost { server: any::<callbridge::status::Server>(), failure: any::<callbridge::error::Failure>() };
    let _ = callbridge::status::Event::Left { server: any::<callbridge::status::Server>() };
    let _ = callbridge::status::Event::Failed { server: any::<Option<callbridge::status::Server>>(), failure: any::<callbridge::error::Failure>() };
    let _ = callbridge::status::Event::ResumptionFailed { sent_again: any::<usize>(), count_known: any::<bool>() };
    let _ = callbridge::status::Event::GivenUp { stanza: any::<bytes::Bytes>(), failure: any::<callbridge::error::Failure>() };
    match any::<callbridge::status::Event>() { callbridge::status::Event::Registered { .. } => {} callbridge::status::Event::Lost { .. } => {} callbridge::status::Event::Left { .. } => {} callbridge::status::Event::Failed { .. } => {} callbridge::status::Event::ResumptionFailed { .. } => {} callbridge::status::Event::GivenUp { .. } => {} }
    same::<callbridge::status::Event>(any::<callbridge::Event>());
    let _ = callbridge::status::HumanDuration(any::<std::time::Duration>());
    let _ = callbridge::status::LastFailure { failure: any::<callbridge::error::Failure>(), server: any::<Option<callbridge::status::Server>>(), at: any::<std::time::SystemTime>() };
    let _ = callbridge::status::Server { target: any::<callbridge::config::HostPort>(), address: any::<std::net::SocketAddr>() };
    let _ = callbridge::status::State::Resolving;
    let _ = callbridge::status::State::Connecting;
    let _ = callbridge::status::State::Tls;
    let _ = callbridge::status::State::Authenticating;
    let _ = callbridge::status::State::Registered;
    let _ = callbridge::status::State::WaitingToRetry;
    let _ = callbridge::status::State::Stopped;
    match any::<callbridge::status::State>() { callbridge::status::State::Resolving { .. } => {} callbridge::status::State::Connecting { .. } => {} callbridge::status::State::Tls { .. } => {} callbridge::status::State::Authenticating { .. } => {} callbridge::status::State::Registered { .. } => {} callbridge::status::State::WaitingToRetry { .. } => {} callbridge::status::State::Stopped { .. } => {} }
    const _: () = assert!(callbridge::status::State::Resolving as isize == 0 && callbridge::status::State::Connecting as isize == 1 && callbridge::status::State::Tls as isize == 2 && callbridge::status::State::Authenticating as isize == 3 && callbridge::status::State::Registered as isize == 4 && callbridge::status::State::WaitingToRetry as isize == 5 && callbridge::status::State::Stopped as isize == 6);
    same::<callbridge::status::State>(any::<callbridge::State>());
    let _ = callbridge::status::Status { domain: any::<String>(), state: any::<callbridge::status::State>(), since: any::<std::time::SystemTime>(), server: any::<Option<callbridge::status::Server>>(), secure: any::<bool>(), managed: any::<bool>(), resumed: any::<bool>(), last_failure: any::<Option<callbridge::status::LastFailure>>(), longest_gap: any::<std::time::Duration>(), unconfirmed: any::<bool>() };
    same::<callbridge::status::Status>(any::<callbridge::Status>());
    implements!(callbridge::SendId: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::bridge::Bridge: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::bridge::Incoming: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::bridge::Receiver: Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::config::Config: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::config::ConfigError: Clone + Eq + From<xmpp_core::jid::JidError> + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::config::Confirmation: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::config::HostPort: Clone + Eq + From<std::net::SocketAddr> + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe + std::str::FromStr<Err = callbridge::config::ConfigError>);
    implements!(callbridge::config::OwnCertificate: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::config::Secret: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::config::Security: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::config::Servers: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::config::Timing: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::config::Window: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::discovery::Discovery: Send + Sync + Unpin + std::fmt::Debug);
    implements!(callbridge::discovery::DiscoveryError: Clone + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display);
    implements!(callbridge::error::Failure: Clone + From<callbridge::discovery::DiscoveryError> + From<callbridge::session::AckError> + From<std::io::Error> + From<xmpp_core::framer::FrameError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display);
    implements!(callbridge::error::Stopped: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::error::TrySendError: Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::session::AckError: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::session::Opening<'static>: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::session::Receipt: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::session::Session: Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::sidecar::Sidecar: Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::sidecar::SidecarConfig: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::sidecar::SidecarError: From<callbridge::config::ConfigError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display);
    implements!(callbridge::status::Counters: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::status::Event: Clone + Send + Sync + Unpin + std::fmt::Debug);
    implements!(callbridge::status::HumanDuration: Clone + Copy + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::status::LastFailure: Clone + Send + Sync + Unpin + std::fmt::Debug);
    implements!(callbridge::status::Server: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::status::State: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe);
    implements!(callbridge::status::Status: Clone + Send + Sync + Unpin + std::fmt::Debug);
    { async fn f(a0: callbridge::config::Config, a1: callbridge::sidecar::SidecarConfig) -> std::result::Result<callbridge::sidecar::Sidecar, callbridge::sidecar::SidecarError> { send(<callbridge::sidecar::Sidecar>::bind(a0, a1)).await } }
    { async fn f(a0: callbridge::sidecar::Sidecar, a1: tokio_util::sync::CancellationToken, a2: impl std::ops::FnOnce(&callbridge::bridge::Bridge) -> ()) -> std::result::Result<u64, callbridge::sidecar::SidecarError> { <callbridge::sidecar::Sidecar>::run(a0, a1, a2).await } }
    { async fn f<'this>(a0: &'this callbridge::bridge::Bridge) -> std::result::Result<(), callbridge::error::Stopped> { send(<callbridge::bridge::Bridge>::registered(a0)).await } }
    { async fn f<'this>(a0: &'this callbridge::bridge::Bridge) -> u64 { send(<callbridge::bridge::Bridge>::stop(a0)).await } }
    { async fn f<'this>(a0: &'this callbridge::bridge::Bridge, a1: bytes::Bytes) -> std::result::Result<callbridge::SendId, callbridge::error::TrySendError> { send(<callbridge::bridge::Bridge>::send(a0, a1)).await } }
    { async fn f<'this>(a0: &'this callbridge::bridge::Bridge, a1: callbridge::SendId) -> std::result::Result<(), callbridge::error::Stopped> { send(<callbridge::bridge::Bridge>::accepted(a0, a1)).await } }
    { async fn f<'this>(a0: &'this callbridge::bridge::Bridge, a1: usize) -> () { send(<callbridge::bridge::Bridge>::has_room_for(a0, a1)).await } }
    { async fn f<'this>(a0: &'this callbridge::config::Secret) -> std::io::Result<secrecy::SecretString> { send(<callbridge::config::Secret>::load(a0)).await } }
    { async fn f<'this>(a0: &'this mut callbridge::bridge::Receiver) -> Option<callbridge::bridge::Incoming> { send(<callbridge::bridge::Receiver>::recv(a0)).await } }
    { async fn f<'this>(a0: &'this mut callbridge::bridge::Receiver, a1: &mut Vec<callbridge::bridge::Incoming>, a2: usize) -> usize { send(<callbridge::bridge::Receiver>::recv_many(a0, a1, a2)).await } }
    { async fn f<'this>(a0: &'this mut callbridge::discovery::Discovery) -> std::result::Result<Vec<callbridge::status::Server>, callbridge::discovery::DiscoveryError> { send(<callbridge::discovery::Discovery>::resolve(a0)).await } }
    { async fn f<'this>(a0: &'this mut callbridge::discovery::Discovery, a1: std::time::Duration) -> std::result::Result<Vec<callbridge::status::Server>, callbridge::discovery::DiscoveryError> { send(<callbridge::discovery::Discovery>::resolve_within(a0, a1)).await } }
    { fn f(a0: &callbridge::config::Config) -> callbridge::discovery::Discovery { <callbridge::discovery::Discovery>::new(a0) } }
    { fn f(a0: callbridge::config::Config) -> std::result::Result<(callbridge::bridge::Bridge,callbridge::bridge::Receiver,), callbridge::config::ConfigError> { <callbridge::bridge::Bridge>::start(a0) } }
    { fn f(a0: callbridge::config::Timing) -> callbridge::session::Session { <callbridge::session::Session>::new(a0) } }
    { fn f(a0: callbridge::session::Receipt) -> u32 { <callbridge::session::Receipt>::generation(a0) } }
    { fn f(a0: impl Into<String>) -> callbridge::config::Secret { <callbridge::config::Secret>::text(a0) } }
    { fn f(a0: impl Into<String>, a1: impl Into<String>, a2: callbridge::config::Secret, a3: callbridge::config::Security) -> callbridge::config::Config { <callbridge::config::Config>::new(a0, a1, a2, a3) } }
    { fn f(a0: std::net::SocketAddr, a1: callbridge::config::Secret) -> callbridge::sidecar::SidecarConfig { <callbridge::sidecar::SidecarConfig>::new(a0, a1) } }
    { fn f<'this>(a0: &'this callbridge::bridge::Bridge) -> () { <callbridge::bridge::Bridge>::reconnect(a0) } }
    { fn f<'this>(a0: &'this callbridge::bridge::Bridge) -> callbridge::status::Counters { <callbridge::bridge::Bridge>::counters(a0) } }
    { fn f<'this>(a0: &'this callbridge::bridge::Bridge) -> tokio::sync::broadcast::Receiver<callbridge::status::Event> { <callbridge::bridge::Bridge>::events(a0) } }
    { fn f<'this>(a0: &'this callbridge::bridge::Bridge) -> tokio::sync::watch::Receiver<callbridge::status::Status> { <callbridge::bridge::Bridge>::status(a0) } }
    { fn f<'this>(a0: &'this callbridge::bridge::Bridge, a1: bytes::Bytes) -> std::result::Result<callbridge::SendId, callbridge::error::TrySendError> { <callbridge::bridge::Bridge>::try_send(a0, a1) } }
    { fn f<'this>(a0: &'this callbridge::bridge::Bridge, a1: callbridge::session::Receipt) -> () { <callbridge::bridge::Bridge>::confirm(a0, a1) } }
    { fn f<'this>(a0: &'this callbridge::bridge::Incoming) -> &'this bytes::Bytes { <callbridge::bridge::Incoming>::bytes(a0) } }
    { fn f<'this>(a0: &'this callbridge::bridge::Incoming) -> &'this xmpp_core::framer::Element { <callbridge::bridge::Incoming>::element(a0) } }
    { fn f<'this>(a0: &'this callbridge::bridge::Incoming) -> Option<std::borrow::Cow<'this, str>> { <callbridge::bridge::Incoming>::from(a0) } }
    { fn f<'this>(a0: &'this callbridge::bridge::Incoming) -> Option<std::borrow::Cow<'this, str>> { <callbridge::bridge::Incoming>::id(a0) } }
    { fn f<'this>(a0: &'this callbridge::bridge::Incoming) -> Option<std::borrow::Cow<'this, str>> { <callbridge::bridge::Incoming>::stanza_type(a0) } }
    { fn f<'this>(a0: &'this callbridge::bridge::Incoming) -> Option<std::borrow::Cow<'this, str>> { <callbridge::bridge::Incoming>::to(a0) } }
    { fn f<'this>(a0: &'this callbridge::config::Config) -> String { <callbridge::config::Config>::jid(a0) } }
    { fn f<'this>(a0: &'this callbridge::config::Config) -> String { <callbridge::config::Config>::srv_owner(a0) } }
    { fn f<'this>(a0: &'this callbridge::config::Config) -> std::result::Result<(), callbridge::config::ConfigError> { <callbridge::config::Config>::check(a0) } }
    { fn f<'this>(a0: &'this callbridge::error::Failure) -> &'static str { <callbridge::error::Failure>::reason(a0) } }
    { fn f<'this>(a0: &'this callbridge::session::AckError) -> String { <callbridge::session::AckError>::to_xml(a0) } }
    { fn f<'this>(a0: &'this callbridge::session::Session) -> Option<std::time::Instant> { <callbridge::session::Session>::deadline(a0) } }
    { fn f<'this>(a0: &'this callbridge::session::Session) -> bool { <callbridge::session::Session>::has_unwritten(a0) } }
    { fn f<'this>(a0: &'this callbridge::session::Session) -> callbridge::session::Opening<'this> { <callbridge::session::Session>::opening(a0) } }
    { fn f<'this>(a0: &'this callbridge::session::Session) -> u32 { <callbridge::session::Session>::generation(a0) } }
    { fn f<'this>(a0: &'this callbridge::session::Session) -> usize { <callbridge::session::Session>::unaccepted(a0) } }
    { fn f<'this>(a0: &'this callbridge::session::Session) -> usize { <callbridge::session::Session>::unaccepted_bytes(a0) } }
    { fn f<'this>(a0: &'this callbridge::session::Session, a1: callbridge::session::Receipt) -> bool { <callbridge::session::Session>::is_current(a0, a1) } }
    { fn f<'this>(a0: &'this callbridge::session::Session, a1: std::time::Instant) -> bool { <callbridge::session::Session>::is_silent(a0, a1) } }
    { fn f<'this>(a0: &'this callbridge::sidecar::Sidecar) -> std::io::Result<std::net::SocketAddr> { <callbridge::sidecar::Sidecar>::local_addr(a0) } }
    { fn f<'this>(a0: &'this callbridge::status::Status, a1: callbridge::status::Counters, a2: std::time::SystemTime) -> serde_json::Value { <callbridge::status::Status>::to_json(a0, a1, a2) } }
    { fn f<'this>(a0: &'this callbridge::status::Status, a1: std::time::SystemTime) -> String { <callbridge::status::Status>::line(a0, a1) } }
    { fn f<'this>(a0: &'this mut callbridge::bridge::Receiver) -> Option<callbridge::bridge::Incoming> { <callbridge::bridge::Receiver>::try_recv(a0) } }
    { fn f<'this>(a0: &'this mut callbridge::session::Session) -> () { <callbridge::session::Session>::abandon(a0) } }
    { fn f<'this>(a0: &'this mut callbridge::session::Session) -> () { <callbridge::session::Session>::asked(a0) } }
    { fn f<'this>(a0: &'this mut callbridge::session::Session) -> () { <callbridge::session::Session>::hasten(a0) } }
    { fn f<'this>(a0: &'this mut callbridge::session::Session) -> () { <callbridge::session::Session>::lost(a0) } }
    { fn f<'this>(a0: &'this mut callbridge::session::Session) -> () { <callbridge::session::Session>::plain(a0) } }
    { fn f<'this>(a0: &'this mut callbridge::session::Session) -> Option<bytes::Bytes> { <callbridge::session::Session>::give_up_first(a0) } }
    { fn f<'this>(a0: &'this mut callbridge::session::Session) -> Option<callbridge::session::Receipt> { <callbridge::session::Session>::received(a0) } }
    { fn f<'this>(a0: &'this mut callbridge::session::Session, a1: &mut bytes::BytesMut, a2: usize, a3: std::time::Instant) -> usize { <callbridge::session::Session>::fill(a0, a1, a2, a3) } }
    { fn f<'this>(a0: &'this mut callbridge::session::Session, a1: Option<&str>, a2: std::time::Instant) -> () { <callbridge::session::Session>::enabled(a0, a1, a2) } }
    { fn f<'this>(a0: &'this mut callbridge::session::Session, a1: Option<u32>) -> usize { <callbridge::session::Session>::resume_failed(a0, a1) } }
    { fn f<'this>(a0: &'this mut callbridge::session::Session, a1: bytes::Bytes) -> () { <callbridge::session::Session>::push(a0, a1) } }
    { fn f<'this>(a0: &'this mut callbridge::session::Session, a1: callbridge::session::Receipt, a2: std::time::Instant) -> () { <callbridge::session::Session>::confirm(a0, a1, a2) } }
    { fn f<'this>(a0: &'this mut callbridge::session::Session, a1: std::time::Instant) -> () { <callbridge::session::Session>::heard(a0, a1) } }
    { fn f<'this>(a0: &'this mut callbridge::session::Session, a1: u32) -> std::result::Result<usize, callbridge::session::AckError> { <callbridge::session::Session>::acknowledged(a0, a1) } }
    { fn f<'this>(a0: &'this mut callbridge::session::Session, a1: u32, a2: std::time::Instant) -> std::result::Result<usize, callbridge::session::AckError> { <callbridge::session::Session>::resumed(a0, a1, a2) } }
    { fn f<'this>(a0: &'this mut callbridge::session::Session, a1: usize) -> usize { <callbridge::session::Session>::left(a0, a1) } }
}
