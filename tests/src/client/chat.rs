//! What the benchmarks ask of the services for chat: the roster, pages and counts of the archive
//! (XEP-0313), and uploads (XEP-0363).

use std::net::SocketAddr;

use anyhow::{Context as _, Result, ensure};
use rustls::pki_types::ServerName;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use xmpp_core::framer::Element;
use xmpp_core::ns;
use xmpp_demo::site::DOMAIN;

use super::Client;

impl Client {
    /// The number of users that a search finds (XEP-0055).
    pub async fn search_users(&mut self, text: &str) -> Result<usize> {
        let query = format!(
            "<query xmlns='{}'><x xmlns='{}' type='submit'><field var='search'><value>{text}</value></field></x></query>",
            ns::USER_SEARCH,
            ns::FORM
        );
        let attributes = format!("type='set' to='search.{DOMAIN}'");

        let (_, result) = self.ask(&attributes, &query).await?;
        Ok(std::str::from_utf8(result.bytes())?
            .matches("<item>")
            .count())
    }

    /// Fetches the roster, and counts the contacts with subscriptions in both directions.
    pub async fn mutual_contacts(&mut self) -> Result<usize> {
        let query = format!("<query xmlns='{}'/>", ns::ROSTER);
        let (_, roster) = self.ask("type='get'", &query).await?;
        let roster = std::str::from_utf8(roster.bytes())?;
        Ok(roster.matches("subscription='both'").count())
    }

    /// The number of messages in the archive of the user.
    pub async fn archived(&mut self) -> Result<u64> {
        self.count("").await
    }

    /// The number of messages in the archive with this address.
    pub async fn archived_in(&mut self, archive: &str) -> Result<u64> {
        self.count(&format!("to='{archive}'")).await
    }

    async fn count(&mut self, to: &str) -> Result<u64> {
        let (_, end) = self.query(to, "<max>0</max>").await?;
        let count = end.text_at(&["fin", "set", "count"]);
        Ok(count.with_context(|| format!("{end:?}"))?.parse()?)
    }

    /// The bodies of so many archived messages before the one with this id.
    pub async fn page(&mut self, messages: u64, before: &str) -> Result<Vec<String>> {
        let set = format!("<max>{messages}</max><before>{before}</before>");
        let body = |result: &Element| {
            let body = result.text_at(&["result", "forwarded", "message", "body"]);
            Ok(body.context("a result without a body")?.into_owned())
        };
        self.query("", &set).await?.0.iter().map(body).collect()
    }

    /// Gets a slot, and sends a file to this port for browsers.
    pub async fn upload(&mut self, to: SocketAddr, file: &[u8]) -> Result<()> {
        let size = file.len();
        let request =
            format!("<request xmlns='urn:xmpp:http:upload:0' filename='a.bin' size='{size}'/>");
        let (_, slot) = self
            .ask(&format!("type='get' to='upload.{DOMAIN}'"), &request)
            .await?;
        let slot = String::from_utf8_lossy(slot.bytes()).replace("&amp;", "&");
        let url = slot.split_once("<put ").context("no slot")?.1;
        let target = &url[url.find("/upload/").context("no URL")?..];
        let target = target.split(['\'', '"']).next().unwrap_or(target);
        let (name, socket) = (ServerName::try_from(DOMAIN)?, TcpStream::connect(to).await?);
        let mut stream = self.all.tls.connect(name, socket).await?;
        let head =
            format!("PUT {target} HTTP/1.1\r\nHost: {DOMAIN}\r\nContent-Length: {size}\r\n\r\n");
        stream.write_all(head.as_bytes()).await?;
        stream.write_all(file).await?;
        stream.flush().await?;
        let mut status = [0; 12];
        stream.read_exact(&mut status).await?;
        ensure!(status.ends_with(b"201"), "{}", status.escape_ascii());
        Ok(())
    }

    async fn query(&mut self, to: &str, set: &str) -> Result<(Vec<Element>, Element)> {
        let rsm = ns::RESULT_SET;
        let query = format!("<query xmlns='urn:xmpp:mam:2'><set xmlns='{rsm}'>{set}</set></query>");
        self.ask(&format!("type='set' {to}"), &query).await
    }

    /// Sends an IQ, and returns the stanzas that come before its result, and the result.
    ///
    /// # Errors
    /// If the answer is an error, or the stream ends.
    pub async fn ask(
        &mut self,
        attributes: &str,
        payload: &str,
    ) -> Result<(Vec<Element>, Element)> {
        self.send(&format!("<iq id='q' {attributes}>{payload}</iq>"))
            .await?;
        let mut before = Vec::new();
        loop {
            let stanza = self.stanza().await?;
            if stanza.name() == "iq" && stanza.attribute("id").as_deref() == Some("q") {
                let is_result = stanza.attribute("type").as_deref() == Some("result");
                ensure!(is_result, "{stanza:?}");
                return Ok((before, stanza));
            }
            before.push(stanza);
        }
    }
}
