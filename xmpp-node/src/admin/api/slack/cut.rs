//! Joins paragraphs to a text of limited size.
//!
//! The longest paragraphs are cut first, so that a list of a thousand alerts leaves space for the
//! link that follows it.

/// The text, which takes at most `max` bytes in XML. Marks show where something is missing.
pub(super) fn joined(mut paragraphs: Vec<String>, is_cut: bool, max: usize) -> String {
    paragraphs.extend(is_cut.then(|| MARK.trim().to_owned()));

    let share = fair_share(&paragraphs, max).max(KEPT_BYTES);
    for paragraph in &mut paragraphs {
        shorten(paragraph, share);
    }

    let mut text = paragraphs.join("\n");
    shorten(&mut text, max);
    text
}

/// The largest size of a paragraph with which all fit.
fn fair_share(paragraphs: &[String], max: usize) -> usize {
    let mut sizes: Vec<usize> = paragraphs.iter().map(|it| size(it)).collect();
    sizes.sort_unstable();

    let mut left = max.saturating_sub(sizes.len() * width('\n'));
    for (done, size) in sizes.iter().enumerate() {
        let share = left / (sizes.len() - done);
        if *size > share {
            return share;
        }
        left -= size;
    }
    max
}

fn shorten(text: &mut String, max: usize) {
    if size(text) <= max {
        return;
    }

    let mut used = size(MARK);
    let end = text.find(|it| {
        used += width(it);
        used > max
    });
    text.truncate(end.unwrap_or_default());

    // Half a link would lead to the wrong page.
    let space = text.rfind(char::is_whitespace);
    if let Some(space) = space.filter(|at| text.len() - at < KEPT_BYTES / 2) {
        text.truncate(space);
    }
    text.push_str(MARK);
}

fn size(text: &str) -> usize {
    text.chars().map(width).sum()
}

/// The bytes of a character in XML.
const fn width(character: char) -> usize {
    match character {
        '"' | '\'' => 6,
        '&' | '\n' => 5,
        '<' | '>' | '\t' => 4,
        other => other.len_utf8(),
    }
}

const MARK: &str = " [truncated]";
/// Paragraphs are not cut below this size. If too many remain, the last ones are dropped.
const KEPT_BYTES: usize = 2048;
