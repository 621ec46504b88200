//! What programs need to administer a node. The command line, the demo, the doctor and the operator
//! share it.
//!
//! | Module | Contains |
//! |---|---|
//! | [`connection`] | requests to the admin API, through a socket or by mutual TLS |
//! | [`fix`] | advice, worded for hosts or for Kubernetes |
//! | [`arguments`], [`progress`], [`nearest`], [`text`] | what command lines print |
//!
//! Nothing here listens on a port, and nothing knows of Kubernetes.

pub mod arguments;
pub mod connection;
pub mod fix;
pub mod interrupt;
pub mod nearest;
pub mod progress;
pub mod text;
pub mod urls;
