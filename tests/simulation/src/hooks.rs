//! Connects the hooks in the server to the machine of the node that runs now.

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures::future::BoxFuture;
use tokio::time::Instant;
use xmpp_base::system::simulation::System;
use xmpp_core::router::Level;
use xmpp_node::node::Node;
use xmpp_node::simulation::Host;
use xmpp_node_api::version::VERSION;
use xmpp_replication::consensus::handover::{LeaderDuty, Services};
use xmpp_replication::simulation::{Machine, Port, Socket};
use xmpp_store::{Database, Error};

use crate::network::{TcpListener, TcpStream};
use crate::{EPOCH, HERE, NOW, here, store};

pub(crate) struct Hooks;

impl System for Hooks {
    fn time(&self) -> SystemTime {
        // The checks also call a node while it does not run. They get the right time.
        let offset = HERE.with_borrow(|here| here.as_ref().map_or(0, |here| here.clock_offset));
        UNIX_EPOCH + Duration::from_millis((EPOCH + NOW.get()).saturating_add_signed(offset))
    }

    fn origin(&self) -> Instant {
        here(|here| here.origin)
    }

    fn cpu_time(&self) -> Duration {
        HERE.with_borrow(|here| Duration::from_millis(here.as_ref().map_or(0, |it| it.cpu_time)))
    }

    fn fill_random(&self, bytes: &mut [u8]) {
        fastrand::fill(bytes);
    }
}

impl Machine for Hooks {
    fn connect(&self, to: SocketAddr) -> BoxFuture<'static, io::Result<Box<dyn Socket>>> {
        Box::pin(async move { Ok(Box::new(TcpStream::connect(to).await?) as _) })
    }

    fn disk_delay(&self) -> Duration {
        here(|here| {
            let slow = here.random.u8(..) == 0 && here.has_slow_syncs;
            let usual = here.random.u64(if slow { 20..=200 } else { 1..=3 });
            let stall = here.disk_stalls.saturating_sub(here.now);
            Duration::from_millis(stall + here.sync_time + usual)
        })
    }

    // The checks also read the status of a node while it does not run.
    fn version(&self) -> &'static str {
        HERE.with_borrow(|here| here.as_ref().map_or(VERSION, |here| here.version))
    }

    fn newest_level(&self) -> Level {
        HERE.with_borrow(|here| here.as_ref().map_or(Level::NEWEST, |here| here.newest))
    }
}

impl Services for Hooks {
    fn reaches<'a>(&'a self, duty: &'a LeaderDuty) -> BoxFuture<'a, Option<bool>> {
        match here(|here| here.unreachable.contains(duty)) {
            // A firewall drops the packets.
            true => Box::pin(std::future::pending()),
            false => Box::pin(std::future::ready(Some(true))),
        }
    }

    fn lacks_database(&self) -> bool {
        here(|here| here.unreachable.contains(&LeaderDuty::Database))
    }
}

impl Host for Hooks {
    fn opened(&self, node: &Arc<Node>) {
        here(|here| here.node = Some(Arc::clone(node)));
    }

    fn bind(&self, address: SocketAddr) -> Box<dyn Port> {
        Box::new(TcpListener::bind(address))
    }

    fn open_store(&self, dir: &Path) -> Result<Arc<dyn Database>, Error> {
        store::open(dir)
    }

    fn store_delay(&self) -> Duration {
        store::delay()
    }
}
