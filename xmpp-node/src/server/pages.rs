//! Serves the web pages of a node, if its settings say so.

use std::io;
use std::sync::Arc;

use tokio_util::task::TaskTracker;
use tracing::{error, info};
use xmpp_admin_pages::{Passwords, Site};
use xmpp_base::runtime::workers::OnWorkers;
use xmpp_net::http_server::Handshake;

use super::spawn;
use crate::admin;
use crate::admin_pages;
use crate::connection::{HELD, StreamContext};
use crate::node::Node;

/// Serves the pages until the node stops. If their address cannot be used, the node runs
/// without them: several nodes on one host have the same default.
pub(super) async fn serve_pages(node: &Arc<Node>, tasks: &TaskTracker) {
    let Some(asked) = &node.settings.web else {
        return;
    };
    spawn(node, tasks, Node::follow_web_accounts);
    let listener = match admin::listen::tcp(asked.listen).await {
        Ok(listener) => listener,
        Err(error) => {
            let address = asked.listen;
            return error!(%address, %error, "cannot serve the web pages: set web.listen to a free address, or to \"off\"");
        }
    };
    // The node owns the site.
    let owner = Arc::downgrade(node);
    let overrides = move || {
        owner
            .upgrade()
            .map(|it| it.unwritten_web_accounts())
            .unwrap_or_default()
    };
    let about = admin_pages::about(&node.settings.name);
    let passwords = Passwords::new(asked.passwords.clone()).with_overrides(overrides);
    let site = node
        .site
        .get_or_init(|| Site::new(about, passwords, node.stop.clone()))
        .clone();
    let fingerprint = asked.certificate.fingerprint();
    info!(address = %asked.listen, fingerprint, "web page");
    let pages = admin_pages::Pages::new(Arc::clone(node));
    let router = pages.router();
    spawn(node, tasks, |_| pages.follow());
    let certificate = OnWorkers(Arc::new(asked.certificate.clone()));
    let handshake = UnlessHeld(Arc::clone(&node.streams), certificate);
    tasks.spawn(xmpp_admin_pages::serve(listener, handshake, site, router));
}

/// Closes connections while the node holds logins, because web accounts are restored too.
struct UnlessHeld<W>(Arc<StreamContext>, W);

impl<Io: Send, Address: Send, W: Handshake<Io, Address>> Handshake<Io, Address> for UnlessHeld<W> {
    type Stream = W::Stream;
    type Caller = W::Caller;

    async fn handshake(&self, io: Io, from: Address) -> io::Result<(W::Stream, W::Caller)> {
        if self.0.holds_logins() {
            return Err(io::Error::other(HELD));
        }
        self.1.handshake(io, from).await
    }
}
