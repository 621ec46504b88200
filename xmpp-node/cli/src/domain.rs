//! `xmpp domain list`, `add`, `set` and `remove`: the domains of users, and how clients log in at each.

pub(super) mod tokens;
