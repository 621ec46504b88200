//! `xmpp demo`: a whole deployment on one machine, with real processes, real certificates, real DNS
//! and real bridges.
//!
//! Each of the three nodes has its own loopback address, as on three machines. Three bridges in
//! this process send numbered messages to each other and record each one in their delivery log.
//! Options make the demo kill nodes. At the end no message may be missing from the delivery log,
//! and the ledger of every node must agree with it.
//!
//! In reading order:
//!
//! | Module | Contains |
//! |---|---|
//! | [`command`] | the command line |
//! | [`scenario`] | one demo from start to end |
//! | [`cluster`] | a cluster of real processes, also for tests and benchmarks |
//! | [`site`], [`files`], [`pki`], [`dns`], [`process`], [`manifest`] | addresses, files, certificates, DNS records, child processes, `demo.json` |
//! | `chat` | users, rooms and the services for chat, for somebody's own client |
//! | [`settled`] | whether a cluster is whole |
//! | [`traffic`], [`message`] | bridges that send messages to each other, also for tests and benchmarks |
//! | [`delivery_log`], [`gaps`] | the delivery log of the bridges, without I/O |
//! | [`faults`] | which node is killed when, without I/O |
//! | [`report`], [`audit`] | the figures, and the comparison of the delivery log with the nodes' ledgers |
//! | [`view`] | the display |
//!
//! It needs Linux, where all addresses of 127.0.0.0/8 work without configuration.

pub mod command;
pub mod scenario;

mod chat;
pub mod cluster;

pub mod dns;
pub mod files;
pub mod manifest;
pub mod pki;
pub mod process;
pub mod site;

pub mod settled;

pub mod message;
pub mod traffic;

pub mod delivery_log;
pub mod gaps;

pub mod faults;
pub mod report;

pub mod audit;
pub mod view;

pub mod error;

pub use self::cluster::{Cluster, Plan};
pub use self::command::DemoCommand;
pub use self::error::DemoError;
pub use self::faults::Fault;
pub use self::scenario::{Options, Outcome, run};
pub use self::traffic::Run;
pub use self::view::View;
