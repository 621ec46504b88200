//! Tables of what the pages make of texts and numbers. `tests/system/admin_pages/test_web_admin.py`
//! uses the pages in a browser.

use xmpp_node_api::admin::{AdminError, ErrorCode};

use super::parts::{explanation, number, text, url};

#[test]
fn no_name_leaves_its_place_in_a_url() {
    for (name, wanted) in [
        ("", "/user"),
        ("..", "/user?name=.."),
        ("a+b#c?d%@x.test", "/user?name=a%2Bb%23c%3Fd%25@x.test"),
        ("\u{fc}&done=x\r\n", "/user?name=%C3%BC%26done%3Dx%0D%0A"),
    ] {
        assert_eq!(url("/user", &[("after", ""), ("name", name)]), wanted);
    }
}

#[test]
fn a_name_is_text_and_keeps_its_direction_to_itself() {
    assert_eq!(
        text("<b>\u{2069}\u{202e}a b").into_string(),
        "<bdi>&lt;b&gt;a b</bdi>"
    );
}

#[test]
fn numbers_have_groups_of_three_digits() {
    for (value, wanted) in [
        (0, "0"),
        (999, "999"),
        (1000, "1 000"),
        (10_020_003, "10 020 003"),
    ] {
        assert_eq!(number(value).replace('\u{202f}', " "), wanted);
    }
}

#[test]
fn an_error_becomes_sentences_without_the_name_of_its_field() {
    for (message, fix, wanted) in [
        (
            "settings.max_occupants: must be 1 to 1000",
            "",
            "This must be 1 to 1000.",
        ),
        (
            "name: there is no user <i>",
            "did you mean i? `x` shows all",
            "There is no user &lt;i&gt;. Did you mean i? <code>x</code> shows all.",
        ),
        (
            "affiliations: a@x.test is there twice",
            "",
            "a@x.test is there twice.",
        ),
        (
            "the leader gave no answer: \u{fc}",
            "",
            "The leader gave no answer: \u{fc}.",
        ),
        ("name: \u{fc}", "", "\u{fc}."),
        (
            "name: room a already exists",
            "to change the room, run `xmpp room set a`",
            "Room a already exists. To change the room, use the room's page.",
        ),
        (
            "id: there is no such invitation",
            "list the invitations with `xmpp user invitation list`",
            "There is no such invitation. List the invitations on the Invitations page.",
        ),
        (
            "rooms: a is temporary",
            "choose another room, or run `xmpp room set a --persistent`",
            "A is temporary. Choose another room, or select &quot;Persistent&quot; in the room's settings.",
        ),
        (
            "name: there is no user an",
            "did you mean ann? `xmpp user list` shows all",
            "There is no user an. Did you mean ann? The Users page shows all.",
        ),
    ] {
        let error = AdminError::new(ErrorCode::Invalid, message).with_fix(fix);
        assert_eq!(explanation(&error).into_string().trim_end(), wanted);
    }
}
