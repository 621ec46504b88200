//! The public API of `callbridge` 0.3.0. The types of `secrecy` and `hickory` are written as `_`.
//!
//! Length: one statement for each public item.

use super::*;

#[rustfmt::skip]
async fn in_config() {
    use callbridge::config::*;
    is!(Config::new(any::<&str>(), any::<&str>(), any::<Secret>(), any::<Security>()) => Config);
    is!(Config::jid(any::<&Config>()) => String);
    is!(Config::srv_owner(any::<&Config>()) => String);
    is!(Config::check(any::<&Config>()) => Result<(), ConfigError>);
    implements!(Config: Debug + Clone + Send);
    builds!(Config { name: String, domain: String, secret: Secret, servers: Servers, dns: Option<std::net::SocketAddr>,
        security: Security, certificate: Option<OwnCertificate>, management: bool, confirmation: Confirmation, window:
        Window, inbox: usize, limits: xmpp_core::framer::Limits, timing: Timing });
    implements!(Servers: Debug + Clone + PartialEq + Eq + Send);
    builds!(Servers::Srv { owner: Option<String> });
    builds!(Servers::List { 0: Vec<HostPort> });
    variants!(Servers: Srv List);
    implements!(HostPort: Debug + Clone + PartialEq + Eq + Hash + FromStr + Display + From<std::net::SocketAddr> +
        Send);
    builds!(HostPort { host: String, port: u16 });
    implements!(Security: Debug + Clone + PartialEq + Eq + Send);
    builds!(Security::Tls { ca: std::path::PathBuf });
    builds!(Security::BoundTls { ca: std::path::PathBuf });
    variants!(Security: Tls BoundTls LoopbackOnly);
    implements!(OwnCertificate: Debug + Clone + PartialEq + Eq + Send);
    builds!(OwnCertificate { chain: std::path::PathBuf, key: std::path::PathBuf });
    implements!(Confirmation: Debug + Clone + Copy + PartialEq + Eq + Send);
    variants!(Confirmation: OnHandover Explicit);
    implements!(Window: Debug + Clone + Copy + PartialEq + Eq + Default + Send);
    builds!(Window { stanzas: usize, bytes: usize });
    implements!(Timing: Debug + Clone + Copy + PartialEq + Eq + Default + Send);
    builds!(Timing { ask_when_idle: std::time::Duration, silence: std::time::Duration, ask_after: std::time::Duration,
        ask_every: u32, acknowledge_after: std::time::Duration, acknowledge_every: u32, next_address:
        std::time::Duration, connect: std::time::Duration, authenticate: std::time::Duration, bind: std::time::Duration,
        resolve_patience: std::time::Duration, retry_first: std::time::Duration, retry_longest: std::time::Duration,
        stop: std::time::Duration });
    implements!(ConfigError: Debug + Clone + PartialEq + Eq + Error + Send);
    builds!(ConfigError::Name { 0: String });
    builds!(ConfigError::Domain { 0: String, 1: &'static str });
    builds!(ConfigError::Address { 0: xmpp_core::jid::JidError });
    builds!(ConfigError::HostPort { 0: String });
    builds!(ConfigError::Zero { 0: &'static str });
    builds!(ConfigError::CertificateName { 0: String });
    builds!(ConfigError::NotLoopback { 0: std::net::SocketAddr });
    variants!(ConfigError: Name Domain Address NoServers HostPort Zero SilenceTooShort CertificateName NotLoopback);
    is!(Secret::text(any::<&str>()) => Secret);
    is!(Secret::load(any::<&Secret>()).await => std::io::Result<_>);
    implements!(Secret: Debug + Clone + Send);
    builds!(Secret::Text { 0: _ });
    builds!(Secret::File { 0: std::path::PathBuf });
    variants!(Secret: Text File);
}

#[rustfmt::skip]
async fn in_discovery() {
    use callbridge::discovery::*;
    is!(Discovery::new(any::<&callbridge::config::Config>()) => Discovery);
    is!(Discovery::resolve(any::<&mut Discovery>()).await => Result<Vec<callbridge::status::Server>, DiscoveryError>);
    is!(Discovery::resolve_within(any::<&mut Discovery>(), any::<std::time::Duration>()).await =>
        Result<Vec<callbridge::status::Server>, DiscoveryError>);
    implements!(Discovery: Debug + Send);
    implements!(DiscoveryError: Debug + Clone + Error + Send);
    builds!(DiscoveryError::NoRecords { owner: String });
    builds!(DiscoveryError::NoService { owner: String });
    builds!(DiscoveryError::NoAddress { host: String });
    builds!(DiscoveryError::Unanswered { name: String, source: _ });
    builds!(DiscoveryError::InvalidName { 0: String });
    builds!(DiscoveryError::Resolver { source: _ });
    variants!(DiscoveryError: NoRecords NoService NoAddress Unanswered InvalidName Resolver);
}

#[rustfmt::skip]
async fn in_session() {
    use callbridge::session::*;
    is!(Session::new(any::<callbridge::config::Timing>()) => Session);
    is!(Session::opening(any::<&Session>()) => Opening<'_>);
    is!(Session::enabled(any::<&mut Session>(), any::<Option<&str>>(), any::<std::time::Instant>()) => ());
    is!(Session::resumed(any::<&mut Session>(), any::<u32>(), any::<std::time::Instant>()) => Result<usize, AckError>);
    is!(Session::resume_failed(any::<&mut Session>(), any::<Option<u32>>()) => usize);
    is!(Session::plain(any::<&mut Session>()) => ());
    is!(Session::lost(any::<&mut Session>()) => ());
    is!(Session::abandon(any::<&mut Session>()) => ());
    is!(Session::push(any::<&mut Session>(), any::<bytes::Bytes>()) => ());
    is!(Session::give_up_first(any::<&mut Session>()) => Option<bytes::Bytes>);
    is!(Session::unaccepted(any::<&Session>()) => usize);
    is!(Session::unaccepted_bytes(any::<&Session>()) => usize);
    is!(Session::has_unwritten(any::<&Session>()) => bool);
    is!(Session::fill(any::<&mut Session>(), any::<&mut bytes::BytesMut>(), any::<usize>(), any::<std::time::Instant>())
        => usize);
    is!(Session::heard(any::<&mut Session>(), any::<std::time::Instant>()) => ());
    is!(Session::received(any::<&mut Session>()) => Option<Receipt>);
    is!(Session::confirm(any::<&mut Session>(), any::<Receipt>(), any::<std::time::Instant>()) => ());
    is!(Session::generation(any::<&Session>()) => u32);
    is!(Session::is_current(any::<&Session>(), any::<Receipt>()) => bool);
    is!(Session::acknowledged(any::<&mut Session>(), any::<u32>()) => Result<usize, AckError>);
    is!(Session::asked(any::<&mut Session>()) => ());
    is!(Session::left(any::<&mut Session>(), any::<usize>()) => usize);
    is!(Session::deadline(any::<&Session>()) => Option<std::time::Instant>);
    is!(Session::is_silent(any::<&Session>(), any::<std::time::Instant>()) => bool);
    is!(Session::hasten(any::<&mut Session>()) => ());
    is!(Receipt::generation(any::<Receipt>()) => u32);
    implements!(Session: Debug + Send);
    implements!(Receipt: Debug + Clone + Copy + PartialEq + Eq + Hash + Send);
    is!(AckError::to_xml(any::<&AckError>()) => String);
    implements!(AckError: Debug + Clone + Copy + PartialEq + Eq + Error + Send);
    builds!(AckError { h: u32, sent: u32, before: u32 });
}

#[rustfmt::skip]
async fn in_root() {
    use callbridge::*;
    implements!(SendId: Debug + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + Hash + Send);
    builds!(SendId { 0: u64 });
    is!(any::<Bridge>() => callbridge::bridge::Bridge);
    is!(any::<Incoming>() => callbridge::bridge::Incoming);
    is!(any::<Receiver>() => callbridge::bridge::Receiver);
    is!(any::<Config>() => callbridge::config::Config);
    is!(any::<Confirmation>() => callbridge::config::Confirmation);
    is!(any::<HostPort>() => callbridge::config::HostPort);
    is!(any::<Secret>() => callbridge::config::Secret);
    is!(any::<Security>() => callbridge::config::Security);
    is!(any::<Servers>() => callbridge::config::Servers);
    is!(any::<Timing>() => callbridge::config::Timing);
    is!(any::<Window>() => callbridge::config::Window);
    is!(any::<Failure>() => callbridge::error::Failure);
    is!(any::<Stopped>() => callbridge::error::Stopped);
    is!(any::<TrySendError>() => callbridge::error::TrySendError);
    is!(any::<Receipt>() => callbridge::session::Receipt);
    is!(any::<Counters>() => callbridge::status::Counters);
    is!(any::<Event>() => callbridge::status::Event);
    is!(any::<State>() => callbridge::status::State);
    is!(any::<Status>() => callbridge::status::Status);
}

#[rustfmt::skip]
async fn in_bridge() {
    use callbridge::bridge::*;
    is!(check_stanza(any::<&bytes::Bytes>()) => Result<(), callbridge::error::TrySendError>);
    is!(Bridge::start(any::<callbridge::config::Config>()) => Result<(Bridge, Receiver),
        callbridge::config::ConfigError>);
    is!(Bridge::send(any::<&Bridge>(), any::<bytes::Bytes>()).await => Result<callbridge::SendId,
        callbridge::error::TrySendError>);
    is!(Bridge::try_send(any::<&Bridge>(), any::<bytes::Bytes>()) => Result<callbridge::SendId,
        callbridge::error::TrySendError>);
    is!(Bridge::has_room_for(any::<&Bridge>(), any::<usize>()).await => ());
    is!(Bridge::accepted(any::<&Bridge>(), any::<callbridge::SendId>()).await => Result<(),
        callbridge::error::Stopped>);
    is!(Bridge::confirm(any::<&Bridge>(), any::<callbridge::session::Receipt>()) => ());
    is!(Bridge::status(any::<&Bridge>()) => tokio::sync::watch::Receiver<callbridge::status::Status>);
    is!(Bridge::events(any::<&Bridge>()) => tokio::sync::broadcast::Receiver<callbridge::status::Event>);
    is!(Bridge::counters(any::<&Bridge>()) => callbridge::status::Counters);
    is!(Bridge::registered(any::<&Bridge>()).await => Result<(), callbridge::error::Stopped>);
    is!(Bridge::reconnect(any::<&Bridge>()) => ());
    is!(Bridge::stop(any::<&Bridge>()).await => u64);
    is!(Receiver::recv(any::<&mut Receiver>()).await => Option<Incoming>);
    is!(Receiver::recv_many(any::<&mut Receiver>(), any::<&mut Vec<Incoming>>(), any::<usize>()).await => usize);
    is!(Receiver::try_recv(any::<&mut Receiver>()) => Option<Incoming>);
    is!(Incoming::bytes(any::<&Incoming>()) => &bytes::Bytes);
    is!(Incoming::element(any::<&Incoming>()) => &xmpp_core::framer::Element);
    is!(Incoming::from(any::<&Incoming>()) => Option<std::borrow::Cow<'_, str>>);
    is!(Incoming::to(any::<&Incoming>()) => Option<std::borrow::Cow<'_, str>>);
    is!(Incoming::id(any::<&Incoming>()) => Option<std::borrow::Cow<'_, str>>);
    is!(Incoming::stanza_type(any::<&Incoming>()) => Option<std::borrow::Cow<'_, str>>);
    implements!(Bridge: Debug + Clone + Send);
    implements!(Receiver: Debug + Send);
    implements!(Incoming: Debug + Clone + Send);
    reads!(Incoming { kind: xmpp_core::stanza::Kind, receipt: callbridge::session::Receipt });
}

#[rustfmt::skip]
async fn in_sidecar() {
    use callbridge::sidecar::*;
    is!(SidecarConfig::new(any::<std::net::SocketAddr>(), any::<callbridge::config::Secret>()) => SidecarConfig);
    is!(Sidecar::bind(any::<callbridge::config::Config>(), any::<SidecarConfig>()).await => Result<Sidecar,
        SidecarError>);
    is!(Sidecar::local_addr(any::<&Sidecar>()) => std::io::Result<std::net::SocketAddr>);
    is!(Sidecar::run(any::<Sidecar>(), any::<tokio_util::sync::CancellationToken>(),
        |_: &callbridge::Bridge| ()).await => Result<u64, SidecarError>);
    implements!(SidecarConfig: Debug + Clone + Send);
    builds!(SidecarConfig { listen: std::net::SocketAddr, secret: callbridge::config::Secret, ping_every: usize,
        ping_after: std::time::Duration, patience: std::time::Duration, absence: std::time::Duration, window:
        callbridge::config::Window });
    implements!(Sidecar: Debug + Send);
    implements!(SidecarError: Debug + Error + Send);
    builds!(SidecarError::Config { 0: callbridge::config::ConfigError });
    builds!(SidecarError::Listen { address: std::net::SocketAddr, source: std::io::Error });
    variants!(SidecarError: Config Listen);
}

#[rustfmt::skip]
async fn in_responder() {
    use callbridge::responder::*;
    is!(answer(any::<&callbridge::bridge::Incoming>()) => Option<bytes::Bytes>);
}

#[rustfmt::skip]
async fn in_status() {
    use callbridge::status::*;
    is!(Status::line(any::<&Status>(), any::<std::time::SystemTime>()) => String);
    is!(Status::to_json(any::<&Status>(), any::<Counters>(), any::<std::time::SystemTime>()) => serde_json::Value);
    implements!(State: Debug + Clone + Copy + PartialEq + Eq + Hash + Serialize + Send);
    variants!(State: Resolving Connecting Tls Authenticating Registered WaitingToRetry Stopped);
    implements!(Server: Debug + Clone + PartialEq + Eq + Hash + Send);
    builds!(Server { target: callbridge::config::HostPort, address: std::net::SocketAddr });
    implements!(LastFailure: Debug + Clone + Send);
    builds!(LastFailure { failure: callbridge::error::Failure, server: Option<Server>, at: std::time::SystemTime });
    implements!(Status: Debug + Clone + Send);
    builds!(Status { domain: String, state: State, since: std::time::SystemTime, server: Option<Server>, secure: bool,
        managed: bool, resumed: bool, last_failure: Option<LastFailure>, longest_gap: std::time::Duration, unconfirmed:
        bool });
    implements!(Event: Debug + Clone + Send);
    builds!(Event::Registered { server: Server, resumed: bool });
    builds!(Event::Lost { server: Server, failure: callbridge::error::Failure });
    builds!(Event::Left { server: Server });
    builds!(Event::Failed { server: Option<Server>, failure: callbridge::error::Failure });
    builds!(Event::ResumptionFailed { sent_again: usize, count_known: bool });
    builds!(Event::GivenUp { stanza: bytes::Bytes, failure: callbridge::error::Failure });
    variants!(Event: Registered Lost Left Failed ResumptionFailed GivenUp);
    implements!(Counters: Debug + Clone + Copy + PartialEq + Eq + Default + Serialize + Send);
    builds!(Counters { submitted: u64, accepted: u64, written: u64, received: u64, repeats: u64, streams: u64, resumed:
        u64, failures: u64, given_up: u64 });
    implements!(HumanDuration: Debug + Clone + Copy + Display + Send);
    builds!(HumanDuration { 0: std::time::Duration });
    is!(any::<Spell>() => HumanDuration);
}

#[rustfmt::skip]
async fn in_error() {
    use callbridge::error::*;
    is!(Failure::reason(any::<&Failure>()) => &'static str);
    implements!(Failure: Debug + Clone + Error + From<std::io::Error> + Send);
    builds!(Failure::Discovery { 0: callbridge::discovery::DiscoveryError });
    builds!(Failure::Connect { 0: std::sync::Arc<std::io::Error> });
    builds!(Failure::TrustedCa { 0: std::sync::Arc<std::io::Error> });
    builds!(Failure::OwnCertificate { 0: std::sync::Arc<std::io::Error> });
    builds!(Failure::SecretFile { 0: std::sync::Arc<std::io::Error> });
    builds!(Failure::Tls { 0: std::sync::Arc<std::io::Error> });
    builds!(Failure::TimedOut { 0: &'static str });
    builds!(Failure::Stream { 0: xmpp_core::error::StreamCondition });
    builds!(Failure::Broken { 0: std::sync::Arc<std::io::Error> });
    builds!(Failure::Frame { 0: xmpp_core::framer::FrameError });
    builds!(Failure::Unexpected { 0: &'static str });
    builds!(Failure::Acknowledgement { 0: callbridge::session::AckError });
    variants!(Failure: Discovery Connect NotLoopback TrustedCa OwnCertificate SecretFile Tls Authentication TimedOut
        Stream Closed Broken Silent Frame Unexpected Acknowledgement);
    implements!(Stopped: Debug + Clone + Copy + PartialEq + Eq + Error + Send);
    implements!(TrySendError: Debug + Clone + PartialEq + Eq + Error + Send);
    builds!(TrySendError::Full { 0: bytes::Bytes });
    builds!(TrySendError::NotAStanza { 0: bytes::Bytes });
    variants!(TrySendError: Full Stopped NotAStanza);
}
