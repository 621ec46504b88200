// What the user is writing in a conversation. It stays in the field until the outbox has stored it.

import { type Signal, signal } from "@preact/signals";
import { t } from "../locales";
import type { Message } from "../model/messages";
import { cleaned } from "../protocol/xml";
import type { Conversation } from "../session/conversation";
import type { Draft } from "../session/notes";
import type { Session } from "../session/session";
import { tell } from "./controls";

export class Editor {
  readonly state: Signal<Draft>;
  /** Counts what should bring the focus back to the field. */
  readonly focusRequests = signal(0);
  /** Counts what should bring the newest messages into view. */
  readonly submissions = signal(0);

  constructor(
    private readonly session: Session,
    readonly conversation: Conversation,
  ) {
    this.state = signal(session.notes.peek("draft", conversation.address.jid) ?? { draft: "" });
  }

  type(draft: string): void {
    this.change({ ...this.state.peek(), draft });
    if (draft) this.conversation.typing();
  }

  reply(message: Message): void {
    const id = this.conversation.referenceTo(message);
    const { draft, displaced } = this.state.peek();
    const { key, isEncrypted, original } = message;
    const replyAuthor = this.conversation.addressOf(original);
    if (id) this.change({ draft: displaced ?? draft, refers: { as: "reply", id, key, isEncrypted, replyAuthor } });
    this.focusRequests.value++;
  }

  correct({ key, original, text, isEncrypted, answers }: Message): void {
    const id = original.id ?? original.originId;
    const { draft, displaced } = this.state.peek();
    const replyAuthor = answers && this.conversation.addressOf(answers.original);
    const refers = id && ({ as: "correction", id, key, isEncrypted, replyTo: text?.replyTo, replyAuthor } as const);
    if (refers && text) this.change({ draft: text.body, displaced: displaced ?? draft, refers });
    this.focusRequests.value++;
  }

  /** Ends a reply or a correction. */
  cancel(): void {
    const { draft, displaced } = this.state.peek();
    this.change({ draft: displaced ?? draft });
    this.focusRequests.value++;
  }

  async submit(): Promise<void> {
    const written = this.state.peek();
    const text = cleaned(written.draft);
    if (!text.trim()) return;
    if (text !== written.draft) tell(t("Control characters cannot be sent, and were removed from your message."));

    // The field is free at once, but the stored draft goes only once the outbox has the text.
    this.state.value = { draft: written.displaced ?? "" };
    try {
      await this.conversation.write({ ...written, draft: text.replace(/^\n+/, "").trimEnd() });
    } catch (error) {
      this.change({ ...written, draft: written.draft + (written.displaced ? "" : this.state.peek().draft) });
      throw error;
    }

    const isAnotherTabs = this.session.notes.peek("draft", this.conversation.address.jid)?.draft !== written.draft;
    if (!isAnotherTabs) this.change(this.state.peek());
    this.submissions.value++;
  }

  async attach(files: readonly File[]): Promise<void> {
    const { draft, refers } = this.state.peek();
    await Promise.all(files.map((it) => this.conversation.attach(it, refers)));
    if (refers?.as === "reply" && !draft) this.cancel();
    this.submissions.value++;
  }

  private change(draft: Draft): void {
    this.state.value = draft;
    try {
      this.session.notes.set("draft", this.conversation.address.jid, draft.draft || draft.displaced ? draft : undefined);
    } catch (error) {
      // With a full storage, the user can still write.
      console.warn(error);
    }
  }
}
