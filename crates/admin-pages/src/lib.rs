//! The common parts of the administration pages of nodes and bridges. The crate knows neither Raft
//! nor XMPP, and not the content of the pages.
//!
//! | Module | Contains |
//! |---|---|
//! | [`certificate`] | TLS with certificate files that are reloaded, or a self-signed certificate for loopback |
//! | [`passwords`], `throttle`, `sessions` | the users who may log in, delays after failures, the logged-in users |
//! | [`site`] | log-in, access control, form tokens, security headers |
//! | `once` | the answers to forms that are sent twice |
//! | [`page`], [`live`] | the frame of a page, and updates of open pages |
//! | [`log`], [`logs`] | the last lines of the process's log, and their page |
//!
//! The server renders all HTML, and the pages work without scripts. The only script replaces
//! changed parts of an open page, and copies links.
//!
//! # Bounds
//! 64 connections for each listener and 64 KiB for the body of a request. The other bounds are in
//! the headers of [`xmpp_net::http_server`], [`passwords`], `throttle`, `sessions` and [`log`].

pub mod certificate;
pub mod live;
pub mod log;
pub mod logs;
mod once;
pub mod page;
pub mod passwords;
mod sessions;
pub mod site;
mod throttle;

pub use self::certificate::{CameFrom, Certificate, CertificateFiles};
pub use self::passwords::{Passwords, Role};
pub use self::sessions::{LIFETIME, Visitor};
pub use self::site::{About, Site, serve};
