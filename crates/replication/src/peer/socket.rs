//! The sockets of links. With the feature `simulation`, they can belong to a simulated network.

use std::io;
use std::net::SocketAddr;

use tokio::net::TcpListener;

#[cfg(not(feature = "simulation"))]
pub(super) type TcpStream = tokio::net::TcpStream;
#[cfg(feature = "simulation")]
pub(super) type TcpStream = Box<dyn crate::simulation::Socket>;

/// The port for other nodes.
#[derive(Debug)]
pub enum Listener {
    /// A port of this host.
    Tcp(TcpListener),
    /// A port in a simulated network.
    #[cfg(feature = "simulation")]
    Simulated(Box<dyn crate::simulation::Port>),
}

impl Listener {
    pub(super) async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        match self {
            Self::Tcp(listener) => {
                let (tcp, from) = listener.accept().await?;
                #[cfg(feature = "simulation")]
                let tcp = Box::new(tcp);
                Ok((tcp, from))
            }
            #[cfg(feature = "simulation")]
            Self::Simulated(port) => port.accept().await,
        }
    }
}

impl From<TcpListener> for Listener {
    fn from(listener: TcpListener) -> Self {
        Self::Tcp(listener)
    }
}

pub(super) async fn connect(to: SocketAddr) -> io::Result<TcpStream> {
    #[cfg(feature = "simulation")]
    if let Some(machine) = crate::simulation::machine() {
        return machine.connect(to).await;
    }

    let tcp = tokio::net::TcpStream::connect(to).await?;
    #[cfg(feature = "simulation")]
    let tcp = Box::new(tcp);
    Ok(tcp)
}
