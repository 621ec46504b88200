// An issuer of OpenID Connect on loopback: node issuer.mjs PORT CERTIFICATE KEY [PAGE]. Each run signs with a new key.
// Nobody types a password: the login_hint of a request has the claims of its user, as JSON, or else a form asks for a name.
// The public client `web` returns to PAGE, and needs PKCE.
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import Provider from "oidc-provider";

const [port, certificate, key, page = "https://app.test/chat/"] = process.argv.slice(2);
const users = new Map();
const signing = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });
const provider = new Provider(`https://127.0.0.1:${port}`, {
  clients: [
    ...["xmpp", "other"].map((id) => ({ client_id: id, client_secret: "secret", redirect_uris: ["https://app.test/back"] })),
    { client_id: "web", token_endpoint_auth_method: "none", redirect_uris: [page] },
  ],
  clientBasedCORS: (_, origin) => origin === new URL(page).origin,
  jwks: { keys: [{ ...signing, kid: randomUUID() }] },
  claims: { openid: ["sub", "preferred_username", "name", "groups"] },
  conformIdTokenClaims: false,
  cookies: { keys: [randomUUID()] },
  features: { devInteractions: { enabled: false } },
  pkce: { required: (_, client) => client.clientId === "web" },
  findAccount: (_, sub) => ({ accountId: sub, claims: () => users.get(sub) }),
});

async function logIn(request, response) {
  const { params } = await provider.interactionDetails(request, response);
  const name = new URL(request.url, provider.issuer).searchParams.get("name");
  if (!params.login_hint && !name) return response.setHeader("content-type", "text/html").end("<form><input name=name></form>");

  const claims = name ? { sub: name, preferred_username: name } : JSON.parse(params.login_hint);
  users.set(claims.sub, claims);
  const grant = new provider.Grant({ accountId: claims.sub, clientId: params.client_id });
  grant.addOIDCScope("openid");
  await provider.interactionFinished(request, response, { login: { accountId: claims.sub }, consent: { grantId: await grant.save() } });
}

const serve = provider.callback();
const tls = { cert: readFileSync(certificate), key: readFileSync(key) };
createServer(tls, (request, response) => (request.url.startsWith("/interaction/") ? logIn : serve)(request, response)).listen(port, "127.0.0.1");
