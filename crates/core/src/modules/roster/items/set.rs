//! Reads a roster set: the request by which a client changes its contact list (RFC 6121, 2.1.5).
//! The bounds are those of [`super`].

use super::MAX_GROUPS;
use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::stanza::RoutedStanza;
use crate::tag::{Piece, TagReader, is_empty_tag};
use crate::text::unescape_text;
use crate::user_list::MAX_TEXT_BYTES;

/// The change of a contact that a client asks for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RosterSet {
    /// The bare address of the contact.
    pub(crate) jid: Jid,
    /// Whether to remove the contact. The other fields then have no meaning.
    pub(crate) remove: bool,
    /// The name of the contact.
    pub(crate) name: String,
    /// The groups of the contact.
    pub(crate) groups: Vec<String>,
}

impl RosterSet {
    /// Reads a roster set (RFC 6121, 2.1.5).
    ///
    /// # Errors
    /// The condition of the error that answers the request.
    pub(crate) fn read(request: &RoutedStanza) -> Result<Self, StanzaCondition> {
        let bad = StanzaCondition::BadRequest;
        let mut found: Option<(Option<String>, bool, String)> = None;
        let mut groups: Vec<String> = Vec::new();
        let mut depth = 0_usize;
        let mut in_group = false;
        for piece in request.pieces() {
            match piece {
                Piece::Start(tag) => {
                    let reader = TagReader::new(tag).map_err(|_| bad)?;
                    let name = reader.name().local;
                    let attribute = |wanted: &str| {
                        let reader = TagReader::new(tag).ok()?;
                        let found = reader.find(|name| name.is(wanted))?;
                        Some(found.value().into_owned())
                    };
                    if depth == 1 && name == "item" {
                        if found.is_some() {
                            return Err(bad);
                        }
                        let remove = attribute("subscription").as_deref() == Some("remove");
                        let name = attribute("name").unwrap_or_default();
                        found = Some((attribute("jid"), remove, name));
                    }
                    in_group = depth == 2 && name == "group" && found.is_some();
                    if in_group {
                        groups.push(String::new());
                    }
                    depth += usize::from(!is_empty_tag(tag.as_bytes()));
                }
                Piece::End => {
                    in_group = false;
                    // The last end tag is that of the stanza itself.
                    depth = depth.saturating_sub(1);
                }
                Piece::Text(raw) if in_group => extend(&mut groups, &unescape_text(raw)),
                Piece::CData(raw) if in_group => extend(&mut groups, raw),
                Piece::Text(_) | Piece::CData(_) => {}
            }
        }
        let (jid, remove, name) = found.ok_or(bad)?;
        // `Stanza::normalise_contacts` normalised the address before it entered the log.
        let jid = Jid::from_normalized(&jid.ok_or(bad)?).map_err(|_| bad)?;
        let jid = jid.bare();
        if name.len() > MAX_TEXT_BYTES || groups.len() > MAX_GROUPS {
            return Err(StanzaCondition::NotAcceptable);
        }
        if groups
            .iter()
            .any(|group| group.is_empty() || group.len() > MAX_TEXT_BYTES)
        {
            return Err(StanzaCondition::NotAcceptable);
        }
        let unique: std::collections::BTreeSet<&String> = groups.iter().collect();
        if unique.len() < groups.len() {
            return Err(bad);
        }
        Ok(Self {
            jid,
            remove,
            name,
            groups,
        })
    }
}

fn extend(groups: &mut [String], text: &str) {
    if let Some(last) = groups.last_mut() {
        last.push_str(text);
    }
}
