//! Metadata, moderation, polls, speaker statistics, files, and the end for all.

use super::*;

pub(super) fn metadata(json: &str) -> String {
    format!("<room_metadata xmlns='{NS}' room='{ROOM}'>{json}</room_metadata>")
}

pub(super) fn poll(json: &Value) -> String {
    format!("<json-message xmlns='{NS}'>{json}</json-message>")
}

pub(super) fn new_poll(id: &str) -> String {
    poll(
        &json!({ "type": "polls", "command": "new-poll", "pollId": id, "question": "Tea?", "answers": [{ "name": "yes" }, { "name": "no" }], "senderId": "ann" }),
    )
}

fn vote(answers: &[bool]) -> String {
    poll(&json!({ "type": "polls", "command": "answer-poll", "pollId": "p", "answers": answers }))
}

pub(super) fn moderation(attributes: &str) -> String {
    format!("<av_moderation mediaType='audio' {attributes}/>")
}

#[test]
fn bad_and_unauthorised_commands_change_nothing() {
    let mut meet = Meet::with(&["bob"]);
    meet.connect("eve@meet.test", true);
    meet.command("bob", "polls", &new_poll("p"));
    let file =
        |content: &str| format!("<file-sharing xmlns='{NS}' type='add'>{content}</file-sharing>");
    let cases = [
        ("bob", "metadata", metadata(r#"{"key":"k","data":1}"#)),
        ("ann", "metadata", metadata(r#"{"key":"k","data":null}"#)),
        (
            "ann",
            "metadata",
            metadata(r#"{"key":"moderators","data":[]}"#),
        ),
        ("ann", "metadata", metadata("{")),
        (
            "ann",
            "metadata",
            metadata(&json!({ "key": "k", "data": "x".repeat(70_000) }).to_string()),
        ),
        (
            "ann",
            "metadata",
            metadata(r#"{"key":"k","data":1}"#).replace("hall", "other"),
        ),
        ("bob", "avmoderation", moderation("enable='true'")),
        (
            "ann",
            "avmoderation",
            moderation("enable='true'").replace("audio", "smell"),
        ),
        (
            "ann",
            "avmoderation",
            moderation(&format!("jidToWhitelist='{ROOM}/eve'")),
        ),
        (
            "ann",
            "avmoderation",
            moderation(&format!("jidToBlacklist='{ROOM}/bob'")),
        ),
        ("bob", "endconference", "<end_conference/>".to_owned()),
        ("eve", "endconference", "<end_conference/>".to_owned()),
        ("ann", "endconference", "<body/>".to_owned()),
        ("eve", "polls", new_poll("q")),
        ("ann", "polls", new_poll("p")),
        ("ann", "polls", new_poll(&"q".repeat(1000))),
        ("ann", "polls", vote(&[])),
        ("ann", "polls", vote(&[true; 3])),
        (
            "eve",
            "speakerstats",
            format!("<speakerstats xmlns='{NS}' room='{ROOM}'/>"),
        ),
        (
            "bob",
            "speakerstats",
            format!("<faceLandmarks xmlns='{NS}' room='{ROOM}'/>"),
        ),
        ("bob", "filesharing", file(r#"{"fileId":"f"}"#)),
        ("focus", "filesharing", file("{}")),
        ("focus", "filesharing", file("[]")),
    ];
    for (name, component, payload) in cases {
        meet.refuses(name, component, &payload);
    }
}

#[test]
fn metadata_reach_all_and_a_newcomer_before_its_own_presence() {
    let mut meet = Meet::with(&["bob"]);
    for _ in 0..2 {
        meet.command(
            "ann",
            "metadata",
            &metadata(r#"{"key":"k\uffff","data":{"n":1.10,"t":"&lt;b>"}}"#),
        );
    }
    let notice =
        format!("<message from='metadata.meet.test'><json-message xmlns='{NS}' room='{ROOM}'>");
    let text = meet.read("focus");
    assert!(
        text.starts_with(&notice) && text.contains("1.10") && !text.contains('\u{ffff}'),
        "{text}"
    );
    assert_eq!(
        meet.notices("bob"),
        [json!({ "type": "room_metadata", "metadata": { "k\u{ffff}": { "n": 1.1, "t": "<b>" } } })]
    );
    meet.arrive("cat");
    let text = meet.read("cat");
    assert!(text.find(&notice).expect("metadata") < text.find("'110'").expect("its presence"));

    for name in ["bob", "ann"] {
        meet.say(
            name,
            "presence",
            &format!("to='{ROOM}/{name}'><startmuted xmlns='{NS}/start-muted' audio='true'/>"),
        );
    }
    let policies: Vec<Value> = meet
        .notices("cat")
        .iter()
        .map(|it| it["metadata"]["startMuted"].clone())
        .collect();
    assert_eq!(policies, [json!({ "audio": true, "video": false })]);
}

#[test]
fn moderators_restrict_chat_and_polls_to_those_with_the_feature() {
    let mut meet = Meet::new(|it| it.filter_messages = true);
    meet.arrive("ann");
    meet.arrive("bob");
    meet.affiliate("focus", "ann", "owner");
    meet.command("ann", "metadata", &metadata(r#"{"key":"permissions","data":{"groupChatRestricted":true,"pollCreationRestricted":true}}"#));
    meet.refuses("bob", "polls", &new_poll("p"));
    meet.command("ann", "polls", &new_poll("p"));
    for name in ["bob", "ann"] {
        meet.say(
            name,
            "message",
            &format!("to='{ROOM}' type='groupchat'><body>hi</body>"),
        );
    }
    assert_eq!(meet.heard("bob"), ["room: ", "room!not-allowed", "ann: hi"]);
}

#[test]
fn a_moderator_records_transcribes_and_dials_only_as_its_token_allows() {
    let requests = [
        (
            "recording",
            "<jibri xmlns='http://jitsi.org/protocol/jibri' action='start' recording_mode='file'/>",
        ),
        (
            "livestreaming",
            "<jibri xmlns='http://jitsi.org/protocol/jibri' action='start' recording_mode='stream'/>",
        ),
        (
            "transcription",
            "<dial xmlns='urn:xmpp:rayo:1' to='jitsi_meet_transcribe'/>",
        ),
        (
            "outbound-call",
            "<dial xmlns='urn:xmpp:rayo:1' to='5550100'/>",
        ),
    ];
    for (granted, _) in requests {
        let mut meet = Meet::new(|it| it.token_affiliation = true);
        let features = Some([(granted.to_owned(), true)].into());
        meet.log_in(
            "ann",
            TokenClaims {
                moderator: true,
                features,
                ..TokenClaims::default()
            },
        );
        meet.join("ann", ROOM);
        for (needed, request) in requests {
            meet.forget();
            let answer = meet.ask("ann", "set", &format!("{ROOM}/focus"), request);
            assert_eq!(
                (meet.take("focus").len() == 1, answer.contains("forbidden")),
                (needed == granted, needed != granted),
                "{granted}: {request}"
            );
        }
        let transcribe = |is_on: bool| {
            metadata(
                &json!({ "key": "recording", "data": { "isTranscribingEnabled": is_on } })
                    .to_string(),
            )
        };
        meet.command("ann", "metadata", &transcribe(false));
        assert_eq!(meet.notices("focus").len(), 1);
        meet.command("ann", "metadata", &transcribe(true));
        assert_eq!(
            meet.notices("focus").len(),
            usize::from(granted == "transcription")
        );
    }
}

#[test]
fn moderation_keeps_a_list_for_moderators_and_tells_each_participant_of_itself() {
    let mut meet = Meet::with(&["bob"]);
    let notice = |mut fields: Value| {
        fields.as_object_mut().expect("fields").extend(
            [
                ("type", "av_moderation"),
                ("room", ROOM),
                ("mediaType", "audio"),
            ]
            .map(|(key, it)| (key.to_owned(), json!(it))),
        );
        fields
    };
    let list = |nicks: &[&str]| json!({ "audio": nicks.iter().map(|it| format!("{ROOM}/{it}")).collect::<Vec<_>>() });
    let (ann, approve) = (
        format!("{ROOM}/ann"),
        moderation(&format!("jidToWhitelist='{ROOM}/bob'")),
    );
    let enabled = notice(json!({ "enabled": true, "actor": ann }));
    for command in [
        &approve,
        &moderation("enable='true'"),
        &moderation("enable='true'"),
        &approve,
        &approve.replace("White", "Black"),
    ] {
        meet.command("ann", "avmoderation", command);
    }
    assert_eq!(
        meet.notices("bob"),
        [
            notice(json!({ "approved": true, "from": ann })),
            enabled.clone(),
            notice(json!({ "approved": true })),
            notice(json!({ "removed": true }))
        ]
    );
    let lists = [
        json!({ "whitelists": list(&["ann"]) }),
        json!({ "whitelists": list(&["ann", "bob"]) }),
        json!({ "whitelists": list(&["ann"]), "removed": true }),
    ];
    assert_eq!(meet.notices("focus")[1..], lists.map(notice));

    meet.arrive("cat");
    assert_eq!(
        meet.notices("cat"),
        [
            json!({ "type": "room_metadata", "metadata": { "startMuted": { "audio": true } } }),
            enabled
        ]
    );
    meet.affiliate("ann", "cat", "owner");
    assert_eq!(
        meet.notices("focus"),
        [notice(json!({ "whitelists": list(&["ann", "cat"]) }))]
    );
    meet.forget();
    meet.command("ann", "avmoderation", &moderation("enable='false'"));
    assert_eq!(
        meet.notices("bob"),
        [notice(json!({ "enabled": false, "actor": ann }))]
    );
    meet.arrive("dan");
    assert_eq!(
        meet.notices("dan"),
        [json!({ "type": "room_metadata", "metadata": { "startMuted": {} } })]
    );
}

#[test]
fn a_vote_replaces_the_last_one_and_a_newcomer_gets_all_polls() {
    let mut meet = Meet::with(&["bob"]);
    meet.command("bob", "polls", &new_poll("p"));
    for answers in [[true, false], [true, false], [false, true]] {
        meet.command("ann", "polls", &vote(&answers));
    }
    let notices = meet.notices("bob");
    assert_eq!(
        (
            notices.len(),
            &notices[0]["senderId"],
            &notices[0]["question"]
        ),
        (3, &json!("bob"), &json!("Tea?"))
    );
    assert_eq!(
        notices[2],
        json!({ "type": "polls", "command": "answer-poll", "pollId": "p", "answers": [false, true], "senderId": "ann", "senderName": "ANN" })
    );
    meet.arrive("cat");
    let answers =
        json!([{ "name": "yes" }, { "name": "no", "voters": [{ "id": "ann", "name": "ANN" }] }]);
    let polls = json!([{ "pollId": "p", "senderId": "bob", "senderName": "BOB", "question": "Tea?", "answers": answers }]);
    assert_eq!(
        meet.notices("cat")[1],
        json!({ "type": "polls", "command": "old-polls", "polls": polls })
    );

    (1..128).for_each(|number| meet.command("bob", "polls", &new_poll(&number.to_string())));
    meet.refuses("bob", "polls", &new_poll("more"));
}

#[test]
fn a_newcomer_learns_who_has_spoken_for_how_long() {
    let mut meet = Meet::with(&["bob"]);
    let speaks = format!("<speakerstats xmlns='{NS}' room='{ROOM}' silence='false'/>");
    // Each entry of the log takes a second.
    meet.command("bob", "speakerstats", &speaks);
    for number in 0..21 {
        meet.command("bob", "speakerstats", &format!("<faceLandmarks xmlns='{NS}' room='{ROOM}' faceExpression='happy' timestamp='{number}' duration='2.5'/>"));
    }
    meet.command("ann", "speakerstats", &speaks);
    meet.leave("bob", ROOM);
    meet.arrive("cat");
    let users = &meet.notices("cat")[1]["users"];
    assert_eq!(
        (
            &users["bob"]["displayName"],
            &users["bob"]["totalDominantSpeakerTime"],
            &users["ann"]["totalDominantSpeakerTime"]
        ),
        (&json!("BOB"), &json!(22_000), &json!(3_000))
    );
    assert_eq!(
        users["bob"]["faceLandmarks"][0],
        json!({ "faceExpression": "happy", "timestamp": 1, "duration": 2 })
    );
}

#[test]
fn the_server_says_who_has_shared_a_file() {
    let mut meet = Meet::with(&["bob"]);
    meet.log_in(
        "cat",
        TokenClaims {
            features: Some([("file-upload".to_owned(), true)].into()),
            ..TokenClaims::default()
        },
    );
    meet.join("cat", ROOM);
    meet.command("cat", "filesharing", &format!(r#"<file-sharing xmlns='{NS}' type='add'>{{"fileId":"f","fileSize":3,"authorParticipantId":"ann"}}</file-sharing>"#));
    let file = json!({ "fileId": "f", "fileSize": 3, "authorParticipantId": "cat", "authorParticipantJid": meet.jid("cat"), "authorParticipantName": "CAT", "conferenceFullName": ROOM });
    assert_eq!(
        meet.notices("bob"),
        [json!({ "type": "file-sharing", "event": "add", "file": file })]
    );
    meet.arrive("dan");
    assert_eq!(
        meet.notices("dan")[1],
        json!({ "type": "file-sharing", "event": "list", "files": { "f": file } })
    );
    meet.command(
        "cat",
        "filesharing",
        &format!("<file-sharing xmlns='{NS}' type='remove' fileId='f'/>"),
    );
    assert_eq!(
        meet.notices("bob"),
        [json!({ "type": "file-sharing", "event": "remove", "fileId": "f" })]
    );
}
