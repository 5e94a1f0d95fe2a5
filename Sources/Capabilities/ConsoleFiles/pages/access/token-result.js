// Shows a new token once, with the command that uses it. No command contains the token, which keeps it out of a shell's
// history.

import { GROUP_RESULT, groupRunLine } from "../secrets/run-line.js";
import { button, changed, copy, copyable, showOnce } from "../ui/actions.js";
import { h, notice } from "../ui/dom.js";
import { facts, fold } from "../ui/layout.js";
import { hiddenValue, revealer } from "../ui/reveal.js";
import { rightsList } from "./user-rights.js";

/** Asks for the token without showing it. Plain sh has no `read -s`. */
const PROMPT = `CONCLAVE_APP_TOKEN=$(bash -c 'read -rsp "Token: " t; echo "$t"')`;

/** @param {[string, string][]} sources */
const commandFor = (sources) => (sources.length ? groupRunLine(sources, "--restart") : "conclave whoami");

const setToken = () => ["Set it as ", h("code", "CONCLAVE_APP_TOKEN"), " in your platform's secret settings."];

/** @type {(command: string, startsProgram: boolean) => unknown} */
function firstUse(command, startsProgram) {
  const restart = " restarts the program when one of its secrets changes, so that it gets a rotated password.";
  return [
    h("p", setToken(), " It is the only setting that this command needs:"),
    copyable(command, "the command"),
    startsProgram && h("small", `The program gets ${GROUP_RESULT}. `, h("code", "--restart"), restart),
  ];
}

/** @param {string} oldKeyID */
function replacementSteps(oldKeyID) {
  return h(
    "ol",
    h("li", setToken()),
    h("li", "Deploy the application again, with the same command."),
    h("li", "Come back to this tab, and revoke the old key ", h("code", oldKeyID), "."),
  );
}

/**
 * @param {string} subject
 * @param {{ user: string, keyID: string, rights?: string[], token: string }} created
 * @param {import("./token-connection.js").Connection} connection
 * @param {[string, string][]} sources The options of `conclave run`.
 * @param {string} [replaces] The ID of the key that the token is to replace.
 */
export function showToken(subject, { user, keyID, rights, token }, { endpoints, region, notes }, sources, replaces) {
  const options = { tone: "" };
  const { place, toggle } = revealer("Show token", hiddenValue(), () => h("pre", token), options);
  const command = commandFor(sources);
  const prompting = [
    copyable(`${PROMPT} ${command}`, "the command that asks for the token"),
    h("small", "This asks for the token, so that it stays out of your shell's history."),
  ];
  const details = [
    facts({ User: user, "Access key ID": h("code", keyID), Addresses: endpoints.join(", "), Region: region }),
    rightsList(user, rights),
  ];
  const copyButton = button("Copy token", () => copy(token), { tone: "primary" });
  const dialog = showOnce(
    `The token for ${subject}`,
    notice("warn", "Copy the token now. Nobody can see it again."),
    h(".row", copyButton, toggle),
    place,
    replaces ? replacementSteps(replaces) : firstUse(command, sources.length > 0),
    notes.length > 0 && h("small", notes.join(" ")),
    fold("Try it in a terminal", prompting),
    fold("User, rights and addresses", details),
  );
  const done = `The token is created.${replaces ? ` Once it is deployed, revoke ${replaces}.` : ""}`;
  dialog.addEventListener("close", () => changed(done, undefined));
}
