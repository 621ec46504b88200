//! Suggests existing names for a misspelt one.

/// The hint for an unknown name: the most similar known names, and the command `list` that shows
/// all.
pub fn instead<'a>(name: &str, known: impl IntoIterator<Item = &'a str>, list: &str) -> String {
    let alike = known
        .into_iter()
        .map(|known| (strsim::jaro(name, known), known));
    let mut alike: Vec<(f64, &str)> = alike
        .filter(|(likeness, _)| *likeness > MIN_SIMILARITY)
        .collect();
    alike.sort_by(|one, other| other.0.total_cmp(&one.0).then(one.1.cmp(other.1)));
    alike.dedup_by_key(|(_, known)| *known);
    let best = alike.first().map_or(0.0, |(likeness, _)| *likeness);
    let nearest = alike.iter().take_while(|(likeness, _)| *likeness == best);
    let nearest: Vec<&str> = nearest
        .take(MAX_SUGGESTIONS)
        .map(|(_, known)| *known)
        .collect();
    match nearest.is_empty() {
        true => format!("`{list}` lists the valid names"),
        false => format!("did you mean {}? `{list}` shows all", nearest.join(" or ")),
    }
}

/// Whether `typed` differs from `word` by one wrong, missing, extra or swapped letter, or by two in
/// a long word.
pub fn is_typo(typed: &str, word: &str) -> bool {
    let allowed = if word.len() > 5 { 2 } else { 1 };
    (1..=allowed).contains(&strsim::damerau_levenshtein(typed, word))
}

/// The least similarity of a suggestion, the same as clap uses for its own words.
const MIN_SIMILARITY: f64 = 0.7;
/// The most suggestions among equally similar names.
const MAX_SUGGESTIONS: usize = 3;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_name_is_told_and_none_where_none_is_near() {
        let told = |name| instead(name, ["cb1", "cb2", "recorder", "cb1"], "list");
        assert_eq!(told("cb11"), "did you mean cb1? `list` shows all");
        assert_eq!(told("cb3"), "did you mean cb1 or cb2? `list` shows all");
        assert_eq!(told("recordre"), "did you mean recorder? `list` shows all");
        for none in ["x", "streamer", ""] {
            assert_eq!(told(none), "`list` lists the valid names", "{none}");
        }
    }
}
