//! The most expensive requests that we know for each module, within the default limits. `§` stands
//! for a number.

pub(super) const ROOMS: &str = "conference.example.test";
const GREEDY: &str = "user0@example.test";
const ABSENT: &str = "user4@example.test";
const HALL: &str = "hall@conference.example.test";
const MEETING: &str = "hall@muc.meet.jitsi";
const PROTOCOL: &str = "http://jabber.org/protocol";

/// Who can cause a load.
#[derive(Clone, Copy, Default)]
pub(super) enum Senders {
    #[default]
    User,
    Anybody,
    /// The guests in a Jitsi conference, who are all moderators.
    Participants,
}

impl Senders {
    pub(super) fn include(self, guests: bool) -> bool {
        match self {
            Self::User => !guests,
            Self::Anybody => true,
            Self::Participants => guests,
        }
    }
}

#[derive(Default)]
pub(super) struct Load {
    pub(super) name: &'static str,
    pub(super) senders: Senders,
    /// What the greedy user, or Jitsi's focus, stores beforehand.
    pub(super) stored: String,
    /// What each greedy session sends once.
    pub(super) first: String,
    /// What it then sends again and again.
    pub(super) repeated: String,
}

impl Load {
    fn of_user(name: &'static str, repeated: String) -> Self {
        Self {
            name,
            repeated,
            ..Self::default()
        }
    }

    fn public(name: &'static str, repeated: String) -> Self {
        Self {
            senders: Senders::Anybody,
            ..Self::of_user(name, repeated)
        }
    }

    fn after(self, stored: &str) -> Self {
        Self {
            stored: stored.to_owned(),
            ..self
        }
    }

    fn first(self, first: &str) -> Self {
        Self {
            first: first.to_owned(),
            ..self
        }
    }
}

/// What a user with this full JID does in the meantime. Each has one answer with its id.
pub(super) fn ordinary(address: &str, room: &str) -> Vec<String> {
    let page = format!(
        "<query xmlns='urn:xmpp:mam:2'><set xmlns='{PROTOCOL}/rsm'><max>5</max><before/></set></query>"
    );
    vec![
        format!("<message id='§' type='chat' to='{address}'><body>hello</body></message>"),
        format!("<message id='§' type='groupchat' to='{room}'><body>hello</body></message>"),
        iq("get", "", "<query xmlns='jabber:iq:roster'/>"),
        iq("set", "", &page),
        publish(
            "urn:example:mood",
            "current",
            "<mood xmlns='urn:example:mood'/>",
        ),
    ]
}

pub(super) fn all() -> Vec<Load> {
    let elements = |count| "<a/>".repeat(count);
    // Near the limits of both elements and bytes.
    let dense = "<a b='' c='' d='' e='' f=''/>".repeat(8100);
    let message = |to: &str, kind: &str, more: &str| {
        format!("<message to='{to}' type='{kind}'><body>a b</body>{more}</message>")
    };
    let enter = |room: &str, more: &str| {
        format!("<presence to='{room}/n§'><x xmlns='{PROTOCOL}/muc'/>{more}</presence>")
    };
    let open = format!(
        "<query xmlns='{PROTOCOL}/muc#owner'><x xmlns='jabber:x:data' type='submit'/></query>"
    );
    let (join, leave) = (
        enter(HALL, ""),
        format!("<presence to='{HALL}/n§' type='unavailable'/>"),
    );
    let hall = join.clone() + &iq("set", HALL, &open);
    let history = hall.clone() + &message(HALL, "groupchat", &elements(250)).repeat(250);
    let invitations = times(20, &format!("<invite to='{GREEDY}/g§'/>"));
    let invitations = format!("<x xmlns='{PROTOCOL}/muc#user'>{invitations}</x>{dense}");
    let members = |kind| {
        let items = times(
            100,
            &format!("<item jid='m§@example.test' affiliation='{kind}'/>"),
        );
        iq(
            "set",
            HALL,
            &format!("<query xmlns='{PROTOCOL}/muc#admin'>{items}</query>"),
        )
    };
    let bookmark = format!(
        "<conference xmlns='urn:xmpp:bookmarks:1'><extensions>{}</extensions></conference>",
        format!("<{}/>", "a".repeat(26)).repeat(540)
    );
    let bookmarks = times(
        60,
        &publish("urn:xmpp:bookmarks:1", &format!("r§@{ROOMS}"), &bookmark),
    );
    let storage = |kind, rooms: &str| {
        iq(
            kind,
            "",
            &format!(
                "<query xmlns='jabber:iq:private'><storage xmlns='storage:bookmarks'>{rooms}</storage></query>"
            ),
        )
    };
    let card = |kind, count| {
        iq(
            kind,
            GREEDY,
            &format!("<vCard xmlns='vcard-temp'>{}</vCard>", elements(count)),
        )
    };
    let roster = |kind, item: &str| {
        iq(
            kind,
            "",
            &format!("<query xmlns='jabber:iq:roster'>{item}</query>"),
        )
    };
    let contacts = times(1000, &roster("set", "<item jid='c§@example.test'/>"));
    let blocking = |name| {
        iq(
            "set",
            "",
            &format!(
                "<{name} xmlns='urn:xmpp:blocking'>{}</{name}>",
                times(1000, "<item jid='c§@example.test'/>")
            ),
        )
    };
    let archive = |query: &str| {
        iq(
            "set",
            HALL,
            &format!("<query xmlns='urn:xmpp:mam:2'>{query}</query>"),
        )
        .repeat(8)
    };
    let search = "<x xmlns='jabber:x:data' type='submit'><field var='{urn:xmpp:fulltext:0}fulltext'><value>nothing</value></field></x>";
    let presence = format!(
        "<presence><c xmlns='{PROTOCOL}/caps' hash='sha-1' node='n' ver='v§'/>{}</presence>",
        elements(3900)
    );
    let carbons = iq("set", "", "<enable xmlns='urn:xmpp:carbons:2'/>") + "<presence/>";
    let slot = iq(
        "get",
        "upload.example.test",
        "<request xmlns='urn:xmpp:http:upload:0' filename='a' size='1'/>",
    );
    let push = iq(
        "set",
        "",
        "<enable xmlns='urn:xmpp:push:0' jid='push.example.test' node='§'/>",
    );
    let rooms = times(
        90,
        &(enter(&format!("r§@{ROOMS}"), "") + &iq("set", &format!("r§@{ROOMS}"), &open)),
    );
    let meeting = |name, first: &str, repeated| Load {
        name,
        senders: Senders::Participants,
        stored: enter(MEETING, "").replace("n§", "focus") + &iq("set", MEETING, &open),
        first: enter(MEETING, "") + first,
        repeated,
    };
    let command = |service, name, json: String| {
        format!(
            "<message to='{service}.meet.jitsi'><{name} xmlns='http://jitsi.org/jitmeet' room='{MEETING}'>{json}</{name}></message>"
        )
    };
    let metadata = |digit: &str| {
        let json = format!(r#"{{"key":"k","data":[{}§]}}"#, digit.repeat(30_000));
        command("metadata", "room_metadata", json)
    };
    let poll = |name, answer| {
        let answers = [answer; 40].join(",");
        let json =
            format!(r#"{{"command":"{name}","pollId":"§","question":"","answers":[{answers}]}}"#);
        command("polls", "json-message", json)
    };
    let rejoin = format!("<presence to='{MEETING}/n§' type='unavailable'/>") + &enter(MEETING, "");
    vec![
        meeting(
            "conference metadata",
            &metadata(""),
            metadata("0,") + &metadata("1,"),
        ),
        meeting(
            "polls and entering conferences",
            &poll("new-poll", r#"{"name":""}"#),
            poll("answer-poll", "true") + &rejoin + &poll("answer-poll", "false"),
        ),
        Load::public(
            "pings",
            iq("get", "example.test", "<ping xmlns='urn:xmpp:ping'/>").repeat(500),
        ),
        Load::public(
            "acknowledgements",
            "<r xmlns='urn:xmpp:sm:3'/>".repeat(2000),
        ),
        Load::public("offline messages", message(ABSENT, "chat", "").repeat(500)),
        Load::public(
            "long messages",
            message(GREEDY, "chat", &format!("<b>{}</b>", "a ".repeat(120_000))),
        )
        .after("<presence/>"),
        Load::public("messages of many elements", message(GREEDY, "chat", &dense)).after(&carbons),
        Load::of_user("carbons", message(ABSENT, "chat", &dense)).first(&carbons),
        Load::public(
            "presence",
            (presence + "<presence type='unavailable'/>").repeat(8),
        )
        .after(&contacts),
        Load::of_user("roster", roster("get", "").repeat(16)).after(&contacts),
        Load::of_user("blocking", blocking("block") + &blocking("unblock"))
            .after(&contacts)
            .first("<presence/>"),
        Load::of_user("reading bookmarks", storage("get", "").repeat(4)).after(&bookmarks),
        Load::of_user(
            "writing bookmarks",
            storage("set", &times(1900, "<conference jid='r§@example.test'/>"))
                + &storage("set", ""),
        ),
        Load::of_user(
            "publishing",
            publish(
                "urn:example",
                "§",
                &format!("<b xmlns='urn:example'>{dense}</b>"),
            ),
        ),
        Load::public("vCards", card("get", 0).repeat(8)).after(&card("set", 8100)),
        Load::public(
            "archive pages",
            archive(&format!("<set xmlns='{PROTOCOL}/rsm'><max>250</max></set>")),
        )
        .after(&history)
        .first(&join),
        Load::of_user("searches", archive(search))
            .after(&history)
            .first(&join),
        Load::public("room messages", message(HALL, "groupchat", "").repeat(100))
            .after(&hall)
            .first(&join),
        Load::public("large room messages", message(HALL, "groupchat", &dense))
            .after(&hall)
            .first(&join),
        Load::public(
            "entering rooms",
            (leave + &enter(HALL, &elements(3900))).repeat(4),
        )
        .after(&history),
        Load::public("invitations", message(HALL, "normal", &invitations))
            .after(&hall)
            .first(&join),
        Load::of_user("affiliations", members("member") + &members("none"))
            .after(&hall)
            .first(&join),
        Load::public(
            "room list",
            iq(
                "get",
                ROOMS,
                &format!("<query xmlns='{PROTOCOL}/disco#items'/>"),
            )
            .repeat(50),
        )
        .after(&rooms),
        Load::of_user("upload slots and push", (slot + &push).repeat(100)),
    ]
}

fn iq(kind: &str, to: &str, payload: &str) -> String {
    let to = if to.is_empty() {
        String::new()
    } else {
        format!(" to='{to}'")
    };
    format!("<iq id='§' type='{kind}'{to}>{payload}</iq>")
}

fn publish(node: &str, id: &str, payload: &str) -> String {
    let item = format!("<publish node='{node}'><item id='{id}'>{payload}</item></publish>");
    iq(
        "set",
        "",
        &format!("<pubsub xmlns='{PROTOCOL}/pubsub'>{item}</pubsub>"),
    )
}

fn times(count: usize, text: &str) -> String {
    (0..count)
        .map(|it| text.replace('§', &it.to_string()))
        .collect()
}
