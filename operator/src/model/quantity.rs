//! Reads Kubernetes quantities, such as `500m` and `1Gi`.

/// A Kubernetes quantity in thousandths, for comparison: the API server stores `1.5Gi` as `1536Mi`.
#[must_use]
pub fn quantity(text: &str) -> Option<i128> {
    let digits = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let factor: i128 = match &text[digits.len()..] {
        "m" => 1,
        "" => 1_000,
        "k" => 1_000_000,
        "M" => 1_000_000_000,
        "G" => 1_000_000_000_000,
        "T" => 1_000_000_000_000_000,
        "Ki" => 1_000 << 10,
        "Mi" => 1_000 << 20,
        "Gi" => 1_000 << 30,
        "Ti" => 1_000 << 40,
        _ => return None,
    };
    let (whole, part) = digits.split_once('.').unwrap_or((digits, ""));
    if part.len() > 9 || whole.len() > 15 {
        return None;
    }
    let scale = 10_i128.pow(u32::try_from(part.len()).ok()?);
    let number = whole.parse::<i128>().ok()? * scale
        + if part.is_empty() {
            0
        } else {
            part.parse().ok()?
        };
    Some(number.checked_mul(factor)? / scale)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantities_are_numbers() {
        assert_eq!(quantity("500m"), quantity("0.5"));
        assert_eq!(quantity("1Gi"), quantity("1024Mi"));
        assert_ne!(quantity("1Gi"), quantity("1G"));
        assert_eq!(quantity("xmpp"), None);
        assert_eq!(quantity("1.5.5"), None);
        assert_eq!(quantity("999999999999999.999999999Ti"), None);
    }
}
