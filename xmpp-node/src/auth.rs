//! Authentication of users: passwords, JWTs, directories, TURN credentials, and the login methods
//! of each domain.

pub(crate) mod directory;
pub mod domains;
pub mod extdisco;
pub(crate) mod http_client;
pub mod jwt;
pub(crate) mod key_file;
pub(crate) mod names;
mod outage;
pub mod passwords;
pub(crate) mod records;
pub mod throttle;
