// The dialog that creates an application's token, for an environment or for a given user.

import { session } from "../api/session.js";
import { button, openDialog, tell } from "../ui/actions.js";
import { breakable, fill, h, notice } from "../ui/dom.js";
import { checkbox, checkField, field, form, input, submitButton } from "../ui/forms.js";
import { ago, fold } from "../ui/layout.js";
import { problem } from "../ui/problem.js";
import { connectionFor, defaultAddresses, describeCluster } from "./token-connection.js";
import { createToken, planToken } from "./token-creation.js";
import { showToken } from "./token-result.js";
import { rightsList } from "./user-rights.js";

/**
 * @typedef {import("./token-creation.js").Plan} Plan
 * @typedef {object} Purpose
 * @property {string} subject What the token is for, in titles.
 * @property {string} user
 * @property {boolean} [isUserFixed]
 * @property {string[]} patterns What the user is granted to read.
 * @property {[string, string][]} sources The options of `conclave run` that read it.
 * @property {unknown} [warning]
 * @property {string} [replaces] The ID of the key that the token is to replace.
 */

const signedIn = /** @type {typeof session & { region: string, arn?: string }} */ (session);

/** @param {object} attributes */
const textBox = (attributes) => /** @type {HTMLInputElement} */ (input(attributes));

/** @param {string} label */
const consent = (label) => checkField(label, checkbox({ required: true }));

/**
 * Shows an existing user's rights and keys, with a required box for each thing to agree to.
 * @param {Plan} plan
 * @param {string[]} patterns
 * @param {boolean} [isUserFixed]
 */
function review({ user, keys = [], rights, obsoleteKey }, patterns, isUserFixed) {
  const keyLines = keys.map(({ AccessKeyId, Status, CreateDate }) =>
    h(
      "small",
      `${Status === "Active" ? "Active" : "Revoked"} key `,
      h("code", AccessKeyId),
      ", created ",
      ago(CreateDate),
    ),
  );
  // The grant goes to the user, and so to whoever holds its other key.
  const other = patterns.length > 0 && keys.find(({ Status }) => Status === "Active");
  const sharing = other && `Whoever has the key ${other.AccessKeyId} can then read ${patterns.join(" and ")} too.`;
  const facts = [rightsList(user, rights), keyLines, sharing && h("p", h("strong", sharing))];
  return [
    isUserFixed ? facts : notice("warn", `The user ${user} exists already. The token gets all of its rights.`, facts),
    !isUserFixed && consent("Use this existing user"),
    obsoleteKey && consent(`Delete the revoked key ${obsoleteKey.AccessKeyId}, since a user can have only two`),
  ];
}

/** @param {import("./token-connection.js").Cluster} cluster */
function addressEditor(cluster) {
  const addresses = textBox({ value: defaultAddresses(cluster), maxlength: 2_000, oninput: drawNotes });
  const notes = h(".stack");
  const read = () => connectionFor(cluster, addresses.value);

  function drawNotes() {
    try {
      fill(notes, h("small", read().notes.join(" ")));
    } catch {
      // The form reports an invalid address when it is sent.
      fill(notes);
    }
  }

  drawNotes();
  const hint = "Where the application reaches this cluster. Separate several with commas.";
  const trust = h(
    "small",
    "The token has the cluster's own CAs. If a proxy or the nodes show a certificate of another CA, ",
    "the application's system must trust that CA.",
  );
  return { element: [field("Addresses", addresses, hint), notes, fold("Certificates", trust)], read };
}

/** @param {Purpose} purpose */
export async function askForToken({ subject, user, isUserFixed, patterns, sources, warning, replaces }) {
  const [cluster, known] = await Promise.all([
    describeCluster(signedIn.region),
    isUserFixed ? planToken(user) : undefined,
  ]);
  const [addresses, reviewPlace] = [addressEditor(cluster), h(".stack", { role: "status" })];
  const name = textBox({ required: true, value: user, oninput: () => showReview(undefined) });
  let [reviewed, mayHaveChanged] = ["", false];

  /** @param {Plan | undefined} plan */
  function showReview(plan) {
    reviewed = JSON.stringify(plan);
    fill(reviewPlace, plan && review(plan, patterns, isUserFixed));
  }

  async function create() {
    const connection = addresses.read();
    // The user is looked up again each time, so that the consent is to its present rights and keys.
    const plan = await planToken(name.value.trim());
    if (!dialog.isConnected) return;
    if (isUserFixed && !plan.keys) throw new Error(`The user ${user} does not exist any more. Reload the page.`);
    if (plan.keys && JSON.stringify(plan) !== reviewed) {
      showReview(plan);
      return reviewPlace.scrollIntoView({ block: "nearest" });
    }
    mayHaveChanged = true;
    const created = await createToken(plan, patterns, connection);
    mayHaveChanged = false;
    dialog.close();
    showToken(subject, created, connection, sources, replaces);
  }

  /** @param {Error} error */
  function report(error) {
    if (dialog.isConnected) throw error;
    if (signedIn.arn) tell(title, problem(error));
  }

  showReview(known);
  const granted = patterns.map((pattern, index) => [index > 0 && " and ", h("code", breakable(pattern))]);
  const content = [
    patterns.length > 0 && h("p", "The token lets an application read ", granted, ", until you revoke it."),
    replaces && h("p", "The new token has the same rights. The old one works until you revoke it."),
    warning,
    !isUserFixed && field("User", name, "The application's name in the audit trail. A missing user is created."),
    reviewPlace,
    addresses.element,
  ];
  const title = replaces ? `Replace the token of ${subject}` : `Create a token for ${subject}`;
  /** @param {() => void} close */
  const build = (close) =>
    form(content, [submitButton("Create token", "", undefined), button("Cancel", close)], () => create().catch(report));
  const dialog = /** @type {HTMLDialogElement} */ (openDialog(title, build));
  // A failed attempt may have left a user or a key, which the page must show.
  dialog.addEventListener("close", () => mayHaveChanged && dispatchEvent(new Event("refresh")));
}
