//! Reads Kubernetes quantities, such as `500m` and `1Gi`.
//!
//! `k8s-openapi` has quantities only as text. The crate `kube_quantity` reads the number as a
//! float, which is not exact above 2^53, and would add a parser library and a decimal library for
//! one function.

/// A Kubernetes quantity in thousandths, for comparison: the API server stores `1.5Gi` as `1536Mi`.
/// Like the API server, this rounds up. A negative or huge quantity is `None`.
pub fn quantity(text: &str) -> Option<i128> {
    let text = text.strip_prefix('+').unwrap_or(text);
    let suffix = text.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
    let (of_two, of_ten): (u32, i8) = match suffix {
        "m" => (0, -3),
        "" => (0, 0),
        "k" => (0, 3),
        "M" => (0, 6),
        "G" => (0, 9),
        "T" => (0, 12),
        "P" => (0, 15),
        "E" => (0, 18),
        "Ki" => (10, 0),
        "Mi" => (20, 0),
        "Gi" => (30, 0),
        "Ti" => (40, 0),
        "Pi" => (50, 0),
        "Ei" => (60, 0),
        _ => (0, suffix.strip_prefix(['e', 'E'])?.parse().ok()?),
    };

    let number = text.strip_suffix(suffix)?;
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits: u128 = format!("{whole}{fraction}").parse().ok()?;
    let digits = digits.checked_mul(1 << of_two)?;

    let exponent = i32::from(of_ten) + 3 - i32::from(u8::try_from(fraction.len()).ok()?);
    let scale = 10_u128.checked_pow(exponent.unsigned_abs())?;
    let thousandths = if exponent < 0 {
        digits.div_ceil(scale)
    } else {
        digits.checked_mul(scale)?
    };
    i128::try_from(thousandths).ok().filter(|it| *it < HUGE)
}

/// Far above the 2^63 units that Kubernetes supports, and far below an overflow in a sum.
const HUGE: i128 = 1 << 99;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantities_are_numbers() {
        assert_eq!(quantity("500m"), quantity("0.5"));
        assert_eq!(quantity("1Gi"), quantity("1024Mi"));
        assert_ne!(quantity("1Gi"), quantity("1G"));
        for (one, same) in [
            ("129e6", "129M"),
            ("1E", "1E+18"),
            ("1Pi", "1024Ti"),
            ("+.5", "5e-1"),
            ("2.", "2"),
            ("0.0001", "1m"),
        ] {
            assert!(
                quantity(one).is_some() && quantity(one) == quantity(same),
                "{one}"
            );
        }
        for wrong in ["xmpp", "", ".", "-1", "Gi", "1e", "1e99", "1K"] {
            assert_eq!(quantity(wrong), None, "{wrong}");
        }
        assert_eq!(quantity("1.5.5"), None);
        assert_eq!(quantity("999999999999999.999999999Ti"), None);
    }
}
