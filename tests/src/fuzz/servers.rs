//! The fuzz target for streams between servers, in both directions.

use bytes::BytesMut;
use xmpp_core::framer::{Frame, Framer, Limits};
use xmpp_core::stream::server::incoming::{
    Action, Authority, IncomingStream, Input, Pair, Refusal, Settings,
};
use xmpp_core::stream::server::outgoing::{OutgoingStream, Step};
use xmpp_core::stream::server::{DialbackSecret, header};

/// The machines of incoming and outgoing streams accept any bytes, and write only well-formed XML.
/// No stanza comes in for a pair that is not authenticated.
///
/// The first byte chooses the direction, and whether the stream begins inside TLS.
pub fn servers(data: &[u8]) {
    let Some((kind, text)) = data.split_first() else {
        return;
    };
    // Low limits, so that short inputs exceed them.
    let mut framer = Framer::for_server(Limits {
        max_depth: 6,
        max_attributes: 12,
        ..Limits::default()
    });
    framer.buffer().extend_from_slice(text);
    match kind & 2 {
        0 => incoming(&mut framer, kind & 1 == 1),
        _ => outgoing(&mut framer, kind & 1 == 1),
    }
}

/// Serves `a.test`, to a peer with a certificate for `b.test` and its subdomains.
struct Facts;

impl Authority for Facts {
    fn serves(&self, local: &str) -> bool {
        local == "a.test"
    }

    fn admits(&self, pair: &Pair) -> Result<(), Refusal> {
        let is_covered = pair.remote.ends_with("b.test");
        is_covered.then_some(()).ok_or(Refusal::Policy)
    }
}

fn incoming(framer: &mut Framer, is_secure: bool) {
    let settings = Settings {
        is_secure,
        max_stanza_bytes: 1000,
        idle_seconds: 60,
        secret: DialbackSecret::new(b"secret"),
    };
    let mut machine = IncomingStream::new(settings, "id".to_owned());
    let (mut written, mut submitted) = (String::new(), 0);
    while !machine.has_ended() {
        let input = match framer.next_frame() {
            Ok(Some(frame)) => Input::Frame(frame),
            Ok(None) => Input::Abort(None),
            Err(error) => Input::Abort(Some(error.into())),
        };
        let mut actions = Vec::new();
        machine.handle(input, &Facts, &mut actions);
        machine.handle(Input::Accepted(submitted), &Facts, &mut actions);
        if machine.has_ended() {
            machine.finish(&mut actions);
        }
        for action in actions {
            match action {
                Action::Write(text) => written += &text,
                Action::Restart => {
                    framer.reset();
                    well_formed(std::mem::take(&mut written).as_bytes());
                }
                Action::Submit { pair, stanza, .. } => {
                    let Pair { local, remote } = &machine.pairs()[pair];
                    assert!(is_secure && local == "a.test" && remote.ends_with("b.test"));
                    let domains = [&stanza.from, &stanza.to].map(|it| Some(it.as_ref()?.domain()));
                    assert_eq!(domains, [Some(remote.as_str()), Some(local.as_str())]);
                    let mut sent = BytesMut::from(header(None, None, None).as_bytes());
                    stanza.to_routed().write_to_server(&mut sent, None, b"");
                    assert_eq!(well_formed(&sent), 1, "it can be passed on");
                    submitted += 1;
                }
                _ => {}
            }
        }
    }
    well_formed(written.as_bytes());
}

fn outgoing(framer: &mut Framer, mut is_secure: bool) {
    let (mut machine, mut written) = (OutgoingStream::new("a.test", "b.test"), String::new());
    machine.open(is_secure, &mut written);
    while let Ok(Some(frame)) = framer.next_frame() {
        let mut out = String::new();
        let step = machine.handle(&frame, &mut out);
        match &step {
            Ok(Step::StartTls) => {
                is_secure = true;
                machine.open(true, &mut out);
            }
            Ok(Step::Dialback(_)) => machine.dialback("key", &mut out),
            _ => {}
        }
        assert!(is_secure || !matches!(step, Ok(Step::Dialback(_) | Step::Established(_))));
        if matches!(step, Ok(Step::StartTls | Step::Restart)) {
            framer.reset();
            well_formed(std::mem::take(&mut written).as_bytes());
        }
        written += &out;
        if matches!(step, Ok(Step::Closed) | Err(_)) {
            break;
        }
    }
    well_formed(written.as_bytes());
}

/// Checks the beginning of a stream, and returns the number of its elements.
fn well_formed(stream: &[u8]) -> usize {
    let mut framer = Framer::for_server(Limits::NONE);
    framer.buffer().extend_from_slice(stream);
    let frames = std::iter::from_fn(|| framer.next_frame().expect("well-formed output"));
    let elements = frames.filter(|it| matches!(it, Frame::Element(_))).count();
    assert!(framer.is_empty(), "the output ends with a whole frame");
    elements
}
