import * as fc from "fast-check";
import { expect, test } from "vitest";
import { EMPTY, type History, type Page, partsOf, withLive, withNewer, withNewest, withOlder } from "../src/model/history";
import { messagesOf, newestRow, newestVersions, type Pending, tombstonesFor } from "../src/model/messages";
import type { Action, Content, Part, Reach } from "../src/model/part";
import { Server, shown, step } from "./server";

const RUNS = { numRuns: 500 };
const steps = fc.array(step, { maxLength: 40, size: "max" });

function view(history: History, kept: Part[] = [], pending: Pending[] = []) {
  return messagesOf(partsOf(history, kept), { isFromStart: !history.hasOlder, self: { author: "ann", nick: "ann" }, pending });
}

function whole(rows: readonly Part[]): History {
  return withNewest(EMPTY, { rows, isComplete: true }, []);
}

function pageBefore({ rows }: Server, row: Part | undefined, size: number): Page {
  const end = row ? rows.findIndex((it) => it.archiveId === row.archiveId) : rows.length;
  return { rows: rows.slice(Math.max(0, end - size), end), isComplete: end <= size };
}

function pageAfter({ rows }: Server, row: Part | undefined, size: number): Page {
  const start = rows.findIndex((it) => it.archiveId === row?.archiveId) + 1;
  return { rows: rows.slice(start, start + size), isComplete: start + size >= rows.length };
}

function part(author: string, id: string, content: Content, more: Partial<Part> = {}): Part {
  return { author, id, archiveId: `row-${author}-${id}`, time: 0, content, ...more };
}

const event = fc.oneof(
  { weight: 4, arbitrary: fc.record({ kind: fc.constant("say"), step, isLost: fc.boolean(), isDoubled: fc.boolean() }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant("deliver") }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constantFrom("newest", "older", "newer"), size: fc.integer({ min: 1, max: 6 }) }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("answer") }) },
);

test("any order of live stanzas, pages and pending actions gives the conversation of the archive", async () => {
  const property = fc.property(steps, fc.array(event, { maxLength: 80, size: "max" }), (earlier, events) => {
    const server = new Server();
    earlier.forEach(server.accept, server);
    let history = withNewest(EMPTY, pageBefore(server, undefined, 3), []);
    let answer: ((history: History) => History) | undefined;
    const underway: Part[] = [];
    const pending: Pending[] = [];

    // The server answers at once, but the page gets the answer after any number of other events.
    function ask(kind: string, size: number): (history: History) => History {
      const { rows, live } = history;
      const oldest = kind === "older" ? rows[0] : undefined;
      const page = kind === "newer" ? pageAfter(server, rows.at(-1), size) : pageBefore(server, oldest, size);
      if (kind === "newer") return (it) => withNewer(it, page, live);
      return oldest ? (it) => withOlder(it, page) : (it) => withNewest(it, page, live);
    }

    for (const it of events) {
      if (it.kind === "say") {
        const said = server.accept(it.step);
        if (!it.isLost) underway.push(...(it.isDoubled ? [said, { ...said }] : [said]));

        // The confirmation is lost, so the action stays in the outbox. Only a moderator's tombstone does not show that it has arrived.
        const isOwn = said.author === "ann" && said.content.kind === "text" && !said.content.replaces;
        const staysWhole = !events.some((other) => other.kind === "say" && other.step.kind === "moderate");
        if (isOwn && staysWhole) pending.push({ id: said.id ?? "", time: 0, isEncrypted: false, action: said.content as Action });
      } else if (it.kind === "deliver") {
        history = underway.splice(0, 1).reduce(withLive, history);
      } else if (it.kind === "answer") {
        history = answer?.(history) ?? history;
        answer = undefined;
      } else {
        answer ??= ask(it.kind, it.size);
      }
    }

    history = underway.reduce(withLive, answer?.(history) ?? history);
    do history = ask("newer", 4)(history);
    while (history.hasNewer);
    while (history.hasOlder) history = ask("older", 4)(history);

    expect(shown(view(history, [], pending))).toEqual(server.expected());
  });
  await fc.assert(property, RUNS);
});

test("live stanzas alone give the same conversation as the archive", async () => {
  const property = fc.property(steps, (all) => {
    const server = new Server();
    const history = all.map(server.accept, server).reduce(withLive, whole([]));

    expect(shown(view(history))).toEqual(server.expected());
    expect(shown(view(whole(server.rows)))).toEqual(server.expected());
  });
  await fc.assert(property, RUNS);
});

test("scrolling back keeps few rows, and loses no later change of them", async () => {
  const property = fc.property(steps, (all) => {
    const server = new Server();
    all.filter((it) => it.kind !== "moderate" && it.kind !== "retract").forEach(server.accept, server);

    let history = withNewest(EMPTY, pageBefore(server, undefined, 4), []);
    while (history.hasOlder) {
      history = withOlder(history, pageBefore(server, history.rows[0], 4), 8);
      const texts = server.expected(history.rows).length;
      expect(history.rows.length).toBeLessThanOrEqual(8);
      expect(shown(view(history)).slice(0, texts)).toEqual(server.expected(history.rows));
    }
  });
  await fc.assert(property, RUNS);
});

test("nobody but its author changes a message, whatever ids others use", async () => {
  const name = fc.integer({ min: 0, max: 12 }).chain((n) => fc.constantFrom(`id${n}`, `row${n}`));
  const content = fc.oneof(
    fc.record({ kind: fc.constant("text"), body: fc.constant("forged"), replaces: fc.option(name, { nil: undefined }) }),
    fc.record({ kind: fc.constant("unreadable"), replaces: name }),
    fc.record({ kind: fc.constant("retraction"), target: name }),
    fc.record({ kind: fc.constant("tombstone"), removal: fc.record({ id: name, byModerator: fc.boolean() }) }),
  );
  const attack = fc.record({ at: fc.nat(), id: name, originId: name, content });

  const property = fc.property(steps, fc.array(attack), (all, attacks) => {
    const server = new Server();
    all.forEach(server.accept, server);

    const rows = [...server.rows];
    for (const [n, { at, ...forged }] of attacks.entries()) {
      rows.splice(at % (rows.length + 1), 0, { ...forged, author: "eve", nick: "eve", archiveId: `eve${n}`, time: 0 });
    }
    expect(shown(view(whole(rows))).filter((it) => it.author !== "eve")).toEqual(server.expected());
  });
  await fc.assert(property, RUNS);
});

test("what the archive has erased is gone after the next query, but what arrived meanwhile stays", () => {
  const [old, erased, fresh] = ["old", "erased", "fresh"].map((body) => part("bob", body, { kind: "text", body })) as [Part, Part, Part];
  const before = withLive(whole([old]), erased);
  const after = withNewest(withLive(before, fresh), { rows: [], isComplete: true }, before.live);
  expect(view(after).map((it) => it.text?.body)).toEqual(["fresh"]);
});

test("a message stays removed if its retraction names a correction, which the next page has as a tombstone", () => {
  const server = new Server();
  const common = { author: "bob", target: 0, namesCorrection: true, emojis: [] };
  const before = whole([server.accept({ ...common, kind: "write" })]);
  const live = [server.accept({ ...common, kind: "correct" }), server.accept({ ...common, kind: "retract" })];

  const after = withNewer(live.reduce(withLive, before), pageAfter(server, before.rows[0], 9), live);
  expect(view(after).map((it) => it.text)).toEqual([undefined]);
});

test("a kept text outlasts the loss of its row, but not a retraction", () => {
  const kept = [part("bob", "1", { kind: "text", body: "only here" }, { time: 5 })];
  const rows = [part("ann", "2", { kind: "text", body: "before" }), part("ann", "3", { kind: "text", body: "after" }, { time: 9 })];
  expect(view(whole(rows), kept).map((it) => it.text?.body)).toEqual(["before", "only here", "after"]);
  expect(tombstonesFor(kept, view(whole(rows), kept))).toEqual([]);

  for (const [author, gone] of [["eve", 0] as const, ["bob", 1] as const]) {
    const retraction = part(author, "4", { kind: "retraction", target: "1" }, { time: 10 });
    expect(tombstonesFor(kept, view(whole([...rows, retraction]), kept))).toHaveLength(gone);
  }

  const tombstone = part("bob", "1", { kind: "tombstone", removal: { byModerator: false } });
  expect(tombstonesFor(kept, view(whole([tombstone]), kept))).toEqual([{ ...tombstone, time: 5 }]);
});

test("a kept text makes its encrypted row readable, and no other", () => {
  const rows = ["1", "2"].map((id) => part("bob", id, { kind: "unreadable" }));
  const kept = part("bob", "2", { kind: "text", body: "secret" }, { isEncrypted: true });
  expect(view(whole(rows), [kept]).map((it) => it.text?.body)).toEqual([undefined, "secret"]);
});

test("a reused id is another message, but a stanza that was sent twice is one", () => {
  const ok: Content = { kind: "text", body: "ok" };
  const twice = (originId?: string) => ["a", "b"].map((archiveId) => part("bob", "1", ok, { archiveId, originId }));
  expect(view(whole(twice()))).toHaveLength(2);
  expect(view(whole(twice("origin")))).toHaveLength(1);

  const other = part("bob", "1", { kind: "text", body: "no" }, { archiveId: "c", originId: "origin" });
  expect(new Set(view(whole([...twice("origin"), other])).map((it) => it.key)).size).toBe(2);
});

test("a correction whose original has expired is shown once the start is loaded", () => {
  const rows = ["one", "two"].map((body) => part("bob", body, { kind: "text", body, replaces: "expired" }));
  expect(view(withNewest(EMPTY, { rows, isComplete: false }, []))).toEqual([]);
  expect(view(whole(rows)).map((it) => it.text?.body)).toEqual(["two"]);
});

test("only the recipient says how far a message has come, and a late delivery does not undo its reading", () => {
  const sent = part("ann", "1", { kind: "text", body: "hello" });
  const receipt = (author: string, reach: Reach) => part(author, reach, { kind: "receipt", of: "1", reach });
  const reachAfter = (...receipts: Part[]) => view(whole([sent, ...receipts]))[0]?.reach;

  expect(reachAfter(receipt("ann", "read"))).toBeUndefined();
  expect(reachAfter(receipt("bob", "delivered"))).toBe("delivered");
  expect(reachAfter(receipt("bob", "read"), receipt("bob", "delivered"))).toBe("read");
});

test("pending actions show at once, and a message keeps its key when it is confirmed", () => {
  const pending = (id: string, action: Action): Pending => ({ id, time: 1, isEncrypted: false, action });
  const actions = [pending("1", { kind: "text", body: "helo" }), pending("2", { kind: "text", body: "hello", replaces: "1" })];
  const [waiting] = view(whole([]), [], actions);
  expect(waiting).toMatchObject({ text: { body: "hello" }, pending: ["1", "2"] });

  const confirmed = part("ann", "1", { kind: "text", body: "helo" }, { originId: "1" });
  expect(view(whole([confirmed]), [], actions)).toMatchObject([{ key: waiting?.key, text: { body: "hello" }, pending: ["2"] }]);
});

test("before the join, a pending message shows once, whether or not the room's archive has it", () => {
  const action: Action = { kind: "text", body: "hello" };
  const options = { isFromStart: true, self: { author: "ann@a.test", jid: "ann@a.test" } };
  const pending = [{ id: "1", time: 1, isEncrypted: false, action }];
  const pendingAfter = (...rows: Part[]) => messagesOf(rows, { ...options, pending }).map((it) => it.pending);

  expect(pendingAfter()).toEqual([["1"]]);
  expect(pendingAfter(part("ann", "1", action, { originId: "1", jid: "ann@a.test" }))).toEqual([[]]);
  expect(pendingAfter(part("eve", "1", action, { originId: "1", jid: "eve@a.test" }))).toEqual([[], ["1"]]);
});

test("the newest message is the last loaded one, unless the server has named another", () => {
  const rows = ["a", "b"].map((archiveId) => part("bob", archiveId, { kind: "text", body: "hi" }, { archiveId }));
  const messages = view(whole([...rows, part("bob", "deleted", { kind: "tombstone", removal: { byModerator: false } })]));
  expect([undefined, "a", "b", "c"].map((listed) => newestRow(messages, listed))).toEqual(["b", "b", "b", "c"]);
});

test("a search shows only the newest version of a message", () => {
  const hit = (author: string, id: string, body: string, replaces?: string) => ({
    body,
    part: part(author, id, { kind: "text", body, replaces }),
  });
  const oldestFirst = [
    hit("bob", "1", "an earlier use of the id"),
    hit("bob", "1", "original"),
    hit("eve", "1", "of another author"),
    hit("bob", "2", "first correction", "1"),
    hit("bob", "3", "second correction", "1"),
    hit("bob", "4", "corrected correction", "3"),
  ];
  const found = newestVersions(oldestFirst.toReversed()).map((it) => it.body);
  expect(found).toEqual(["corrected correction", "of another author", "an earlier use of the id"]);
});
