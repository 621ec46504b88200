//! The node's identity, its TLS certificates, and the encryption of stored secrets.

pub mod identity;
pub mod sealing;
pub mod tls;
