//! A client in a task of its own.

use bytes::{Bytes, BytesMut};
use tokio::sync::mpsc;
use xmpp_core::framer::Element;
use xmpp_core::ns;

use super::Client;

impl Client {
    /// Hands the client to a task, which calls `heard` with each stanza and writes what is sent to it. Dropping the sender
    /// ends the session. If the stream fails, the sender is closed.
    pub fn serve(self, mut heard: impl FnMut(&Element) + Send + 'static) -> mpsc::Sender<Bytes> {
        self.answer(move |stanza, _| heard(stanza))
    }

    /// Like [`Self::serve`], and also writes what `heard` appends to its buffer.
    pub(crate) fn answer(
        mut self,
        mut heard: impl FnMut(&Element, &mut BytesMut) + Send + 'static,
    ) -> mpsc::Sender<Bytes> {
        let (sender, mut waiting) = mpsc::channel::<Bytes>(WAITING);
        tokio::spawn(async move {
            let mut batch = Vec::new();
            loop {
                tokio::select! {
                    count = waiting.recv_many(&mut batch, WAITING) => match count {
                        0 => break,
                        _ => {
                            self.unwritten.extend(batch.drain(..));
                            self.write().await?;
                        }
                    },
                    stanza = self.stanza() => heard(&stanza?, &mut self.unwritten),
                }
            }
            let (sm, h) = (ns::SM, self.handled);
            self.send(&format!("<a xmlns='{sm}' h='{h}'/></stream:stream>"))
                .await?;
            // A socket that is closed with unread bytes is reset, and the server would keep the session.
            while self.element().await.is_ok() {}
            anyhow::Ok(())
        });
        sender
    }
}

/// The most stanzas that wait to be written by a client.
const WAITING: usize = 256;
