//! The sockets of links. In the tests of this crate they belong to a simulated network.

#[cfg(not(test))]
pub use tokio::net::TcpListener;
#[cfg(not(test))]
pub(super) use tokio::net::{TcpStream, lookup_host};

#[cfg(test)]
pub use crate::simulation::network::TcpListener;
#[cfg(test)]
pub(super) use crate::simulation::network::{TcpStream, lookup_host};
