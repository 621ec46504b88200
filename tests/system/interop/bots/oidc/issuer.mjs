// An issuer of OpenID Connect on loopback: node issuer.mjs PORT CERTIFICATE KEY [PAGE]. Each run signs with a new key.
// Nobody types a password: the login_hint of a request has the claims of its user, as JSON, or else a form asks for a name.
//
// It is as strict as the strictest real issuer. Every client needs PKCE, and unknown scopes are refused. Claims are only at UserInfo,
// unless a request names them for the ID token (OpenID Connect Core, 5.4 and 5.5). Two clients return to PAGE:
// - `web` is public, and must redeem its codes with an Origin header, as at Entra ID.
// - `portal` must send its secret by its registered method, as at Authelia, and never from a browser. It is refused the scope `groups`,
//   which discovery lists, as at Keycloak.
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import Provider, { errors } from "oidc-provider";

const [port, certificate, key, page = "https://app.test/chat/"] = process.argv.slice(2);
const CLAIMS = { openid: ["sub"], profile: ["preferred_username", "name"], email: ["email", "email_verified"], groups: ["groups"] };
const users = new Map();
const signing = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });
const provider = new Provider(`https://127.0.0.1:${port}`, {
  clients: [
    ...["xmpp", "other"].map((id) => ({ client_id: id, client_secret: "secret", redirect_uris: ["https://app.test/back"] })),
    { client_id: "web", token_endpoint_auth_method: "none", redirect_uris: [page] },
    {
      client_id: "portal",
      client_secret: "a+secret/of:the&portal%",
      token_endpoint_auth_method: "client_secret_post",
      redirect_uris: [page],
      scope: "openid profile email",
    },
  ],
  clientBasedCORS: (_, origin, client) => origin === new URL(page).origin && client.clientId === "web",
  jwks: { keys: [{ ...signing, kid: randomUUID() }] },
  claims: CLAIMS,
  cookies: { keys: [randomUUID()] },
  extraParams: { scope: refuseUnknown },
  features: { claimsParameter: { enabled: true }, devInteractions: { enabled: false } },
  pkce: { required: () => true },
  findAccount: (_, sub) => ({ accountId: sub, claims: () => users.get(sub) }),
});

// The library drops unknown scopes from its parameters.
function refuseUnknown({ query }) {
  const unknown = (query.scope ?? "").split(" ").find((it) => !Object.hasOwn(CLAIMS, it));
  if (unknown !== undefined) throw new errors.InvalidScope("unknown scope", unknown);
}

// The library accepts a secret by either method, and a public client without an Origin.
provider.use(async (context, next) => {
  if (context.path !== "/token") return next();
  if (atob(context.get("authorization").replace("Basic ", "")).startsWith("portal:")) return refuse(context, 401, "invalid_client");

  await next();
  if (context.oidc.client?.clientId === "web" && !context.get("origin")) refuse(context, 400, "invalid_request");
});

function refuse(context, status, error) {
  context.status = status;
  context.body = { error };
}

async function logIn(request, response) {
  const { params } = await provider.interactionDetails(request, response);
  const name = new URL(request.url, provider.issuer).searchParams.get("name");
  if (!params.login_hint && !name) return response.setHeader("content-type", "text/html").end("<form><input name=name></form>");

  const claims = name ? { sub: name, preferred_username: name, groups: ["staff"] } : JSON.parse(params.login_hint);
  users.set(claims.sub, claims);
  const grant = new provider.Grant({ accountId: claims.sub, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  grant.addOIDCClaims(Object.keys(JSON.parse(params.claims ?? "{}").id_token ?? {}));
  await provider.interactionFinished(request, response, { login: { accountId: claims.sub }, consent: { grantId: await grant.save() } });
}

const serve = provider.callback();
const tls = { cert: readFileSync(certificate), key: readFileSync(key) };
createServer(tls, (request, response) => (request.url.startsWith("/interaction/") ? logIn : serve)(request, response)).listen(port, "127.0.0.1");
