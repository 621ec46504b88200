//! What is stored of the presence of a client.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::module::Stored;
use crate::router::{Checksummed, ChecksummedMap, Position, checksum_numbers};
use crate::stanza::{Kind, RoutedStanza};

/// The presence of a session.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct State {
    /// Set while the client is available (RFC 6121, 4.2).
    pub(crate) availability: Option<Availability>,
    /// The last presence that the client broadcast, as others get to see it.
    #[serde(serialize_with = "write_presence", deserialize_with = "read_presence")]
    pub(crate) presence: Option<Checksummed<RoutedStanza>>,
    /// JIDs without a subscription to which the client has sent available presence.
    pub(crate) directed: ChecksummedMap<String, ()>,
}

/// An available resource. The greatest value gets what is sent to the user: the highest priority
/// first, then resources that are not away, then the one that sent its presence last (RFC 6121,
/// 8.5.2.1.1).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Availability {
    /// A resource with a negative priority gets only what is sent to its full JID.
    pub(crate) priority: i8,
    /// The position of the presence in the log. For a resource that is away, 0 and the low bits of
    /// the index, which sorts it below the others.
    position: Position,
}

impl Availability {
    pub(super) fn new(presence: &RoutedStanza, (index, offset): Position) -> Self {
        let priority = presence
            .child_text("priority")
            .and_then(|text| text.trim().parse().ok());
        let is_away = matches!(
            presence.child_text("show").as_deref(),
            Some("away" | "xa" | "dnd")
        );
        Self {
            priority: priority.unwrap_or_default(),
            position: if is_away {
                (0, index as u32)
            } else {
                (index, offset)
            },
        }
    }
}

impl State {
    /// Removes the chosen JIDs from `directed`, and returns them.
    pub(super) fn take_directed(&mut self, chosen: impl Fn(&str) -> bool) -> Vec<String> {
        let taken: Vec<String> = self
            .directed
            .keys()
            .filter(|it| chosen(it))
            .cloned()
            .collect();
        for jid in &taken {
            self.directed.remove(jid);
        }
        taken
    }

    pub(crate) fn checksums(&self) -> (Option<Availability>, Option<u64>, u64) {
        let Self {
            availability,
            presence,
            directed,
        } = self;
        (
            *availability,
            presence.as_ref().map(Checksummed::checksum),
            directed.checksum(),
        )
    }
}

impl Stored for State {
    fn size(&self) -> u64 {
        let presence = self.presence.iter().map(|it| it.bytes.len());
        presence
            .chain(self.directed.keys().map(String::len))
            .sum::<usize>() as u64
    }

    fn checksum(&self) -> u64 {
        let (availability, presence, directed) = self.checksums();
        let rank = availability.map_or(0, |it| {
            checksum_numbers([it.priority as u64, it.position.0, it.position.1.into()])
        });
        rank ^ presence.unwrap_or(0) ^ directed
    }
}

#[expect(clippy::ref_option, reason = "serde passes the field by reference")]
fn write_presence<S: Serializer>(
    presence: &Option<Checksummed<RoutedStanza>>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    presence
        .as_ref()
        .map(|it| (it.tag_len, &it.bytes[..]))
        .serialize(serializer)
}

fn read_presence<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<Checksummed<RoutedStanza>>, D::Error> {
    let stored = Option::deserialize(deserializer)?;
    Ok(
        stored
            .map(|(tag_len, bytes)| RoutedStanza::restored(Kind::Presence, tag_len, bytes).into()),
    )
}
