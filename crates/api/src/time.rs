//! Text forms of time: durations in the configuration (`150ms`, `30s`), timestamps in the status
//! (RFC 3339, UTC).

use std::fmt;
use std::str::FromStr;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use jiff::SignedDuration;
use jiff::civil::DateTime;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Durations as strings, with the units `ms`, `s`, `m` and `h`. For `#[serde(with =
/// ..)]`.
pub mod duration_text {
    use super::*;

    /// Serializes the duration in the largest unit that gives a whole number.
    ///
    /// # Errors
    /// The serializer fails.
    pub fn serialize<S: Serializer>(value: &Duration, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&format(*value))
    }

    /// Deserializes a duration with [`super::parse_duration`].
    ///
    /// # Errors
    /// The text is not a whole number followed by `ms`, `s`, `m` or `h`.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Duration, D::Error> {
        parse_duration(&String::deserialize(deserializer)?).map_err(D::Error::custom)
    }

    /// Durations as strings, for optional keys.
    pub mod optional {
        use super::*;

        /// Writes the duration, if there is one.
        ///
        /// # Errors
        /// The serializer fails.
        pub fn serialize<S: Serializer>(
            value: &Option<Duration>,
            serializer: S,
        ) -> Result<S::Ok, S::Error> {
            value.map(format).serialize(serializer)
        }

        /// Reads a duration.
        ///
        /// # Errors
        /// The text is not a valid duration.
        pub fn deserialize<'de, D: Deserializer<'de>>(
            deserializer: D,
        ) -> Result<Option<Duration>, D::Error> {
            super::deserialize(deserializer).map(Some)
        }
    }

    /// The text of a duration, rounded down to milliseconds.
    #[must_use]
    pub fn format(value: Duration) -> String {
        let ms = value.as_millis();
        for (unit, size) in [("h", 3_600_000), ("m", 60_000), ("s", 1_000)] {
            if ms != 0 && ms.is_multiple_of(size) {
                return format!("{}{unit}", ms / size);
            }
        }
        format!("{ms}ms")
    }
}

/// Reads a duration of whole milliseconds, such as `150ms`, `30s`, `5m` or `1h`.
///
/// # Errors
/// [`TimeError::Duration`] for any other input, including a number without a unit.
pub fn parse_duration(text: &str) -> Result<Duration, TimeError> {
    // ISO 8601 reads a comma as a decimal point, but many people mean thousands.
    if text.contains(',') {
        return Err(TimeError::Duration);
    }
    let parsed: SignedDuration = text.parse().map_err(|_| TimeError::Duration)?;
    let milliseconds = u64::try_from(parsed.as_millis()).ok();
    let exact = milliseconds.filter(|_| parsed.subsec_nanos() % 1_000_000 == 0);
    exact.map(Duration::from_millis).ok_or(TimeError::Duration)
}

/// A time in milliseconds since 1970-01-01T00:00:00Z, written as RFC 3339 in UTC.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Timestamp {
    unix_ms: u64,
}

impl Timestamp {
    /// The current system time.
    #[must_use]
    pub fn now() -> Self {
        SystemTime::now().into()
    }

    /// Creates a timestamp from milliseconds since the epoch, capped at the end of the year 9999.
    #[must_use]
    pub const fn from_unix_ms(unix_ms: u64) -> Self {
        Self {
            unix_ms: if unix_ms > LAST_MS { LAST_MS } else { unix_ms },
        }
    }

    /// Milliseconds since the epoch.
    #[must_use]
    pub const fn unix_ms(self) -> u64 {
        self.unix_ms
    }

    /// The time in human-readable form, in UTC: `2020-Jan-01 00:07:58`.
    #[must_use]
    pub fn shown(self) -> String {
        self.civil().strftime(SHOWN).to_string()
    }

    /// Reads an upper bound as people write it: in RFC 3339, as [`Self::shown`], or as a date. It
    /// includes the whole second or day that it names. Without an offset, it is in UTC.
    ///
    /// # Errors
    /// [`TimeError::Timestamp`] for any other text.
    pub fn parse_end(text: &str) -> Result<Self, TimeError> {
        let with_offset = text.parse::<jiff::Timestamp>();
        let start = with_offset
            .map(|it| jiff::tz::Offset::UTC.to_datetime(it))
            .or_else(|_| DateTime::strptime(SHOWN, text))
            .or_else(|_| text.parse())
            .map_err(|_| TimeError::Timestamp)?;

        let rest = match (text.contains(':'), text.contains('.')) {
            (false, _) => 86_399_999,
            (true, false) => 999,
            (true, true) => 0,
        };
        let end = u64::try_from(start.duration_since(EPOCH).as_millis() + rest);
        end.map(Self::from_unix_ms)
            .map_err(|_| TimeError::Timestamp)
    }

    /// Date and time in UTC. `jiff::Timestamp` cannot represent the last day of the year 9999, but
    /// certificates that never expire use the last second of that year.
    fn civil(self) -> DateTime {
        EPOCH.saturating_add(Duration::from_millis(self.unix_ms))
    }
}

impl From<SystemTime> for Timestamp {
    fn from(time: SystemTime) -> Self {
        let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
        Self::from_unix_ms(u64::try_from(since.as_millis()).unwrap_or(LAST_MS))
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.3}Z", self.civil())
    }
}

impl FromStr for Timestamp {
    type Err = TimeError;

    /// Parses exactly the format `YYYY-MM-DDThh:mm:ss[.fff]Z`.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let civil = text.strip_suffix('Z').map(str::parse::<DateTime>);
        let civil = civil.and_then(Result::ok).ok_or(TimeError::Timestamp)?;
        let since = civil.duration_since(EPOCH).as_millis();
        let read = Self::from_unix_ms(u64::try_from(since).map_err(|_| TimeError::Timestamp)?);
        // jiff reads more forms than this one.
        let written = read.to_string();
        match text == written || text == written.replace(".000Z", "Z") {
            true => Ok(read),
            false => Err(TimeError::Timestamp),
        }
    }
}

impl Serialize for Timestamp {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Timestamp {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?
            .parse()
            .map_err(D::Error::custom)
    }
}

/// An error from parsing a duration or timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeError {
    /// Not a number with a unit, or finer than a millisecond.
    Duration,
    /// Not an RFC 3339 timestamp in UTC.
    Timestamp,
}

impl fmt::Display for TimeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Duration => {
                "not a duration: write a number and a unit, such as \
                 \"150ms\", \"30s\", \"5m\" or \"1h\""
            }
            Self::Timestamp => "not a timestamp: use the format \"2020-01-01T00:07:58Z\"",
        })
    }
}

impl std::error::Error for TimeError {}

const SHOWN: &str = "%Y-%b-%d %H:%M:%S";

const EPOCH: DateTime = DateTime::constant(1970, 1, 1, 0, 0, 0, 0);

/// 9999-12-31T23:59:59.999Z, so that a year always has four digits.
const LAST_MS: u64 = 253_402_300_799_999;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_upper_bound_includes_the_second_or_day_that_it_names() {
        for (typed, end) in [
            ("2026-03-01T03:51:15Z", Some("2026-03-01T03:51:15.999Z")),
            ("2026-03-01T03:51:15.250Z", Some("2026-03-01T03:51:15.250Z")),
            (
                "2026-03-01T05:51:15+02:00",
                Some("2026-03-01T03:51:15.999Z"),
            ),
            ("2026-Mar-01 03:51:15", Some("2026-03-01T03:51:15.999Z")),
            ("2026-03-01 03:51:15", Some("2026-03-01T03:51:15.999Z")),
            ("2026-03-01", Some("2026-03-01T23:59:59.999Z")),
            ("1969-01-01", None),
            ("yesterday", None),
        ] {
            let read = Timestamp::parse_end(typed).ok().map(|it| it.to_string());
            assert_eq!(read.as_deref(), end, "{typed}");
        }
    }

    #[test]
    fn durations_are_written_in_the_largest_whole_unit_and_read_back() {
        for text in ["0ms", "150ms", "30s", "5m", "36h", "1500ms"] {
            let value = parse_duration(text).expect("the duration is well formed");
            assert_eq!(duration_text::format(value), text);
        }
    }

    #[test]
    fn a_duration_without_number_or_unit_is_refused() {
        for text in [
            "",
            "5",
            "s",
            "0.5ms",
            "1,500h",
            "-1s",
            "5d",
            "99999999999999999999s",
            "18446744073709551615h",
        ] {
            assert_eq!(parse_duration(text), Err(TimeError::Duration), "{text:?}");
        }
    }

    #[test]
    fn instants_are_printed_as_rfc_3339_and_as_the_seed_does() {
        let instant = Timestamp::from_unix_ms(1_577_837_278_042);
        assert_eq!(instant.to_string(), "2020-01-01T00:07:58.042Z");
        assert_eq!(instant.shown(), "2020-Jan-01 00:07:58");
        assert_eq!(Timestamp::default().to_string(), "1970-01-01T00:00:00.000Z");
        assert_eq!(
            Timestamp::from_unix_ms(u64::MAX).to_string(),
            "9999-12-31T23:59:59.999Z"
        );
    }

    #[test]
    fn every_day_of_a_century_survives_the_round_trip() {
        for day in 0..40_000 {
            let instant = Timestamp::from_unix_ms(day * 86_400_000 + 1);
            assert_eq!(instant.to_string().parse(), Ok(instant));
        }
    }

    #[test]
    fn dates_that_do_not_exist_are_refused() {
        for text in [
            "2017-02-29T00:00:00Z",
            "2017-13-01T00:00:00Z",
            "2017-01-01T24:00:00Z",
            "2017-01-01T00:00:00",
            "2017-01-01 00:00:00Z",
            "2017-1-1T00:00:00Z",
            "2017-01-01T00:00:00.1Z",
        ] {
            assert_eq!(
                text.parse::<Timestamp>(),
                Err(TimeError::Timestamp),
                "{text}"
            );
        }
        assert!("2016-02-29T00:00:00Z".parse::<Timestamp>().is_ok());
    }
}
