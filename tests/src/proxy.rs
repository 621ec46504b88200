//! A TCP proxy between a bridge and a node, for tests that cut connections.
//!
//! A cut ends the present connections, and new ones still work. After a cut on the bridge's side
//! alone, the node does not notice the loss of its peer, as when a machine disappears from the
//! network.

use std::net::SocketAddr;
use std::sync::Arc;

use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::AbortHandle;

/// Forwards connections to one address. Dropping it ends them.
#[derive(Debug)]
pub struct Proxy {
    address: SocketAddr,
    cuts: watch::Sender<Cut>,
    accepting: AbortHandle,
}

/// Which sides of the connections a cut closes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Cut {
    /// Both sides.
    #[default]
    Both,
    /// The bridge's side. The node's side stays open and silent.
    BridgeOnly,
}

impl Proxy {
    /// Starts a proxy for `target` on a free port.
    ///
    /// # Errors
    /// If there is no free port.
    pub async fn start(target: SocketAddr) -> std::io::Result<Self> {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await?;
        let address = listener.local_addr()?;
        let cuts = watch::Sender::new(Cut::default());
        let subscribe = cuts.clone();
        let accepting = tokio::spawn(async move {
            while let Ok((socket, _)) = listener.accept().await {
                let cut = subscribe.subscribe();
                tokio::spawn(pass(socket, target, cut));
            }
        });
        Ok(Self {
            address,
            cuts,
            accepting: accepting.abort_handle(),
        })
    }

    /// The address for bridges.
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Ends all present connections.
    pub fn cut(&self, cut: Cut) {
        self.cuts.send_replace(cut);
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.accepting.abort();
        self.cut(Cut::Both);
    }
}

async fn pass(mut bridge: TcpStream, target: SocketAddr, mut cuts: watch::Receiver<Cut>) {
    let Ok(mut node) = TcpStream::connect(target).await else {
        return;
    };
    let _ = bridge.set_nodelay(true);
    let _ = node.set_nodelay(true);
    let cut = {
        let copying = copy_bidirectional(&mut bridge, &mut node);
        tokio::select! {
            _ = copying => return,
            _ = cuts.changed() => *cuts.borrow_and_update(),
        }
    };
    drop(bridge);
    if cut == Cut::BridgeOnly {
        // Held until the next cut or the end of the proxy.
        let _node = Arc::new(node);
        let _ = cuts.changed().await;
    }
}
