// Converse.js as our modules see it. Its own declarations omit most of what its plugins add.

/** An object of Converse.js, such as a chat or a message. */
// biome-ignore lint/suspicious/noExplicitAny: only tests in a browser check the use of these objects
type Model = any;

type Listen = (event: string, handler: (...values: Model[]) => unknown) => void;

/** What Converse.js calls `_converse`. */
interface Client {
  state: Model;
  api: { listen: { on: Listen; once: Listen; [name: string]: Model }; [name: string]: Model };
  [name: string]: Model;
}

declare const converse: Model;
