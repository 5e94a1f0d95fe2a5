// Renders errors, with advice on what to do.

import { parseDenial } from "../api/denial.js";
import { h, notice } from "./dom.js";

const NOT_THERE = ["This does not exist.", "Check the name. Somebody may have deleted it."];
const TAKEN = ["This name is taken.", "Choose another one."];
const ADVICE = {
  NoAnswer: ["This node does not answer.", "Try again, or use another node. If you were changing something, first check whether it has changed."],
  NoMajority: ["This needs a majority of the nodes.", "Nothing was changed. Try again when more than half of them answer."],
  ServiceUnavailable: ["The cluster cannot do this now.", "Try again in a moment. The Cluster page may show why."],
  InternalServiceError: ["The node cannot tell whether this was done.", "Check whether the change was made before you retry."],
  NotRenewed: ["The cluster gives you no credentials now.", "Try again. Without a majority of the nodes, only an access key can sign in."],
  PolicyChanged: ["Somebody has changed this policy since you opened it.", "Nothing was saved. Copy your text, reload the page, and edit again."],
  LoginChange: ["Nothing was saved, since this would replace a login that rotates.", "Saving changes no password in a database. Keep the current server, user and password."],
  Throttling: ["There are too many calls at once.", "Wait a moment, and try again."],
  DecryptionFailure: ["The value cannot be decrypted.", "Look at its key under Keys."],
  EncryptionFailure: ["The value cannot be encrypted.", "Look at its key under Keys."],
  ResourceNotFound: NOT_THERE,
  NoSuchEntity: NOT_THERE,
  NotFound: NOT_THERE,
  ParameterNotFound: NOT_THERE,
  InvalidResourceId: NOT_THERE,
  ParameterAlreadyExists: TAKEN,
  TooManyTagsError: ["There are too many tags.", "A parameter can have 50. Remove some."],
  ResourceExists: TAKEN,
  EntityAlreadyExists: TAKEN,
  AlreadyExists: TAKEN,
};

function missingRight({ message, action }) {
  const denial = parseDenial(message);
  if (!denial.isByKey) return h("code", denial.action ?? action);
  return [!action.endsWith("GetSecretValue") && [h("code", "kms:GenerateDataKey"), " and "], h("code", "kms:Decrypt"), " on the secret's key"];
}

let requestAccess;

/** Sets the async function that opens the request dialog. It receives the refused name and right. */
export const setRequestHandler = (handler) => (requestAccess = handler);

/** Returns a button if the node's refusal says that an approved request would lift it. */
function requestButton({ message }) {
  const { name, right } = parseDenial(message).request ?? {};
  if (!name || !requestAccess) return undefined;
  const open = () => requestAccess(name, right);
  const element = h("button", { type: "button", onclick: () => open().catch((error) => element.replaceWith(problem(error))) }, "Request access");
  return element;
}

export function problem(error) {
  if (error.code === "AccessDenied") {
    const advice = requestButton(error) ?? h("p", "If you need it, ask an administrator of your account for ", missingRight(error), ".");
    return notice("warn", "You are not allowed to do this.", advice, h("small", error.message));
  }
  const [title, advice] = ADVICE[error.code] ?? [error.message];
  return notice("bad", title, advice && [h("p", advice), error.message && h("small", error.message)]);
}

/**
 * Returns the result of `build`, or an error notice if it throws, so that one failing part does not break the whole
 * page.
 */
export async function attempt(build) {
  try {
    return await build();
  } catch (error) {
    return problem(error);
  }
}
