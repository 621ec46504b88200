//! Carries the stream of a client in HTTP requests to one node (BOSH: XEP-0124, XEP-0206).
//!
//! Each request has at most one element. No request is repeated, so a failed one ends the stream.

use anyhow::{Context as _, Result, ensure};
use futures::StreamExt as _;
use futures::future::BoxFuture;
use futures::stream::FuturesOrdered;
use reqwest::{Client, RequestBuilder};
use tokio::io::DuplexStream;
use xmpp_core::framer::Frame;
use xmpp_core::ns;
use xmpp_core::stream::websocket::from_stream;
use xmpp_demo::site::DOMAIN;

use super::pipe::Pipe;

/// Returns the client's stream. Its first header creates the session.
pub(super) fn connect(http: Client, origin: &str) -> DuplexStream {
    let session = Session {
        http,
        url: format!("{origin}/http-bind"),
        sid: None,
        rid: 1000,
    };
    Pipe::spawn(|pipe| translate(pipe, session))
}

async fn translate(mut pipe: Pipe, mut session: Session) -> Result<()> {
    let mut open = FuturesOrdered::<BoxFuture<'static, Result<String>>>::new();
    // During the login, the server only answers, so no request needs to wait there.
    let mut is_logged_in = false;
    loop {
        tokio::select! {
            frame = pipe.frame(), if open.len() < OPEN_REQUESTS => {
                let Some(frame) = frame? else { return Ok(()) };
                match &frame {
                    // The server sends no header, but the client expects one.
                    Frame::Open(_) => pipe.deliver(&header()).await,
                    // The numbers of the requests do the work of XEP-0198.
                    Frame::Element(element) if element.ns() == ns::SM => continue,
                    Frame::Element(element) => is_logged_in |= element.name() == "iq",
                    Frame::Close => {}
                }
                open.push_back(post(session.carry(&frame)));
            }
            Some(response) = open.next() => {
                let response = response?;
                let (tag, rest) = response.split_once('>').context("an empty response")?;
                let payload = rest.strip_suffix("</body>").unwrap_or_default();
                pipe.deliver(payload).await;
                if attribute(tag, "type") == Some("terminate") {
                    ensure!(attribute(tag, "condition").is_none(), "{response}");
                    return Ok(());
                }

                if let Some(sid) = attribute(tag, "sid") {
                    session.sid = Some(sid.to_owned());
                }
                if open.is_empty() && (is_logged_in || payload.is_empty()) {
                    open.push_back(post(session.request("", "")));
                }
            }
        }
    }
}

struct Session {
    http: Client,
    url: String,
    sid: Option<String>,
    /// The number of the last request.
    rid: u64,
}

impl Session {
    /// The request for a part of the client's stream.
    fn carry(&mut self, frame: &Frame) -> RequestBuilder {
        match frame {
            Frame::Open(_) if self.sid.is_none() => {
                let wishes =
                    format!("to='{DOMAIN}' hold='1' wait='60' ver='1.6' xmpp:version='1.0'");
                self.request(&wishes, "")
            }
            Frame::Open(_) => self.request("xmpp:restart='true'", ""),
            Frame::Element(_) => self.request("", &from_stream(frame)),
            Frame::Close => self.request("type='terminate'", ""),
        }
    }

    fn request(&mut self, attributes: &str, payload: &str) -> RequestBuilder {
        self.rid += 1;
        let (bosh, xbosh, rid) = (ns::BOSH, ns::XBOSH, self.rid);
        let sid = self
            .sid
            .as_ref()
            .map(|sid| format!("sid='{sid}'"))
            .unwrap_or_default();
        let body = format!(
            "<body xmlns='{bosh}' xmlns:xmpp='{xbosh}' rid='{rid}' {sid} {attributes}>{payload}</body>"
        );
        self.http.post(self.url.as_str()).body(body)
    }
}

fn post(request: RequestBuilder) -> BoxFuture<'static, Result<String>> {
    Box::pin(async move { anyhow::Ok(request.send().await?.error_for_status()?.text().await?) })
}

fn header() -> String {
    let (client, streams) = (ns::CLIENT, ns::STREAMS);
    format!("<stream:stream xmlns='{client}' xmlns:stream='{streams}' version='1.0'>")
}

fn attribute<'a>(tag: &'a str, name: &str) -> Option<&'a str> {
    let start = format!(" {name}='");
    tag.split_once(start.as_str())?.1.split('\'').next()
}

/// One request that the server holds, and one that releases it.
const OPEN_REQUESTS: usize = 2;
