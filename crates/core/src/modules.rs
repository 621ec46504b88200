//! The features of the server. Dispatch, service discovery, capabilities, snapshot sections,
//! digests, budgets and the removal of users all follow from the list in this file.
//!
//! Hooks run in the order of the list, so the order is a rule that all nodes must share. A module
//! that only answers IQs can go anywhere. The others follow these rules:
//!
//! - `erasure` comes first, and `reach` second.
//! - `spam_reports` comes before `blocking`.
//! - `remote_requests` comes directly after `blocking`.
//! - `blocking` and `strangers` come before all modules that deliver stanzas.
//! - `self_service` comes before `muc` and `password`.
//! - `retraction` comes before `archive`, and `archive` before `carbons`.
//! - `invitations` comes before `roster` and `disco`.
//! - `remote_presence` and `gateways` come before `roster`.
//! - `pep` comes before `caps`, `jitsi` and `private_xml`.
//! - `pubsub` and `jitsi` come before `muc`.
//! - `muc` and `shared_roster` come before `groups`.
//! - A module that asks whether a leaving client was available comes before `presence`.

use crate::module::{Entry, Listed, Module, modules};
use crate::router::Level;

modules! {
    erasure::Erasure(Command),
    reach::Reach(Command),
    spam_reports::SpamReports(Command),
    blocking::Blocking,
    remote_requests::RemoteRequests,
    strangers::Strangers,
    self_service::SelfService(Command),
    retraction::Retractions(Command),
    archive::Archive(Command),
    retention::Retention(Command),
    references::References(Command),
    carbons::Carbons,
    invitations::Invitations(Command),
    remote_presence::RemotePresence(Command),
    gateways::Gateways(Command),
    roster::Rosters(Command),
    pep::Pep(Command),
    pubsub::Pubsub(Command),
    caps::Capabilities,
    jitsi::Jitsi(Command),
    muc::Muc(Command),
    last_activity::LastActivity,
    presence::Presence,
    push::Push(Command),
    sleep::Sleep(Command),
    offline::Offline(Command),
    delivery::Delivery,
    private_xml::PrivateXml,
    password::Password(Command),
    upload::Upload(Command),
    extdisco::ExternalServices,
    disco::Discovery,
    ping::Ping,
    version::Version,
    time::EntityTime,
    contact_addresses::ContactAddresses(Command),
    accounts::Accounts(Command),
    abuse::Abuse(Command),
    devices::Devices(Command),
    sending::Sending(Command),
    conversations::Conversations(Command),
    shared_roster::SharedRoster(Command),
    groups::Groups(Command),
    transfer::Transfer(Command),
    origins::Origins(Command),
    incarnation::Incarnations(Command),
    web_accounts::WebAccounts(Command),
    web_client::WebClient(Command),
    applications::Applications(Command),
    acme::Acme(Command),
    shared_certificate::SharedCertificate(Command),
    operator_records::OperatorRecords(Command),
    federation::Federation(Command),
    events::Events(Command),
    clock::Clock(Reading),
    sizing::Sizing,
    shares::Shares,
    offload::Offload,
    store::Store(Command),
}

/// What a module says of itself.
#[derive(Debug, Clone, Copy)]
pub struct Description {
    /// The module's name.
    pub name: &'static str,
    /// The level from which it is announced.
    pub since: Level,
    /// The number and the name of each XEP that it implements.
    pub xeps: &'static [(u16, &'static str)],
    /// The module's features in service discovery.
    pub features: &'static [&'static str],
}

/// All modules, in order.
pub fn descriptions() -> impl Iterator<Item = Description> {
    each_module!(M => Description { name: M::NAME, since: M::ANNOUNCED, xeps: M::XEPS, features: M::FEATURES }).into_iter()
}
