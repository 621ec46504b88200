// The settings that the node has put into the page.

export interface Issuer {
  readonly client: string;
  readonly authorization: string;
  /** Null if the client has a secret, so that the node redeems the code. */
  readonly token: string | null;
  readonly scope: string;
  /** What to request if the issuer refuses `scope`. */
  readonly fallbackScope: string | null;
  /** Whether all members read the messages of `auth::directory::oidc::sign_on`. */
  readonly messages: boolean;
}

interface Settings {
  readonly domain: string;
  readonly organization: string;
  /** The folder of the installed files. */
  readonly version: string;
  readonly omemo: boolean;
  readonly maxStanzaBytes: number;
  readonly fileOrigins: readonly string[];
  /** URIs of those who help users. */
  readonly support: readonly string[];
  readonly login: {
    readonly kind: "password" | "directory" | "openid";
    readonly passwords: boolean;
    readonly tokens: boolean;
    readonly openid: Issuer | null;
  };
}

export const settings: Settings = JSON.parse(document.body.dataset.settings ?? "{}");

export const websocketUrl = new URL("../xmpp-websocket", location.href).href.replace(/^http/, "ws");
