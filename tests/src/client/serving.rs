//! A client in a task of its own.

use anyhow::Result;
use bytes::{Bytes, BytesMut};
use tokio::sync::mpsc;
use xmpp_core::framer::Element;
use xmpp_core::ns;

use super::Client;

impl Client {
    /// Hands the client to a task, which calls `heard` with each stanza and writes what is sent to
    /// it. Dropping the sender ends the session. If the stream fails, the sender is closed.
    pub fn serve(self, mut heard: impl FnMut(&Element) + Send + 'static) -> mpsc::Sender<Bytes> {
        let is_managed = self.is_managed;
        self.answer(move |stanza, out| {
            // Without XEP-0198, our server confirms deliveries with pings.
            if !is_managed
                && stanza.name() == "iq"
                && stanza.attribute("type").as_deref() == Some("get")
            {
                out.extend_from_slice(result_for(stanza, "").as_bytes());
            }
            heard(stanza);
        })
    }

    /// Like [`Self::serve`], and also writes what `heard` appends to its buffer.
    pub fn answer(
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
            self.close().await
        });
        sender
    }

    /// Ends the session, and waits for the server to close its stream.
    ///
    /// # Errors
    /// If the stream has ended before.
    pub async fn close(mut self) -> Result<()> {
        let (sm, h) = (ns::SM, self.handled);
        let last = self
            .is_managed
            .then(|| format!("<a xmlns='{sm}' h='{h}'/>"));
        self.send(&(last.unwrap_or_default() + "</stream:stream>"))
            .await?;
        // A socket that is closed with unread bytes is reset, and the server would keep the
        // session.
        while self.element().await.is_ok() {}
        Ok(())
    }
}

/// The result for a request of the server.
pub fn result_for(request: &Element, payload: &str) -> String {
    let id = request.attribute("id").unwrap_or_default();
    let to = request
        .attribute("from")
        .map(|from| format!(" to='{from}'"))
        .unwrap_or_default();
    format!("<iq type='result' id='{id}'{to}>{payload}</iq>")
}

/// The most stanzas that wait to be written by a client.
const WAITING: usize = 256;
