import * as fc from "fast-check";
import { expect, test } from "vitest";
import { messagesOf, reactionsOf } from "../src/model/messages";
import type { Action, Address } from "../src/model/part";
import { type Context, readLive, readRow, unwrapped } from "../src/protocol/incoming";
import { NS } from "../src/protocol/ns";
import { encryptedStanzaFor, stanzaFor } from "../src/protocol/outgoing";
import { saveProfile } from "../src/protocol/people";
import { bookmarkOf, publishBookmark } from "../src/protocol/pubsub";
import { roomNewsIn } from "../src/protocol/rooms";
import { preparedPassword, scramName } from "../src/protocol/sasl";
import { cleaned, parse, serialize, xml } from "../src/protocol/xml";

const [ANN, BOB, ROOM] = ["ann@a.test", "bob@a.test", "room@rooms.a.test"];
const IN_ROOM: Address = { kind: "room", jid: ROOM };
const CONTEXT: Context = { account: ANN, isRoom: (jid) => jid === ROOM, hasOccupantIds: () => true };

const message = (from: string, type: string, content: string) =>
  parse(`<message xmlns='jabber:client' from='${from}' type='${type}'>${content}</message>`);
const live = (from: string, type: string, content: string) => readLive(unwrapped(message(from, type, content), ANN), 1000, CONTEXT);

test("any action arrives as it was made", async () => {
  // A field for text yields no carriage returns.
  const typed = fc.string({ unit: fc.oneof(fc.constantFrom(..."<>&'\" \n\t]:8)"), fc.string({ unit: "grapheme", maxLength: 1 })) });
  const id = fc.stringMatching(/^[a-z<&'"]{1,5}$/);
  const body = typed.map(cleaned).filter((it) => it !== "" && !/[\r\u0085\u2028\u2029]/.test(it));
  const action: fc.Arbitrary<Action> = fc.oneof(
    fc.record({ kind: fc.constant("text"), body, replaces: id, replyTo: id }, { requiredKeys: ["kind", "body"] }),
    fc.record({ kind: fc.constant("reaction"), target: id, emojis: fc.subarray(["👍", "❤️"]) }),
    fc.record({ kind: fc.constant("retraction"), target: id }),
  );

  const property = fc.property(action, (it) => {
    const { attrs, children } = stanzaFor(IN_ROOM, "id", it);
    const stanza = parse(serialize(xml("message", { ...attrs, xmlns: NS.client, from: `${ROOM}/ann` }, children)));
    expect(readLive(stanza, 0, CONTEXT)?.part).toMatchObject({ originId: "id", content: { ...it } });
  });
  await fc.assert(property, { numRuns: 500 });
});

test("an encrypted stanza has nothing of its action but ids", () => {
  const text: Action = { kind: "text", body: "secret", file: "aesgcm://secret", spoiler: "secret", replyTo: "1" };
  for (const action of [text, { kind: "reaction", target: "1", emojis: ["secret"] } as const]) {
    expect(serialize(encryptedStanzaFor(IN_ROOM, "id", action, [xml("encrypted", { xmlns: NS.omemo2 })]))).not.toContain("secret");
  }
});

test("only the account sends carbon copies (XEP-0280, 11)", () => {
  const inner = `<message xmlns='jabber:client' from='${ANN}/phone' to='${BOB}' type='chat'><body>yes</body></message>`;
  const carbon = `<sent xmlns='${NS.carbons}'><forwarded xmlns='${NS.forward}'>${inner}</forwarded></sent>`;
  expect(live(ANN, "chat", carbon)).toMatchObject({ chat: { jid: BOB }, part: { author: ANN, content: { body: "yes" } } });
  expect(live(`${BOB}/pc`, "chat", carbon)?.part).toMatchObject({ author: BOB, content: { kind: "nothing" } });
});

test("only the room announces a moderation (XEP-0425, 5) or an erasure", () => {
  const moderation = `<retract xmlns='${NS.retract}' id='row'><moderated xmlns='${NS.moderate}'/></retract>`;
  expect(live(ROOM, "groupchat", moderation)?.part.content.kind).toBe("moderation");
  expect(live(`${ROOM}/bob`, "groupchat", moderation)?.part.content.kind).toBe("retraction");
  expect(live(`${ROOM}/bob`, "normal", moderation)?.chat).toEqual({ kind: "direct", jid: `${ROOM}/bob` });

  const erases = (from: string) => roomNewsIn(message(from, "groupchat", `<erased xmlns='${NS.erased}'/>`)).wasErased;
  expect([ROOM, `${ROOM}/bob`].map(erases)).toEqual([true, false]);
});

test("nested ids, foreign ids and a future time count for nothing", () => {
  const ids = `<stanza-id xmlns='${NS.stanzaId}' by='${ROOM}' id='row'/><occupant-id xmlns='${NS.occupantId}' id='ann'/>`;
  const foreign = `<stanza-id xmlns='${NS.stanzaId}' by='${BOB}' id='row'/><delay xmlns='${NS.delay}' stamp='2100-01-01T00:00:00Z'/>`;
  const part = live(`${ROOM}/bob`, "groupchat", `<y xmlns='urn:example'>${ids}</y>${foreign}<body>hi</body>`)?.part;
  expect(part).toMatchObject({ author: `${ROOM}/bob`, archiveId: undefined, time: 1000 });

  const stanza = message(`${ROOM}/bob`, "groupchat", ids);
  expect(readLive(stanza, 0, { ...CONTEXT, hasOccupantIds: () => false })?.part.author).toBe(`${ROOM}/bob`);
});

test("a tombstone comes only from the archive, and hides no text", () => {
  const retracted = `<retracted xmlns='${NS.retract}' id='r'/>`;
  const row = (content: string) => readRow({ id: "1", time: 0, stanza: message(`${ROOM}/bob`, "groupchat", content) }, IN_ROOM, CONTEXT);
  expect(row(retracted).content.kind).toBe("tombstone");
  expect(row(`${retracted}<body>hi</body>`).content.kind).toBe("text");
  expect(live(`${ROOM}/bob`, "groupchat", retracted)?.part.content.kind).toBe("nothing");
});

test("the copy in the reply of another app is dropped, but no other text is", () => {
  const reply = (body: string, end: number) => {
    const fallback = `<fallback xmlns='${NS.fallback}' for='${NS.reply}'><body start='0' end='${end}'/></fallback>`;
    return live(BOB, "chat", `<body>${body}</body><reply xmlns='${NS.reply}' id='1'/>${fallback}`)?.part.content;
  };
  expect(reply("> 😀 a\nyes", 6)).toMatchObject({ body: "yes" });
  expect(reply("do not pay", 7)).toMatchObject({ body: "do not pay" });
});

test("a bookmark and a profile keep what other apps have stored", () => {
  const extensions = `<extensions><pinned xmlns='urn:example'/></extensions>`;
  const bookmark = bookmarkOf(parse(`<item id='${ROOM}'><conference xmlns='${NS.bookmarks}'>${extensions}</conference></item>`));
  expect(serialize(publishBookmark({ ...bookmark, isMuted: true }).payload)).toMatch(/<pinned.*<never/);

  const card = parse("<vCard xmlns='vcard-temp'><FN>Ann</FN><BDAY>1990</BDAY></vCard>");
  expect(serialize(saveProfile(card, { name: "Anne" }).payload)).toMatch(/1990<\/BDAY><FN>Anne</);
});

test.each([
  ["I\u00ADX", "IX"],
  ["\u2168", "IX"],
  ["m\u00B2 5\u00B5", "m2 5\u03BC"],
  ["a\u00A0b\u200Bc", "a b c"],
  ["u\u0308ber", "\u00FCber"],
])("the password %j is prepared as the server does it (RFC 4013)", (typed, prepared) => {
  expect(preparedPassword(typed)).toBe(prepared);
});

test("a name is escaped for SCRAM", () => {
  expect(scramName("a=b,c=2C@a.test")).toBe("a=3Db=2Cc=3D2C");
});

test("a reply names the author of its original (XEP-0461)", () => {
  const reply = stanzaFor(IN_ROOM, "id", { kind: "text", body: "Friday", replyTo: "1", replyAuthor: `${ROOM}/bob` });
  expect(reply.children).toContainEqual(xml("reply", { xmlns: NS.reply, id: "1", to: `${ROOM}/bob` }));
});

test("Monal's muting is read, and can be ended", () => {
  const muting = `<extensions><notify xmlns='${NS.notify0}'><never/></notify></extensions>`;
  const bookmark = bookmarkOf(parse(`<item id='${ROOM}'><conference xmlns='${NS.bookmarks}'>${muting}</conference></item>`));
  expect(bookmark.isMuted).toBe(true);
  expect(serialize(publishBookmark({ ...bookmark, isMuted: false }).payload)).not.toContain("<never");
});

/** The messages of a room whose occupants have sent these, with the ids 0, 1 and so on. */
function roomWith(...said: [nick: string, content: string][]) {
  const parts = said.map(([nick, content], at) =>
    readRow({ id: String(at), time: at, stanza: message(`${ROOM}/${nick}`, "groupchat", content) }, IN_ROOM, CONTEXT),
  );
  return messagesOf(parts, { isFromStart: true });
}

const reaction = (emoji: string) => `<reactions xmlns='${NS.reactions}' id='0'><reaction>${emoji}</reaction></reactions>`;
const RETRACTION = `<retract xmlns='${NS.retract}' id='0'/>`;
const ATTACHMENT = `<body>link</body><attach-to xmlns='${NS.attach}' id='0'/><sources xmlns='${NS.sfs}'/>`;

test("both forms of an emoji are one reaction", () => {
  const reactions = ["\u2764", "\u2764\uFE0F", "👍", "👍\uFE0F"].map((it, at): [string, string] => [`u${at}`, reaction(it)]);
  const counts = roomWith(["bob", "<body>tea</body>"], ...reactions).flatMap((it) => [...reactionsOf(it)]);
  expect(counts.map(([emoji, parts]) => `${emoji} ${parts.length}`)).toEqual(["\u2764\uFE0F 2", "👍 2"]);
});

test("a file follows what is said of its announcement (XEP-0447)", () => {
  const [file] = roomWith(["bob", ""], ["bob", ATTACHMENT], ["cyd", reaction("👍")], ["cyd", RETRACTION]);
  expect([file?.text?.body, file?.reactions.size]).toEqual(["link", 1]);
  expect(roomWith(["bob", ""], ["bob", ATTACHMENT], ["bob", RETRACTION])[0]?.removal).toBeDefined();
});

test("an attachment cannot take the place of another's message", () => {
  const [text, file] = roomWith(["bob", "<body>tea</body>"], ["eve", ATTACHMENT], ["cyd", reaction("👍")]);
  expect([text?.reactions.size, file?.reactions.size]).toEqual([1, 0]);
});
