//! Fuzz targets for everything that reads input from strangers. Each function panics on a defect.
//! `make fuzz` calls them with generated input, and a test with all inputs in `fuzz/corpus`.

mod servers;

use rxml::{Parse as _, WithOptions as _};
use xmpp_core::error::{StreamCondition, StreamError};
use xmpp_core::framer::{Frame, FrameError, Framer, Limits};
use xmpp_core::jid::Jid;
use xmpp_core::router::{Level, SessionId};
use xmpp_core::scram::{Channel, ClientFirst, Credentials, Exchange, Mechanism};
use xmpp_core::stream::client::ClientStream;
use xmpp_core::stream::component::ComponentStream;
use xmpp_core::stream::starttls::{StartTls, Step};
use xmpp_core::stream::{Action, Anonymous, FoundUser, Input, Server};
use xmpp_node_api::admin::Request;

pub use self::servers::servers;

/// A fuzz target. It panics on a defect.
pub type Target = fn(&[u8]);

/// All targets with the names of their corpora.
pub const TARGETS: [(&str, Target); 7] = [
    ("framer", framer),
    ("rxml", rxml),
    ("streams", streams),
    ("servers", servers),
    ("scram", scram),
    ("peer_frames", peer_frames),
    ("admin", admin),
];

const HEADER: &[u8] = b"<stream:stream xmlns='jabber:component:accept' xmlns:stream='http://etherx.jabber.org/streams' to='a.b'>";

fn frames<'a>(pieces: impl Iterator<Item = &'a [u8]>) -> (Vec<Frame>, Option<FrameError>) {
    let mut framer = Framer::new(Limits::default());
    let mut found = Vec::new();
    for piece in pieces {
        framer.buffer().extend_from_slice(piece);
        loop {
            match framer.next_frame() {
                Ok(Some(frame)) => found.push(frame),
                Ok(None) => break,
                Err(error) => return (found, Some(error)),
            }
        }
    }
    (found, None)
}

/// The framer returns the same frames however the bytes are split.
pub fn framer(data: &[u8]) {
    let Some((size, text)) = data.split_first() else {
        return;
    };
    let whole = frames([text].into_iter());
    let split = frames(text.chunks(usize::from(*size).max(1)));
    assert_eq!(whole, split);
}

/// rxml, a strict parser, accepts everything that the framer accepts.
pub fn rxml(data: &[u8]) {
    let (found, _) = frames([HEADER, data].into_iter());
    let mut accepted = HEADER.to_vec();
    for frame in &found {
        match frame {
            Frame::Element(element) => accepted.extend_from_slice(element.bytes()),
            Frame::Close => accepted.extend_from_slice(b"</stream:stream>"),
            Frame::Open(_) => {}
        }
    }
    // rxml 0.14 expects normalised line ends (XML 1.0, 2.11).
    for byte in &mut accepted {
        if *byte == b'\r' {
            *byte = b'\n';
        }
    }
    let options = rxml::Options {
        max_token_length: 1 << 20,
        ..rxml::Options::default()
    };
    let mut parser = rxml::Parser::with_options(options);
    let mut rest = &accepted[..];
    loop {
        match parser.parse(&mut rest, false) {
            Ok(Some(_)) => {}
            Ok(None) | Err(rxml::error::EndOrError::NeedMoreData) => return,
            Err(rxml::error::EndOrError::Error(error)) => {
                panic!(
                    "rxml: {error}: {}",
                    String::from_utf8_lossy(&accepted[HEADER.len()..])
                )
            }
        }
    }
}

fn server() -> Server {
    Server {
        domain: "a.b".to_owned(),
        resume_seconds: 30,
        max_stanza_bytes: 262_144,
        max_unauthenticated_bytes: 65_536,
        idle_seconds: 30,
        plain: true,
        anonymous: Anonymous::Admitted,
        level: Level::NEWEST,
        capabilities: String::new(),
    }
}

/// The answer of a node to an action of the stream machine.
fn answer(action: &Action) -> Option<Input> {
    let bound = |name: &str| Input::Bound {
        session: SessionId(7),
        name: Jid::parse(name).expect("an address"),
        accepted: 0,
        base: 0,
    };
    match action {
        Action::Verify { presented, .. } => {
            Some(Input::Verified((presented.len() < 40).then_some(1)))
        }
        Action::Lookup { user } => Some(Input::Credentials(Box::new(FoundUser {
            credentials: Credentials::decoy(b"secret", user),
            generation: Some(1),
        }))),
        Action::CheckPassword { password, .. } => Some(Input::PasswordChecked(
            (password.expose().len() > 1).then_some(1),
        )),
        Action::Bind { .. } => Some(bound("a.b")),
        Action::BindResource { .. } | Action::BindTemporary { .. } | Action::Resume { .. } => {
            Some(bound("u@a.b/r"))
        }
        Action::Enable { .. } => Some(Input::Enabled {
            accepted: 0,
            base: 0,
            resume_seconds: 30,
        }),
        _ => None,
    }
}

/// The stream machines accept any bytes, and end at most once.
pub fn streams(data: &[u8]) {
    let Some((kind, text)) = data.split_first() else {
        return;
    };
    let mut framer = Framer::new(Limits::default());
    framer.buffer().extend_from_slice(text);
    if *kind % 3 == 2 {
        return starttls(&mut framer);
    }
    let id = || "0123456789abcdef".to_owned();
    let mut component = ComponentStream::new(server(), id());
    let user = Jid::parse("u@a.b").expect("an address");
    let mut client = ClientStream::new(server(), [7; 32], channel(), &[user]);
    let (mut finished, mut taken) = (false, 0);
    while !finished {
        let input = match framer.next_frame() {
            Ok(Some(frame)) => Input::Frame(frame),
            Ok(None) => break,
            Err(error) => Input::Close(error.into()),
        };
        let mut inputs = vec![input];
        while let Some(input) = inputs.pop() {
            let mut actions = Vec::new();
            match kind % 3 {
                0 => component.handle(input, &mut actions),
                _ => client.handle(input, &mut actions),
            }
            for action in actions {
                inputs.extend(answer(&action));
                match action {
                    Action::Restart => framer.reset(),
                    Action::Submit { stanza, reject, .. } => {
                        let routed = stanza.to_routed();
                        assert!(!routed.bytes.is_empty());
                        taken += u64::from(reject.is_none());
                        inputs.push(Input::Accepted(taken));
                    }
                    Action::Finish { .. } => {
                        assert!(!finished, "a stream ends once");
                        finished = true;
                    }
                    _ => {}
                }
            }
        }
    }
}

fn starttls(framer: &mut Framer) {
    let mut machine = StartTls::new("a.b".to_owned(), "id".to_owned());
    let mut out = String::new();
    loop {
        match framer.next_frame() {
            Ok(Some(frame)) if machine.handle(&frame, &mut out) == Step::Continue => {}
            Ok(_) => return,
            Err(_) => {
                return machine.close(&StreamError::new(StreamCondition::BadFormat), &mut out);
            }
        }
    }
}

fn channel() -> Channel {
    Channel {
        exporter: Some(vec![1; 32]),
        end_point: None,
    }
}

/// The first and the final SCRAM message of a client, separated by a zero byte.
pub fn scram(data: &[u8]) {
    let Some((at, text)) = data.split_first() else {
        return;
    };
    let mut messages = text.splitn(2, |byte| *byte == 0);
    let first = messages.next().unwrap_or_default();
    let Ok(first) = ClientFirst::parse(first) else {
        return;
    };
    let mechanism = Mechanism::ALL[usize::from(*at) % Mechanism::ALL.len()];
    let credentials = Credentials::decoy(b"secret", &first.name);
    let begun = Exchange::begin(mechanism, first, &credentials, true, &channel(), "nonce");
    if let (Ok((exchange, _)), Some(last)) = (begun, messages.next()) {
        assert!(
            exchange.finish(last).is_err(),
            "nobody knows a password of decoys"
        );
    }
}

/// Frames of the peer protocol.
pub fn peer_frames(data: &[u8]) {
    if let Ok(frames) = xmpp_replication::peer::count_frames(data) {
        assert!(frames * 14 <= data.len());
    }
}

/// Requests of the admin API. The first byte selects the request.
pub fn admin(data: &[u8]) {
    let Some((at, body)) = data.split_first() else {
        return;
    };
    let name = Request::NAMES[usize::from(*at) % Request::NAMES.len()];
    if let Ok(request) = Request::parse(name, body) {
        let _ = request.validation_error();
        assert_eq!(request.name(), name);
    }
}
