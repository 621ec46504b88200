//! The ports for components and clients: TCP listeners, and HTTP with WebSocket, BOSH and file uploads.

pub(crate) mod bosh;
pub mod listener;
pub mod proxies;
pub(crate) mod upload;
pub(crate) mod websocket;
