//! The client of one person, with the stanzas that it has yet to receive.
//!
//! To keep the load generator cheap, a stanza is recognised by its start tag and a text search, and
//! is never parsed into a tree.

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock, OnceLock};
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bytes::{Bytes, BytesMut};
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use xmpp_core::framer::Element;
use xmpp_core::ns;
use xmpp_tests::client::{Client, result_for};

use crate::company::content::{BOOKMARKS, DEVICES, MARKERS, METADATA, serial_in};

/// A logged-in client. Dropping it closes the stream.
pub(super) struct Desk {
    person: usize,
    stream: RefCell<Stream>,
    due: Arc<Mutex<HashMap<Due, Expected>>>,
    counts: Arc<Counts>,
}

/// The current stream of a desk.
#[derive(Clone)]
struct Stream {
    sender: mpsc::Sender<Bytes>,
    progress: Arc<Progress>,
}

/// What a desk shares with the reader of one stream.
#[derive(Default)]
struct Progress {
    /// The stanzas that the session has received (XEP-0198).
    handled: AtomicU32,
    /// Whether the end of the stream is part of the script.
    may_end: AtomicBool,
}

/// A stanza that a client must receive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Due {
    /// The presence of a person.
    Presence(u32),
    /// The last item of a person's node in [`FOLLOWED`].
    Item(u32, u8),
    /// The presence in a room of a person.
    Occupant(u32, u32),
    /// The message with this serial number: live, from an archive, or as a notification.
    Message(u64),
    /// The result of the IQ with this serial number.
    Result(u64),
    /// The server's query for the client's capabilities.
    Query,
}

struct Expected {
    step: Option<Arc<oneshot::Sender<()>>>,
    /// The number of items in a result, or its count of archived messages.
    count: Option<u32>,
}

/// Waits for stanzas to any number of clients. It is complete when the last of them has dropped its
/// reference.
pub(super) struct Step(Arc<oneshot::Sender<()>>, oneshot::Receiver<()>);

/// What all clients have received.
#[derive(Default)]
pub(super) struct Counts {
    stanzas: AtomicU64,
    surplus: AtomicU64,
    error: OnceLock<String>,
    failed: CancellationToken,
}

impl Desk {
    pub(super) fn new(person: usize, client: Client, counts: &Arc<Counts>) -> Self {
        let due = Arc::default();
        Self {
            person,
            stream: RefCell::new(Reader::new(person, &due, counts).listen(client)),
            due,
            counts: Arc::clone(counts),
        }
    }

    /// Announces that the member of this client will be killed.
    pub(super) fn expect_loss(&self) {
        let stream = self.stream.borrow();
        stream.progress.may_end.store(true, Ordering::SeqCst);
    }

    /// Waits for the end of the stream, and returns how many stanzas the session has received.
    pub(super) async fn lost(&self) -> u32 {
        let stream = self.stream.borrow().clone();
        stream.sender.closed().await;
        stream.progress.handled.load(Ordering::SeqCst)
    }

    /// Continues with a client that has resumed the session. All that was due stays due.
    pub(super) fn continue_with(&self, client: Client) {
        let reader = Reader::new(self.person, &self.due, &self.counts);
        *self.stream.borrow_mut() = reader.listen(client);
    }

    /// Without a step, only the end of the phase waits for the stanza.
    pub(super) fn expect(&self, due: Due, step: Option<&Step>, count: Option<usize>) {
        let (step, count) = (step.map(|it| Arc::clone(&it.0)), count.map(|it| it as u32));
        self.due.lock().insert(due, Expected { step, count });
    }

    /// Sends stanzas, and requests an acknowledgement (XEP-0198).
    pub(super) async fn send(&self, stanzas: String) -> Result<()> {
        let text = stanzas + "<r xmlns='" + ns::SM + "'/>";
        let sender = self.stream.borrow().sender.clone();
        sender
            .send(text.into())
            .await
            .ok()
            .context("a stream has ended")
    }

    pub(super) fn missing(&self) -> usize {
        self.due.lock().len()
    }

    pub(super) fn forget_missing(&self) -> usize {
        std::mem::take(&mut *self.due.lock()).len()
    }

    /// Names a missing stanza. With `blocks`, it is one that a step is waiting for.
    pub(super) fn example(&self, blocks: bool) -> Option<String> {
        let all = self.due.lock();
        let (due, _) = all.iter().find(|it| !blocks || it.1.step.is_some())?;
        Some(format!("person {} has not received {due:?}", self.person))
    }

    /// Closes the stream, and waits for the server to do the same.
    pub(super) async fn close(self) -> Result<()> {
        let Self { stream, due, .. } = self;
        drop(stream);
        xmpp_tests::lab::until("the stream ends", async || Arc::strong_count(&due) == 1).await
    }
}

impl Step {
    pub(super) fn new() -> Self {
        let (sender, receiver) = oneshot::channel();
        Self(Arc::new(sender), receiver)
    }

    /// Fails as soon as any client has an error.
    pub(super) async fn complete(self, counts: &Counts) -> Result<()> {
        drop(self.0);
        let waited = timeout(STALLED, counts.failed.run_until_cancelled(self.1)).await;
        counts.check()?;
        waited
            .map(drop)
            .with_context(|| format!("a step is incomplete after {STALLED:?}"))
    }
}

impl Counts {
    /// Returns and resets the number of received stanzas.
    pub(super) fn take_stanzas(&self) -> u64 {
        self.stanzas.swap(0, Ordering::Relaxed)
    }

    /// Returns and resets the number of messages that were not due.
    pub(super) fn take_surplus(&self) -> u64 {
        self.surplus.swap(0, Ordering::Relaxed)
    }

    pub(super) fn check(&self) -> Result<()> {
        match self.error.get() {
            Some(error) => bail!("{error}"),
            None => Ok(()),
        }
    }
}

/// Lives in the task of a client, as long as its stream.
struct Reader {
    person: usize,
    due: Arc<Mutex<HashMap<Due, Expected>>>,
    counts: Arc<Counts>,
    progress: Arc<Progress>,
}

impl Reader {
    fn new(person: usize, due: &Arc<Mutex<HashMap<Due, Expected>>>, counts: &Arc<Counts>) -> Self {
        Self {
            person,
            due: Arc::clone(due),
            counts: Arc::clone(counts),
            progress: Arc::default(),
        }
    }

    fn listen(self, client: Client) -> Stream {
        let progress = Arc::clone(&self.progress);
        progress.handled.store(client.handled, Ordering::SeqCst);
        let sender = client.answer(move |stanza, out| self.read(stanza, out));
        Stream { sender, progress }
    }

    fn read(&self, stanza: &Element, out: &mut BytesMut) {
        self.progress.handled.fetch_add(1, Ordering::SeqCst);
        self.counts.stanzas.fetch_add(1, Ordering::Relaxed);
        let text = str::from_utf8(stanza.bytes()).unwrap_or_default();
        let due = match (
            stanza.name(),
            &*stanza.attribute("type").unwrap_or_default(),
        ) {
            (_, "error") => return self.fail(&format!("received {text:.1500}")),
            ("presence", "") => presence(stanza),
            ("message", _) => serial_in(text)
                .map(Due::Message)
                .or_else(|| item(stanza, text)),
            ("iq", "result") => serial_in(text).map(Due::Result),
            ("iq", _) => {
                let is_query = text.contains(ns::DISCO_INFO);
                let payload = if is_query { &CAPABILITIES.1 } else { "" };
                out.extend_from_slice(result_for(stanza, payload).as_bytes());
                is_query.then_some(Due::Query)
            }
            _ => None,
        };
        let Some(due) = due else { return };
        let Some(expected) = self.due.lock().remove(&due) else {
            // Servers may repeat presences and PEP notifications. ejabberd notifies a publisher
            // twice.
            let is_surplus = match due {
                Due::Message(_) => !text.contains(MARKERS),
                Due::Result(_) => true,
                Due::Presence(_) | Due::Item(..) | Due::Occupant(..) | Due::Query => false,
            };
            self.counts
                .surplus
                .fetch_add(is_surplus.into(), Ordering::Relaxed);
            return;
        };
        if let Some(count) = expected.count {
            let archived = stanza
                .text_at(&["fin", "set", "count"])
                .and_then(|it| it.parse().ok());
            let found = archived.unwrap_or_else(|| text.matches("<item ").count());
            if found != count as usize {
                self.fail(&format!(
                    "expected {count}, but found {found} in {text:.500}"
                ));
            }
        }
    }

    fn fail(&self, what: &str) {
        self.counts
            .error
            .get_or_init(|| format!("person {} {what}", self.person));
        self.counts.failed.cancel();
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        if !self.progress.may_end.load(Ordering::SeqCst) {
            self.fail("lost the stream");
        }
    }
}

fn presence(stanza: &Element) -> Option<Due> {
    let from = stanza.attribute("from")?;
    Some(match number_after(&from, "project") {
        Some(room) => Due::Occupant(room, number_after(from.split_once('/')?.1, "user")?),
        None => Due::Presence(number_after(&from, "user")?),
    })
}

fn item(stanza: &Element, text: &str) -> Option<Due> {
    let node = FOLLOWED.iter().position(|node| text.contains(node))?;
    Some(Due::Item(
        number_after(&stanza.attribute("from")?, "user")?,
        node as u8,
    ))
}

fn number_after(address: &str, prefix: &str) -> Option<u32> {
    address
        .strip_prefix(prefix)?
        .split('@')
        .next()?
        .parse()
        .ok()
}

/// The element for presences, and the answer to the query for it (XEP-0115).
pub(super) static CAPABILITIES: LazyLock<(String, String)> = LazyLock::new(|| {
    const NODE: &str = "https://client.example.test";
    let nodes = FOLLOWED.into_iter().chain([BOOKMARKS, MARKERS]);
    let mut features: Vec<_> = nodes.map(|node| format!("{node}+notify")).collect();
    features.extend([ns::DISCO_INFO, ns::MUC, ns::RECEIPTS, ns::CHAT_MARKERS].map(String::from));
    features.sort();
    let hashed = format!("client/pc//<{}<", features.join("<"));
    let ver = BASE64_STANDARD.encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, hashed.as_bytes()));
    let features: String = features
        .iter()
        .map(|it| format!("<feature var='{it}'/>"))
        .collect();
    let (caps, info) = (ns::CAPABILITIES, ns::DISCO_INFO);
    (
        format!("<c xmlns='{caps}' hash='sha-1' node='{NODE}' ver='{ver}'/>"),
        format!(
            "<query xmlns='{info}' node='{NODE}#{ver}'><identity category='client' type='pc'/>{features}</query>"
        ),
    )
});

/// The nodes of contacts whose last items a client receives at login.
pub(super) const FOLLOWED: [&str; 3] = [DEVICES, METADATA, ns::NICK];
/// A login to the shared group takes a saturated peer more than a minute.
const STALLED: Duration = Duration::from_secs(300);
