//! Faults for tests. They exist only in builds with debug assertions, and only if
//! `XMPP_TEST_POISON` is set.

use std::sync::LazyLock;

static ENABLED: LazyLock<bool> = LazyLock::new(|| std::env::var_os("XMPP_TEST_POISON").is_some());

/// Fails for a stanza that asks for it. The panic quotes the stanza, as those of the standard
/// library quote strings.
pub(super) fn trigger(stanza: &[u8]) {
    if *ENABLED {
        let text = String::from_utf8_lossy(stanza);
        assert!(!text.contains("poison:panic"), "{text}");
        while text.contains("poison:hang") {
            std::thread::park();
        }
    }
}
