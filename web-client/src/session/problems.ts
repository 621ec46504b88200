// What can go wrong, in words for the user.

import { t } from "../locales";
import { Refusal } from "../protocol/stanza";

/** Its message is meant for the user. */
export class Problem extends Error {}

/** An encrypted message would be unreadable for some of its recipients. */
export class MissingKeys extends Problem {
  constructor(
    message: string,
    readonly jids: readonly string[],
  ) {
    super(message);
  }
}

/** The connection has ended, or there is none. What was sent on it may have arrived. */
export class Lost extends Error {}

export function explain(error: unknown): string {
  if (error instanceof Problem) return error.message;
  if (error instanceof Lost) return t("There is no connection. Try again in a moment.");
  if (error instanceof Refusal) return error.text ?? inWords(error.condition);
  if (error instanceof DOMException && error.name === "QuotaExceededError") return t("The storage of this browser is full.");

  reportError(error);
  return t("Something has gone wrong. If it happens again, reload the page.");
}

/** Ends a step that runs in the background. A lost or refused one is repeated with the next connection; anything else is a bug. */
export function inBackground(step: Promise<unknown> | undefined): void {
  step?.catch((error) => {
    if (error instanceof Refusal || error instanceof Problem) console.warn(error);
    else if (!(error instanceof Lost)) reportError(error);
  });
}

function inWords(condition: string): string {
  switch (condition) {
    case "forbidden":
    case "not-allowed":
    case "not-authorized":
      return t("You are not allowed to do this.");
    case "registration-required":
      return t("This room is only for its members.");
    case "item-not-found":
    case "service-unavailable":
    case "recipient-unavailable":
    case "jid-malformed":
      return t("This address does not exist, or cannot be reached.");
    case "gone":
      return t("This room was deleted.");
    case "conflict":
      return t("This name is already in use.");
    case "remote-server-not-found":
    case "remote-server-timeout":
      return t("The other server does not answer.");
    case "resource-constraint":
    case "policy-violation":
      return t("A limit of the server is reached. Try again later.");
    case "feature-not-implemented":
      return t("The server does not offer this.");
    default:
      return t("The server has refused it.");
  }
}
