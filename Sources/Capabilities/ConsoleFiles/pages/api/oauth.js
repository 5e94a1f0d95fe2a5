// Sign-in with a company account: the OAuth flow of `aws login`, with PKCE (RFC 7636) and DPoP (RFC 9449).

import { CallError, exchange, fetchRegion, now, read } from "./node.js";
import { bytes, makeCredentials } from "./signature.js";

const CLIENT = "arn:aws:signin:::console/conclave";
const ATTEMPT = "conclave-sign-in";
const ES256 = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };

const base64URL = (buffer) => btoa(String.fromCharCode(...new Uint8Array(buffer))).replace(/[+/=]/g, (sign) => ({ "+": "-", "/": "_" })[sign] ?? "");
const random = () => base64URL(crypto.getRandomValues(new Uint8Array(32)));

/** Fetches the sign-in settings: `enabled` and, if enabled, `publicUrl` and `provider`. An error counts as disabled. */
export const fetchOffer = () => exchange("/v1/sign-in").then(read).catch(() => ({}));

/**
 * Returns the `command` that sets up a terminal for this cluster, and the `fingerprint` of the cluster's CA. They are apart,
 * since a page cannot see whether its certificate is from that CA, and the command refuses a fingerprint if it is not.
 */
export async function fetchLoginCommand() {
  const [{ publicUrl }, { fingerprint }] = await Promise.all(["/v1/sign-in", "/v1/sign-in/ca"].map((path) => exchange(path).then(read)));
  if (!publicUrl || !fingerprint) throw new Error("This node does not offer the command. Ask an administrator to run 'conclave sign-in profile'.");
  return { command: `conclave login ${publicUrl.includes("[") ? `'${publicUrl}'` : publicUrl}`, fingerprint };
}

/** Navigates to the authorization endpoint. The attempt and the return URL are stored for this tab only. */
export async function authorize({ publicUrl }) {
  const attempt = { state: random(), verifier: random(), redirect: `${publicUrl}/console`, address: location.hash };
  try {
    sessionStorage.setItem(ATTEMPT, JSON.stringify(attempt));
  } catch {
    throw new Error("The browser does not let this site store data. Allow that in the site's settings, or use an access key.");
  }
  const query = new URLSearchParams({
    response_type: "code",
    scope: "openid",
    client_id: CLIENT,
    redirect_uri: attempt.redirect,
    state: attempt.state,
    code_challenge_method: "SHA-256",
    code_challenge: base64URL(await crypto.subtle.digest("SHA-256", bytes(attempt.verifier))),
  });
  location.assign(`/v1/authorize?${query}`);
}

/** Returns the stored sign-in attempt and deletes it, so that it can be used only once. */
export function takeAttempt() {
  try {
    const attempt = JSON.parse(sessionStorage.getItem(ATTEMPT));
    sessionStorage.removeItem(ATTEMPT);
    return attempt;
  } catch {
    return null;
  }
}

/** Exchanges the authorization response, which the node put in the URL, for a session record. */
export async function redeem(answer, attempt) {
  if (!attempt || answer.get("state") !== attempt.state) throw new Error("This sign-in did not begin in this tab, or was used already.");
  if (!answer.has("code")) throw new Error("You cancelled the sign-in.");
  const region = await fetchRegion();
  const { privateKey, publicKey } = await crypto.subtle.generateKey(ES256, false, ["sign"]);
  const { kty, crv, x, y } = await crypto.subtle.exportKey("jwk", publicKey);
  const proof = { key: privateKey, jwk: { kty, crv, x, y } };
  const members = { grantType: "authorization_code", code: answer.get("code"), codeVerifier: attempt.verifier, redirectUri: attempt.redirect };
  const tokens = await post("/v1/token", proof, members);
  const { arn } = JSON.parse(atob(tokens.idToken.split(".")[1].replaceAll("-", "+").replaceAll("_", "/")));
  return { region, arn, proof, ...(await termOf(tokens)) };
}

export const renew = async ({ proof, refreshToken }) => termOf(await post("/v1/token", proof, { grantType: "refresh_token", refreshToken }));
export const revoke = ({ proof, refreshToken }) => post("/v1/revoke", proof, { refreshToken });

async function termOf({ accessToken: { accessKeyId, secretAccessKey, sessionToken }, refreshToken, expiresIn, sessionExpiresIn }) {
  const after = (seconds) => Date.now() + seconds * 1000;
  return {
    credentials: await makeCredentials(accessKeyId, secretAccessKey, sessionToken, now()),
    refreshToken,
    renewAt: expiresIn < sessionExpiresIn ? after((expiresIn * 2) / 3) : Infinity,
    expiresAt: after(expiresIn),
    endsAt: after(sessionExpiresIn),
  };
}

async function post(path, { key, jwk }, members) {
  const claims = { htm: "POST", htu: location.origin + path, iat: Math.floor(now() / 1000), jti: random() };
  const text = [{ typ: "dpop+jwt", alg: "ES256", jwk }, claims].map((part) => base64URL(bytes(JSON.stringify(part)))).join(".");
  const headers = { "content-type": "application/json", dpop: `${text}.${base64URL(await crypto.subtle.sign(ES256, key, bytes(text)))}` };
  const reply = await exchange(path, { method: "POST", headers, body: JSON.stringify({ clientId: CLIENT, ...members }), keepalive: true });
  const answer = read(reply);
  if (reply.response.ok) return answer;
  // Only these errors are permanent. A wrong clock or a lost quorum must not end a session.
  const isFinal = /^(TOKEN_EXPIRED|INSUFFICIENT_PERMISSIONS)$/.test(answer.error);
  throw new CallError(isFinal ? "ExpiredToken" : "NotRenewed", answer.message ?? "");
}
