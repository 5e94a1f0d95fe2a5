// Summarizes a policy in a few lines.

import { h } from "../ui/dom.js";
import { count } from "../ui/layout.js";
import { grantIn } from "./grant-policy.js";

const SHOWN_MAX = 3;

function few(values, shorten) {
  const texts = [values].flat().map(shorten);
  return texts.slice(0, SHOWN_MAX).join(", ") + (texts.length > SHOWN_MAX ? ` and ${texts.length - SHOWN_MAX} more` : "");
}

const shortAction = (action) => (action === "*" ? "every action" : action.replace(/^secretsmanager:(?=\w)/, ""));
const shortResource = (arn) => (arn === "*" ? "everything" : arn.replace(/^arn:[^:]*:secretsmanager:[^:]*:[^:]*:secret:(.+?)(-\?{6})?$/, "$1"));

function sentence({ Effect, Action, NotAction, Resource, NotResource, Condition }) {
  const actions = Action ? few(Action, shortAction) : `every action except ${few(NotAction, shortAction)}`;
  const resources = Resource ? few(Resource, shortResource) : `everything except ${few(NotResource, shortResource)}`;
  return h("div", Effect === "Deny" ? h("strong", "Deny") : "Allow", ` ${actions} on ${resources}`, Condition && ", under conditions");
}

/**
 * Summarizes an identity policy. Deny statements come first, so truncation never hides one while showing an Allow that
 * it overrides.
 */
export async function summary(text) {
  const grant = await grantIn(text);
  if (grant) return `${grant.access === "read" ? "Read" : "Read and write"} ${grant.pattern}`;
  const statements = [JSON.parse(text).Statement].flat().sort((one, other) => (other.Effect === "Deny") - (one.Effect === "Deny"));
  const rest = statements.length - SHOWN_MAX;
  return [statements.slice(0, SHOWN_MAX).map(sentence), rest > 0 && h("small", `and ${count(rest, "more statement")}`)];
}
