//! Code that is shared by all programs that call nodes: the command line, the demo, the doctor, the
//! operator and `callbridge`.
//!
//! In reading order:
//!
//! | Module | Contains |
//! |---|---|
//! | [`identity`], [`issue`] | the roles in internal certificates, and issuing such certificates |
//! | [`tls`], [`admin`] | connections by these certificates, and the client of the admin API |
//! | [`certificate`], [`chain`] | the facts of any certificate, and its best path to a root |
//! | [`secret`], [`dns`] | new secrets for bridges, and a DNS resolver without a cache |
//! | [`proxy`] | the outgoing proxies that the environment names |
//! | [`fix`] | advice, worded for hosts or for Kubernetes |
//! | [`arguments`], [`progress`], [`nearest`], [`text`] | what command lines print |
//!
//! Nothing here listens on a port, and nothing knows of Kubernetes.

pub mod admin;
pub mod arguments;
pub mod certificate;
pub mod chain;
pub mod dns;
pub mod fix;
pub mod identity;
pub mod issue;
pub mod nearest;
pub mod progress;
pub mod proxy;
pub mod secret;
pub mod text;
pub mod tls;
