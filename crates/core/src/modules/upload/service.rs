//! The service at `upload.` before each domain of users: its discovery, and requests for slots
//! (XEP-0363, 3 to 5).
//!
//! A bridge, rooms or users that have that domain come first, so an administrator can keep a
//! service of another maker.
//!
//! From level 6 on, a bridge gets slots in its own name, whichever of its JIDs asks. It acts for
//! many people, so it has [`BRIDGE_QUOTAS`] daily quotas. All bridges together may use half of the
//! space, so that users keep the other half.

use super::slots::{self, MAX_USER_SLOTS};
use super::uploaders::Usage;
use super::usage::{self, DAY, day_of};
use super::{FileId, Head, Settings, THIS, takes_part, uploads};
use crate::data_form::{DataForm, Field};
use crate::error::StanzaCondition;
use crate::module::{Envelope, Outcome};
use crate::modules::disco::{features, identity};
use crate::modules::{clock, shares};
use crate::ns;
use crate::router::{Effects, Level, Priority, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::{Xml, element};

pub(super) const NS: &str = "urn:xmpp:http:upload:0";
const LABEL: &str = "upload.";
/// The longest request. That for a slot in the bucket is kept until it is signed.
const MAX_REQUEST_BYTES: usize = 8 << 10;
/// The bytes that the rows of a file take besides its name and content. They count as rows, since
/// the quota of files would allow millions of tiny ones.
const ROW_BYTES: u64 = 256;
const BRIDGE_QUOTAS: u64 = 10;

/// The condition, the text and the further element of an error.
struct SlotError(StanzaCondition, &'static str, Xml);

/// The service that a domain of users lists in service discovery.
pub(super) fn listed(router: &Router, domain: &str) -> Option<String> {
    uploads(router).settings()?;
    Some(address(domain)).filter(|it| is_served(router, it))
}

/// The domain of the service for a domain of users.
pub fn address(domain: &str) -> String {
    format!("{LABEL}{domain}")
}

/// Whether the service has this domain while uploads are enabled.
pub fn is_served(router: &Router, name: &str) -> bool {
    let above = name.strip_prefix(LABEL);
    above.is_some_and(|it| router.is_local(it)) && !router.is_domain_taken(name)
}

/// Answers a stanza, if it goes to the service.
pub(super) fn answer(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
    if !is_served(cx, envelope.domain) {
        return None;
    }
    let settings = uploads(cx).settings()?;
    let stanza = envelope.stanza;
    let is_get = stanza.kind == Kind::Iq
        && stanza.stanza_type().as_deref() == Some("get")
        && stanza.to().as_deref() == Some(envelope.domain);
    let (name, namespace) = stanza.payload().filter(|_| is_get).unwrap_or_default();
    Some(match (name, namespace.as_deref().unwrap_or_default()) {
        ("query", ns::DISCO_INFO | ns::DISCO_ITEMS)
            if stanza.payload_attribute("node").is_some() =>
        {
            Outcome::Error(StanzaCondition::ItemNotFound)
        }
        ("query", ns::DISCO_INFO) => Outcome::Result(describe(settings)),
        ("query", ns::DISCO_ITEMS) => Outcome::Result(element("query").ns(ns::DISCO_ITEMS).empty()),
        ("request", NS) => {
            let settings = settings.clone();
            request(cx, envelope, &settings).unwrap_or_else(|SlotError(condition, text, more)| {
                let text = cx.error_text(condition, Some(text));
                let error = stanza.error_reply_with(condition, text.as_deref(), &more);
                error.map_or(Outcome::Discarded, Outcome::Bounce)
            })
        }
        _ => Outcome::Error(StanzaCondition::ServiceUnavailable),
    })
}

fn describe(settings: &Settings) -> Xml {
    let size = Field::new("max-file-size", "text-single", "").value(settings.file_bytes);
    element("query").ns(ns::DISCO_INFO).children([
        identity("store", "file", Some("HTTP File Upload")),
        features([ns::DISCO_INFO, ns::DISCO_ITEMS, NS]),
        DataForm::result(NS).with([size]).xml(),
    ])
}

fn request(
    cx: &mut Effects<'_>,
    envelope: &Envelope<'_>,
    settings: &Settings,
) -> Result<Outcome, SlotError> {
    let refusal = |condition, text| SlotError(condition, text, Xml::default());
    let sender = cx
        .jid_of(envelope.sender)
        .filter(|it| match envelope.origin.is_client() {
            true => !cx.is_temporary(envelope.sender),
            false => cx.level() >= Level::BRIDGE_UPLOADS && cx.bridge(it.domain()).is_some(),
        });
    let sender = sender.ok_or_else(|| {
        refusal(
            StanzaCondition::Forbidden,
            "only registered users may upload files",
        )
    })?;
    let owner = sender.bare_str();
    let user = sender.entity();
    let head = read(envelope.stanza, settings)?;

    let state = uploads(cx);
    // A clock that went back must not add to a day that has expired.
    let time = clock::creation_time(cx).max(u64::from(state.first_day) * DAY);
    let day = day_of(time);
    let own = usage::of(cx, owner);
    let quotas = if user.is_some() { 1 } else { BRIDGE_QUOTAS };
    let today = own.map_or(0, |it| it.bytes_of(day));
    let wait = |text| refusal(StanzaCondition::ResourceConstraint, text);
    if today.saturating_add(head.size) > settings.daily_bytes.saturating_mul(quotas) {
        let tomorrow =
            jiff::Timestamp::from_millisecond(((u64::from(day) + 1) * DAY).cast_signed());
        let retry = element("retry")
            .ns(NS)
            .attr("stamp", tomorrow.unwrap_or(jiff::Timestamp::MAX));
        let text = "you have reached your quota for today";
        return Err(SlotError(
            StanzaCondition::ResourceConstraint,
            text,
            retry.empty(),
        ));
    }
    let total = super::total_bytes(cx, settings);
    if state.bytes(head.in_bucket).saturating_add(head.size) > total {
        return Err(wait("the server has no space for further files"));
    }
    let announced = state.slots.values().filter(|it| !it.head.in_bucket);
    let announced = announced.map(|it| it.head.size);
    if !head.in_bucket && !shares::has_disk_space_for_files(cx, announced.chain([head.size])) {
        return Err(wait(
            "the disks of the server have no space for further files",
        ));
    }
    let of_bridges: u64 = usage::bytes_of_bridges(cx)
        .map(|(_, it)| it[usize::from(head.in_bucket)])
        .sum();
    if user.is_none() && of_bridges.saturating_add(head.size) > total / 2 {
        return Err(wait("bridges may use only half of the space for files"));
    }
    let collection = own.map_or(0, Usage::collection);
    if state.slots.range(FileId::all_of(collection)).count() >= MAX_USER_SLOTS {
        return Err(wait("too many of your uploads are not finished"));
    }
    // A slot in the store waits for space part by part.
    let claim = cx.claim(THIS, &cx.party_of(&sender), 1, Priority::Normal);
    if claim.is_err() || head.in_bucket && !takes_part(cx) {
        return Err(wait("the server is too busy for further files"));
    }
    let rows = ROW_BYTES + envelope.stanza.bytes.len() as u64;
    if let Err(condition) = user
        .map_or(Ok(()), |it| {
            usage::check_share(cx, it, head.in_bucket, settings)
        })
        .and_then(|()| shares::check_quota(cx, rows, 0))
    {
        return Ok(Outcome::Error(condition));
    }
    shares::charge_quota(cx, rows);
    let file = usage::add(cx, owner, time, &head);
    Ok(slots::grant(cx, envelope, owner, file, head))
}

fn read(stanza: &RoutedStanza, settings: &Settings) -> Result<Head, SlotError> {
    let bad = |text| SlotError(StanzaCondition::BadRequest, text, Xml::default());
    if stanza.bytes.len() > MAX_REQUEST_BYTES {
        return Err(bad("the request must have at most 8 KiB"));
    }
    let name = stanza
        .payload_attribute("filename")
        .filter(|it| !it.is_empty());
    let name = name.ok_or_else(|| bad("filename must not be empty"))?;
    let size = stanza
        .payload_attribute("size")
        .and_then(|it| it.trim().parse::<u128>().ok());
    let size = size
        .filter(|it| *it > 0)
        .ok_or_else(|| bad("size must be a positive number"))?;
    if size > settings.file_bytes.into() {
        let max = element("max-file-size").text(settings.file_bytes);
        let more = element("file-too-large").ns(NS).child(max);
        return Err(SlotError(
            StanzaCondition::NotAcceptable,
            "the file is too large",
            more,
        ));
    }
    let content_type = stanza.payload_attribute("content-type");
    Ok(Head::new(
        &name,
        content_type.as_deref(),
        size as u64,
        settings.has_bucket,
    ))
}
