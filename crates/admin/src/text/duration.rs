//! Durations in words.

/// Microseconds as `0.3 ms`.
pub fn milliseconds(us: u64) -> String {
    let tenths = us.div_ceil(100);
    format!("{}.{} ms", tenths / 10, tenths % 10)
}

/// A duration in its two largest units, such as `2 days, 3 hours`.
pub fn age(seconds: u64) -> String {
    let units = [
        ("day", seconds / 86_400),
        ("hour", seconds / 3_600 % 24),
        ("minute", seconds / 60 % 60),
    ];
    let units = units.into_iter().chain([("second", seconds % 60)]);
    let named = units
        .skip_while(|(_, count)| *count == 0)
        .take(2)
        .filter(|(_, count)| *count != 0);
    let named =
        named.map(|(unit, count)| format!("{count} {unit}{}", if count == 1 { "" } else { "s" }));
    match named.collect::<Vec<_>>() {
        none if none.is_empty() => "0 seconds".to_owned(),
        some => some.join(", "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_age_is_told_in_its_two_largest_units() {
        for (seconds, text) in [
            (0, "0 seconds"),
            (1, "1 second"),
            (62, "1 minute, 2 seconds"),
            (3_600, "1 hour"),
            (93_784, "1 day, 2 hours"),
            (2 * 86_400 + 59, "2 days"),
        ] {
            assert_eq!(age(seconds), text);
        }
    }
}
