//! How the programs reach each other, and third-party services.
//!
//! In reading order:
//!
//! | Module | Contains |
//! |---|---|
//! | [`identity`], [`issue`] | the roles in internal certificates, and issuing such certificates |
//! | [`tls`] | connections by these certificates |
//! | [`certificate`], [`chain`] | the facts of any certificate, and its best path to a root |
//! | [`secret`], [`dns`] | new secrets for bridges, and a DNS resolver without a cache |
//! | [`proxy`] | the outgoing proxies that the environment names |
//! | [`http_server`] | a bounded HTTP/1.1 server |
//! | [`expiring`], [`repeats`] | bounds on what strangers cause at a port: failed logins, and lines in the log |

pub mod certificate;
pub mod chain;
pub mod dns;
pub mod expiring;
pub mod http_server;
pub mod identity;
pub mod issue;
pub mod proxy;
pub mod repeats;
pub mod secret;
pub mod tls;
