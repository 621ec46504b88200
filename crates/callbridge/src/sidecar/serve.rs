//! The task of the side-car, which moves stanzas between the bridge and the local component.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use xmpp_protocol::error::{StanzaCondition, StreamCondition, StreamError};
use xmpp_protocol::framer::Frame;
use xmpp_protocol::ns;
use xmpp_protocol::stanza::Stanza;

use super::barrier::{Barrier, Pong};
use super::local::{Local, LocalError};
use super::privileges::Privileges;
use super::{Arrival, Settings};
use crate::bridge::{Bridge, Incoming, Receiver};
use crate::connect::now;
use crate::error::TrySendError;

pub(super) struct Serving {
    pub(super) bridge: Bridge,
    pub(super) receiver: Receiver,
    pub(super) barrier: Barrier,
    pub(super) settings: Arc<Settings>,
    pub(super) absence: Duration,
    pub(super) arrivals: mpsc::Receiver<Arrival>,
    /// The last seen value of [`Bridge::counts_from`].
    pub(super) counts_from: u32,
    pub(super) privileges: Privileges,
}

impl Serving {
    /// Serves one component after the other until `shutdown`.
    pub(super) async fn run(mut self, shutdown: &CancellationToken) {
        loop {
            let local = tokio::select! {
                local = self.next_local() => local,
                () = shutdown.cancelled() => return,
            };
            let Some(Arrival { mut local, _turn }) = local else {
                return;
            };
            self.barrier.connected();
            self.bridge.set_unconfirmed(false);
            tracing::info!("local component connected");
            let error = tokio::select! {
                error = self.serve(&mut local) => error,
                () = shutdown.cancelled() => StreamCondition::SystemShutdown.into(),
            };
            tracing::info!(%error, "local component disconnected");
            local.refuse(error).await;
        }
    }

    /// Waits for a component. After `absence`, all kept and new stanzas are answered with an error.
    async fn next_local(&mut self) -> Option<Arrival> {
        if let Ok(local) = tokio::time::timeout(self.absence, self.arrivals.recv()).await {
            return local;
        }
        tracing::warn!(
            "the local component is not connected; incoming stanzas are returned with errors"
        );
        loop {
            while let Some(incoming) = self.barrier.pop() {
                if incoming.receipt.generation() < self.bridge.counts_from() {
                    continue;
                }
                if let Some(reply) = absent_reply(&incoming) {
                    // The wait for space is below, where a component may arrive meanwhile.
                    if let Err(TrySendError::Full(_)) = self.bridge.try_send(reply) {
                        self.barrier.unpop(incoming);
                        break;
                    }
                }
                self.bridge.confirm(incoming.receipt);
            }
            let full = self.barrier.first_bytes();
            tokio::select! {
                local = self.arrivals.recv() => return local,
                // This reads on without space too, since acknowledgements, which make space, follow
                // in the same stream.
                incoming = self.receiver.recv() => self.keep(incoming?),
                () = self.bridge.has_room_for(full.unwrap_or(0)), if full.is_some() => (),
            }
        }
    }

    async fn serve(&mut self, local: &mut Local) -> LocalError {
        match self.exchange(local).await {
            Ok(()) => LocalError::Closed,
            Err(error) => error,
        }
    }

    async fn exchange(&mut self, local: &mut Local) -> Result<(), LocalError> {
        local.welcome().await?;
        let mut out = self.privileges.repeat(self.bridge.counts_from());
        let mut batch: Vec<Incoming> = Vec::new();
        // A stanza that the full window of the bridge refused. Reading stops until the bridge
        // accepts it.
        let mut stalled: Option<Bytes> = None;
        let mut timer = pin!(tokio::time::sleep(Duration::ZERO));
        loop {
            while stalled.is_none()
                && let Some(frame) = local.framer.next_frame().map_err(StreamError::from)?
            {
                stalled = self.take(local, frame)?;
            }
            self.drop_void();
            if out.len() < WRITE_BYTES {
                self.barrier.fill(&mut out, 2 * WRITE_BYTES, now());
            }
            if let Some(deadline) = self.barrier.deadline() {
                timer.as_mut().reset(Instant::from_std(deadline));
            }
            let timed = self.barrier.deadline().is_some();
            let (mut reader, mut writer) = local.stream.split();
            let buffer = local.framer.buffer();
            if buffer.capacity() - buffer.len() < READ_BYTES / 4 {
                buffer.reserve(READ_BYTES);
            }
            let stalled_bytes = stalled.as_ref().map_or(0, Bytes::len);
            tokio::select! {
                read = reader.read_buf(buffer), if stalled.is_none() => {
                    if read? == 0 {
                        return Ok(());
                    }
                }
                wrote = writer.write_buf(&mut out), if !out.is_empty() => {
                    wrote?;
                    if out.is_empty() {
                        self.confirm(|barrier| barrier.drained());
                    }
                }
                // This receives without space too while the component waits, since
                // acknowledgements, which let it continue, follow in the same stream.
                count = self.receiver.recv_many(&mut batch, self.barrier.capacity()),
                    if self.barrier.has_capacity() || stalled.is_some() => {
                    if count == 0 {
                        return Err(StreamCondition::SystemShutdown.into());
                    }
                    let present = self.bridge.counts_from();
                    let current = batch.drain(..).filter(|incoming| incoming.receipt.generation() >= present);
                    current.for_each(|incoming| self.keep(incoming));
                }
                () = self.bridge.has_room_for(stalled_bytes), if stalled.is_some() => {
                    if let Some(stanza) = stalled.take() {
                        stalled = self.to_bridge(stanza)?;
                        self.barrier.listened(now());
                    }
                }
                // A component that does not read is busy, so its reply is checked later. While we
                // do not read, a reply may wait unseen.
                () = &mut timer, if timed && out.is_empty() && stalled.is_none() => {
                    if self.barrier.check_ping_timeout(now()) {
                        tracing::warn!("the local component does not answer pings; stanzas count as delivered once they are written");
                        self.bridge.set_unconfirmed(true);
                        self.confirm(|barrier| barrier.drained());
                    }
                }
            }
        }
    }

    fn keep(&mut self, incoming: Incoming) {
        self.privileges.observe(&incoming);
        self.barrier.push(incoming);
    }

    /// Drops stanzas that the cluster has answered itself.
    fn drop_void(&mut self) {
        let present = self.bridge.counts_from();
        if self.counts_from != present {
            self.counts_from = present;
            self.barrier
                .drop_void(|receipt| receipt.generation() >= present);
        }
    }

    /// Processes a frame of the component. Returns the stanza if the bridge has no space for it.
    fn take(&mut self, local: &Local, frame: Frame) -> Result<Option<Bytes>, LocalError> {
        let element = match frame {
            Frame::Element(element) => element,
            Frame::Close => return Err(LocalError::Closed),
            Frame::Open(_) => return Err(StreamCondition::NotWellFormed.into()),
        };
        if let Pong::Proves(receipt) = self.barrier.pong(&element) {
            self.confirm(|_| receipt);
            self.bridge.set_unconfirmed(false);
            return Ok(None);
        }
        self.to_bridge(local.to_cluster(&element, &self.settings.jid)?)
    }

    fn to_bridge(&self, stanza: Bytes) -> Result<Option<Bytes>, LocalError> {
        match self.bridge.try_send(stanza) {
            Ok(_) => Ok(None),
            Err(TrySendError::Full(stanza)) => Ok(Some(stanza)),
            Err(TrySendError::Stopped) => Err(StreamCondition::SystemShutdown.into()),
            Err(TrySendError::NotAStanza(_)) => Err(StreamCondition::UnsupportedStanzaType.into()),
        }
    }

    fn confirm(&mut self, proven: impl FnOnce(&mut Barrier) -> Option<crate::session::Receipt>) {
        if let Some(receipt) = proven(&mut self.barrier) {
            self.bridge.confirm(receipt);
        }
    }
}

/// The error for a stanza to a missing component.
fn absent_reply(incoming: &Incoming) -> Option<Bytes> {
    let stanza = Stanza::parse(incoming.element(), None, ns::COMPONENT_ACCEPT, "").ok()??;
    let text = "the component is not connected; the stanza may not have been read";
    let reply = stanza
        .to_routed()
        .error_reply(StanzaCondition::RemoteServerTimeout, Some(text))
        .filter(|it| it.bytes.len() <= crate::config::MAX_REPLY_BYTES)?;
    Some(reply.bytes)
}

/// Buffer space for one read, in bytes.
const READ_BYTES: usize = 64 * 1024;
/// More stanzas are prepared while fewer bytes than this wait to be written.
const WRITE_BYTES: usize = 32 * 1024;
