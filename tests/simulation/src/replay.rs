//! A seed replays exactly.
