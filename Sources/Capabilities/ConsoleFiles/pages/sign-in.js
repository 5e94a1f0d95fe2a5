// The sign-in page. The application shell (frame.js) loads while the user types.

import { signIn } from "./api/client.js";
import { authorize, fetchOffer, redeem, takeAttempt } from "./api/oauth.js";
import { begin, IDLE_LIMIT, noteUse, session } from "./api/session.js";
import { brand, fill, h, notice, windowTitle } from "./ui/dom.js";
import { field, form, input, submitButton } from "./ui/forms.js";
import { problem } from "./ui/problem.js";

/**
 * URL hash prefix that starts a company sign-in unless a session exists, and then opens the page named by the rest of
 * the hash.
 */
const START = "#sign-in";
let offer = {};
let frame;

const loadFrame = async () => (frame = await import("./frame.js"));

function show(message, hasDraft) {
  const company = offer.enabled && form([], submitButton(`Sign in with ${offer.provider}`), () => leave(hasDraft));
  const ways = company ? [company, h("details", h("summary", "Use an access key"), keyForm())] : keyForm();
  const kept = hasDraft && h("p", "What you typed is kept. Sign in again as before, and continue in this tab.");
  const promise = h("small", `You stay signed in until you sign out, or do nothing for ${IDLE_LIMIT / 60_000} minutes.`);
  document.title = windowTitle("Sign in");
  const card = h(".card.stack", h("div", h("h1", "Sign in"), h("p.quiet", location.host)), message && h(".stack", { role: "alert" }, message), kept, ways);
  document.body.replaceChildren(h("main.gate.stack", brand(), card, promise));
  (company || card.querySelector("input").form).elements[0].focus();
}

function keyForm() {
  const id = input({ required: true, autocomplete: "username", pattern: "\\s*\\w+\\s*", title: "Letters and digits, such as AKIA…" });
  const secret = input({ required: true, type: "password", autocomplete: "current-password" });
  const token = input({ type: "password" });
  const fields = [
    field("Access key ID", id),
    field("Secret access key", secret, "It does not leave this page, and is not stored."),
    h("details", h("summary", "I have temporary credentials"), field("Session token", token)),
  ];
  return form(fields, submitButton("Sign in"), () => enter(id.value.trim(), secret.value.trim(), token.value.trim()));
}

async function enter(id, secret, token) {
  if (!isSecureContext) throw new Error("Browsers sign requests only over HTTPS. Open this page with https://.");
  await loadFrame();
  try {
    await signIn(id, secret, token);
  } catch (error) {
    if (error.code === "SignatureDoesNotMatch") throw new Error("The secret access key does not match this access key ID. Copy both again.");
    if (error.isOfCredentials) throw new Error("This cluster has no active key with this ID. Check it, or ask an administrator for a new one.");
    throw error;
  }
}

/**
 * Starts a company sign-in. The provider redirects only to the public URL. A tab with unsaved input stays open, and
 * receives the session from a new tab.
 */
async function leave(hasDraft) {
  const url = new URL(`${offer.publicUrl}/console${START}${location.hash.slice(1)}`);
  if (hasDraft) open(url, "_blank", "noopener");
  else if (url.origin !== location.origin) location.assign(url);
  else await authorize(offer);
}

/** Shows whether the cluster has also revoked the session. */
function revocationNotice(revocation, revoke) {
  const place = h(".stack", h("small", "The cluster is revoking the session."));
  const tell = (error) => {
    if (!error) return fill(place, h("small", "The session is revoked."));
    if (error.code === "ExpiredToken") return fill(place, h("small", "The session had expired, and can no longer be revoked."));
    const advice = h("p", "This browser has deleted its keys, but a copy of them may work until the session expires.");
    const again = form([], h("button", "Revoke again"), () => revoke().then(tell));
    fill(place, notice("bad", "The console could not confirm that the session is revoked.", advice, h("small", error.message || "The node does not answer."), again));
  };
  revocation.then(tell);
  return place;
}

async function start() {
  const [hash, attempt] = [location.hash, takeAttempt()];
  const answer = !hash.startsWith("#/") && new URLSearchParams(hash.slice(1));
  const isAnswer = answer && answer.has("state");
  // Remove the authorization code from the URL and the browser history.
  if (isAnswer) history.replaceState(null, "", `/console${attempt?.address ?? ""}`);
  else if (hash.startsWith(START)) history.replaceState(null, "", `/console${hash.replace(START, "#")}`);

  // This response also sets the clock offset before the first call is signed.
  offer = await fetchOffer();
  try {
    if (isAnswer) await begin(await redeem(answer, attempt));
  } finally {
    await noteUse();
  }
  if (hash.startsWith(START) && offer.enabled && !session.arn) await authorize(offer);
}

function showFirst(error) {
  if (!session.arn && (error || !document.querySelector("main"))) show(error && problem(error));
  requestAnimationFrame(() => setTimeout(loadFrame));
}

session.addEventListener("begin", async () => {
  await loadFrame();
  if (session.arn) frame.open();
});
session.addEventListener("end", ({ detail: { reason, isChosen, keepsInput, revocation, revoke } }) => {
  // After an expiry or a rejection, revoking is only a precaution, so its result is not shown.
  const outcome = revocation && !keepsInput && revocationNotice(revocation, revoke);
  show([notice(isChosen ? "" : "warn", reason), outcome], frame?.close(keepsInput));
});
// The back/forward cache may restore this page after the session has ended, so clear it on exit and reload it on
// return.
addEventListener("pagehide", ({ persisted }) => persisted && document.body.replaceChildren());
addEventListener("pageshow", ({ persisted }) => persisted && location.reload());
start().then(() => showFirst(), showFirst);
