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

pub mod certificate;
pub mod chain;
pub mod dns;
pub mod identity;
pub mod issue;
pub mod proxy;
pub mod secret;
pub mod tls;
