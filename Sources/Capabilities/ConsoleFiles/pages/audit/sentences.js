// Describes an audit record as a sentence, such as "ann gave team shop read on prod/shop/*".

import { h } from "../ui/dom.js";
import { factsOf } from "./phrases/facts.js";
import { phraseOf } from "./phrases/phrases.js";
import { fillIn } from "./phrases/placeholders.js";
import { INFINITIVES } from "./phrases/verbs.js";
import { callerWithRole, resourceOf } from "./records.js";

/** Rewords a phrase unless the call succeeded. "Tried to" also suits a call whose result the node does not know. */
function withOutcome(phrase, { outcome, eventType }) {
  if (outcome === "ok" || outcome === "partly denied" || phrase.startsWith("could not ")) return phrase;
  const start = outcome === "denied" ? "was not allowed to" : outcome === "failed" && eventType === "AwsServiceEvent" ? "could not" : "tried to";
  return phrase.replace(/^\S+/, (verb) => `${start} ${INFINITIVES[verb]}`);
}

function unknownAction(record) {
  const { name, others } = resourceOf(record) ?? {};
  const verb = withOutcome(record.eventType === "AwsServiceEvent" ? "recorded" : "called", record);
  return [verb, " ", h("code", record.eventName), name && [" on ", h("strong", name), others > 0 && ` and ${others} more`]];
}

/** `pageARN` is the secret or parameter whose page shows the sentence, which then does not repeat its name. */
export function sentence(record, pageARN) {
  const facts = factsOf(record);
  const phrase = phraseOf(record, facts);
  if (/^[A-Z]/.test(phrase ?? "")) return h("p.sentence", phrase);
  const words = phrase ? fillIn(withOutcome(phrase, record), { record, facts, pageARN }) : unknownAction(record);
  return h("p.sentence", callerWithRole(record), " ", words);
}
