// The requests that wait for an answer, for the menu and the home page.

import { accessText, durationText } from "../access/terms.js";
import { all, conclave } from "../api/services.js";
import { isOffered } from "../navigation.js";
import { h } from "../ui/dom.js";
import { ago, badge, card, link } from "../ui/layout.js";

const SHOWN = 5;

/**
 * Returns the pending requests that the caller may see, first those that they can answer. A failure gives none, so that
 * it breaks no other page; the Requests page reports it.
 */
export async function waitingRequests() {
  const requests = (await isOffered("requests")) ? await all(conclave, "ListAccessRequests", "Requests").catch(() => []) : [];
  return requests.filter(({ State }) => State === "pending").sort((one, other) => !one.CanApprove - !other.CanApprove);
}

function requestLine(request) {
  const { RequestId, Person, IsOwn, CanApprove, Approvers } = request;
  const title = link(`${IsOwn ? "You ask" : `${Person} asks`} to ${accessText(request)}`, "requests", RequestId);
  const terms = h("small", `For ${durationText(request.DurationSeconds)} · `, ago(request.CreatedAt), !CanApprove && ` · waits for ${Approvers}`);
  return h("li.waiting", h("div", title, terms), CanApprove && badge("Waits for you", "warn"));
}

export function waitingCard(requests) {
  const more = link(requests.length > SHOWN ? `All ${requests.length} requests` : "All requests", "requests");
  return requests.length > 0 && card("Waiting requests", more, h("ul.entries", requests.slice(0, SHOWN).map(requestLine)));
}
