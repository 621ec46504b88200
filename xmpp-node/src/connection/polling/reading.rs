//! Reads the payloads of requests, in order and at the pace at which a socket would be read.

use tokio::time::Instant;
use xmpp_core::error::StreamCondition;
use xmpp_core::framer::Frame;
use xmpp_core::router::{Command, MAX_OPEN_REQUESTS, Poll};
use xmpp_core::stream::bosh::{self, INACTIVITY_TIMEOUT, Purpose};
use xmpp_core::stream::{Action, Input};

use super::PolledStream;
use crate::connection::MAX_UNREAD_BYTES;
use crate::connection::session::ServedSession;

impl PolledStream {
    /// Reads as much of the next request as the stream may take now. Returns whether that request
    /// is read to its end.
    pub(super) fn read(&mut self) -> bool {
        let is_exhausted = self.begin() && self.frames();
        let connection = &mut *self.connection;
        connection.session.submit(&connection.context.proposals);

        if let Some(login) = self.login.as_mut().filter(|_| connection.authenticated)
            && login.unauthenticated.take().is_some()
        {
            connection.negotiate_by = Instant::now() + login.handshake;
        }

        let Some((rid, purpose)) = self.reading.take_if(|_| is_exhausted) else {
            return false;
        };
        if !connection.framer.is_empty() {
            self.close(StreamCondition::NotWellFormed);
        } else if purpose == Purpose::Terminate {
            self.confirm_last_response();
            self.connection.input(Input::Frame(Frame::Close));
        } else {
            self.finish(rid);
        }
        true
    }

    /// Puts the next request into the framer, unless one is there. Returns whether one is there
    /// now.
    fn begin(&mut self) -> bool {
        if self.reading.is_some() {
            return true;
        }
        if !self.connection.may_read(Instant::now()) {
            return false;
        }
        let Some(request) = self.requests.begin() else {
            return false;
        };
        self.reading = Some((request.rid, request.purpose));

        let text = match (request.purpose, &self.login) {
            (Purpose::Open, Some(login)) => &login.creation.header,
            (Purpose::Open, None) => {
                self.close(StreamCondition::BadFormat);
                return false;
            }
            (Purpose::Exchange | Purpose::Terminate | Purpose::Invalid(_), _) => &request.payload,
        };

        let connection = &mut *self.connection;
        connection
            .framer
            .buffer()
            .extend_from_slice(text.as_bytes());
        // An empty request costs a command in the log, too.
        if text.is_empty()
            && let ServedSession::Bound(bound) = &mut connection.session
        {
            bound.rate_limit.took_stanza();
        }
        true
    }

    /// Passes frames to the stream machine while it takes them. Returns whether there are no more,
    /// and no stanza waits for its reservation.
    fn frames(&mut self) -> bool {
        while self.connection.may_read(Instant::now()) || self.may_judge_ahead() {
            let connection = &mut *self.connection;
            let before = connection.framer.buffer().len();
            let next = connection.framer.next_frame();
            connection
                .session
                .read(before - connection.framer.buffer().len());
            match next {
                Ok(None) => return true,
                Ok(Some(frame)) => self.frame(frame),
                Err(error) => connection.close(connection.framer.refusal(error)),
            }
            let connection = &mut *self.connection;
            if connection.session.is_full() {
                connection.session.submit(&connection.context.proposals);
            }
        }

        // Only responses empty this buffer, and the request gets none before it is read.
        if self.connection.out.len() > MAX_UNREAD_BYTES {
            self.close(StreamCondition::PolicyViolation);
        }
        false
    }

    fn may_judge_ahead(&mut self) -> bool {
        let connection = &mut *self.connection;
        matches!(&connection.session, ServedSession::Bound(it) if it.may_judge_ahead())
            && !connection.finished
            && connection.framer.buffer().starts_with(b"<message ")
    }

    fn frame(&mut self, frame: Frame) {
        let connection = &mut *self.connection;
        if let Frame::Element(element) = &frame
            && let Some(refusal) = bosh::refuse_stream_management(element)
        {
            return connection.perform(Action::Write(refusal));
        }
        if self.skip == 0 {
            return connection.input(Input::Frame(frame));
        }

        // Only the machine knows which elements are stanzas for the log.
        let mut actions = Vec::new();
        connection.machine.handle(Input::Frame(frame), &mut actions);
        for action in actions {
            match action {
                Action::Submit { .. } => self.skip = self.skip.saturating_sub(1),
                action => connection.perform(action),
            }
        }
    }

    /// All stanzas of this request are proposed.
    fn finish(&mut self, rid: u64) {
        self.requests.finish();
        self.skip = 0;
        let connection = &mut *self.connection;
        connection.framer.release();

        let written = std::mem::take(&mut connection.out.bytes);
        if !written.is_empty() {
            let login = self.login.as_deref_mut();
            let response = match login.and_then(|it| Some((it.sid.take()?, &it.creation))) {
                Some((sid, creation)) => bosh::created(&sid, creation, &written),
                None => bosh::response(&written),
            };
            self.written.push_back((rid, response));
        }
        self.written.retain(|(of, _)| rid - of <= MAX_OPEN_REQUESTS);

        let ServedSession::Bound(bound) = &mut connection.session else {
            return;
        };
        let session = bound.session;
        let stream = bound.stream;
        let wait = self.wait;
        let proposals = &connection.context.proposals;

        if self.login.take().is_some() {
            // A client notices a silent node only when a request has had its time.
            let seconds = u32::from(wait) + INACTIVITY_TIMEOUT.as_secs() as u32;
            proposals.propose(&Command::DetachTimeout {
                session,
                stream,
                seconds,
            });
            bound.enable(proposals);
        }

        let step = Poll::Request { rid, wait };
        proposals.propose(&Command::Poll {
            session,
            stream,
            step,
        });
    }

    /// No further request will confirm the last response. Its messages would be stored for the
    /// user, who has read them.
    fn confirm_last_response(&mut self) {
        let end = self
            .connection
            .with_session(|_, session| session.responded());
        let is_known = self.receipt.is_signed() && self.recording.is_none();
        if is_known && let ServedSession::Bound(bound) = &mut self.connection.session {
            bound.acknowledge = end;
        }
    }
}
