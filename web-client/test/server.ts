// A small model of a room and its archive, which knows what each message must look like.

import * as fc from "fast-check";
import { type Message, reactionsOf } from "../src/model/messages";
import type { Content, Part } from "../src/model/part";

export interface Step {
  readonly kind: "write" | "reply" | "correct" | "react" | "retract" | "moderate" | "receipt";
  readonly author: string;
  /** Chooses among the earlier messages. It may be that of somebody else. */
  readonly target: number;
  /** Whether it names the target by the id of its latest correction. */
  readonly namesCorrection: boolean;
  readonly emojis: string[];
}

export interface Shown {
  author: string;
  text: string | undefined;
  reactions: string[];
}

interface Truth {
  author: string;
  text: string | undefined;
  reactions: Map<string, string[]>;
  versions: Part[];
}

export const step: fc.Arbitrary<Step> = fc.record({
  kind: fc.constantFrom("write", "write", "reply", "correct", "correct", "react", "react", "retract", "moderate", "receipt"),
  author: fc.constantFrom("ann", "bob", "cyd"),
  target: fc.nat(),
  namesCorrection: fc.boolean(),
  emojis: fc.subarray(["👍", "🎉"]),
});

export class Server {
  rows: Part[] = [];
  private readonly truths: Truth[] = [];

  /** Archives a stanza, and returns it as occupants get it. */
  accept({ kind, author, target, namesCorrection, emojis }: Step): Part {
    const body = `text ${this.rows.length}`;
    const truth = this.truths[target % this.truths.length];
    const version = truth?.versions.at(namesCorrection ? -1 : 0);
    const { id = "", archiveId = "" } = version ?? {};
    if (!truth || truth.text === undefined || kind === "write") return this.write(author, { kind: "text", body });

    const isAuthor = truth.author === author;
    switch (kind) {
      case "reply":
        return this.write(author, { kind: "text", body, replyTo: archiveId });
      case "receipt":
        return this.add(author, { kind: "nothing" });
      case "react":
        truth.reactions.set(author, emojis);
        return this.add(author, { kind: "reaction", target: archiveId, emojis });
      case "correct": {
        if (!isAuthor) return this.write(author, { kind: "text", body });
        const part = this.add(author, { kind: "text", body, replaces: id });
        truth.text = body;
        truth.versions.push(part);
        return part;
      }
      case "retract": {
        const part = this.add(author, { kind: "retraction", target: archiveId });
        if (isAuthor) this.remove(truth, part, false);
        return part;
      }
      case "moderate": {
        const part = this.add("room", { kind: "moderation", target: archiveId });
        this.remove(truth, part, true);
        return part;
      }
    }
  }

  /** The messages whose originals are among these rows. */
  expected(rows: readonly Part[] = this.rows): Shown[] {
    const ids = new Set(rows.map((it) => it.archiveId));
    return this.truths
      .filter((it) => ids.has(it.versions[0]?.archiveId))
      .map(({ author, text, reactions }) => {
        const all = [...reactions].flatMap(([who, emojis]) => emojis.map((it) => `${it} ${who}`));
        return { author, text, reactions: all.sort() };
      });
  }

  private write(author: string, content: Content & { body: string }): Part {
    const part = this.add(author, content);
    this.truths.push({ author, text: content.body, reactions: new Map(), versions: [part] });
    return part;
  }

  private add(author: string, content: Content): Part {
    const n = this.rows.length;
    const part = { author, nick: author, id: `id${n}`, originId: `id${n}`, archiveId: `row${n}`, time: n, content };
    this.rows = [...this.rows, part];
    return part;
  }

  private remove(truth: Truth, { id }: Part, byModerator: boolean): void {
    truth.text = undefined;
    truth.reactions.clear();

    // As in the real archive, a moderator's tombstone has no ids of the author.
    this.rows = this.rows.map((row) => {
      if (!truth.versions.includes(row)) return row;
      const ids = byModerator ? { author: `room/${row.nick}`, id: undefined, originId: undefined } : {};
      return { ...row, ...ids, content: { kind: "tombstone", removal: { id, byModerator } } };
    });
  }
}

export function shown(messages: readonly Message[]): Shown[] {
  return messages.map((message) => ({
    author: message.original.nick ?? message.original.author,
    text: message.text?.body,
    reactions: [...reactionsOf(message)].flatMap(([emoji, parts]) => parts.map((it) => `${emoji} ${it.author}`)).sort(),
  }));
}
