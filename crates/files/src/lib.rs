//! Reads the files that people bring: text as their editors save it ([`text`]), secrets
//! ([`secret`]), and certificates and keys ([`pem`]). [`bounded`] reads them up to a limit, and
//! [`watched`] loads them again when they change. [`private`] writes secrets.
//!
//! Reading a file gives either its correct content or an error that names the cause. An error never
//! quotes the content, since that may be secret.

pub mod bounded;
pub mod pem;
pub mod private;
pub mod secret;
pub mod text;
pub mod watched;
