// Renders one change of an application's history as a table row.

import { missingRight } from "../api/rights.js";
import { isReplica } from "../secrets/badges.js";
import { needs } from "../secrets/needs.js";
import { button } from "../ui/actions.js";
import { breakable, h } from "../ui/dom.js";
import { link, rowActions, time } from "../ui/layout.js";
import { environmentLabel } from "./applications.js";
import { compareChange, takeBack, undoingCall, undoLabel } from "./take-back.js";

/**
 * @import { Feed, Line } from "./history-feed.js"
 * @import { Change } from "./history-replay.js"
 * @import { Secret } from "./history-sources.js"
 * @typedef {{ folders: string[], labels: string[], listed: Secret[], hasTrail: boolean }} Application
 */

const VERBS = {
  created: "created",
  changed: "changed",
  stored: "stored a version of",
  tookBack: "took back a change of",
  undid: "undid a change of",
  rotated: "rotated",
  deleted: "deleted",
  destroyed: "permanently deleted",
  replaced: "put a replica in the place of",
  restored: "restored",
};

/**
 * Returns a secret's `folder`, and its `variable`, which is empty for a secret that holds the whole environment.
 * @type {(folders: string[], name: string) => { folder: string, variable: string }}
 */
export function placeOf(folders, name) {
  const [folder = ""] = folders
    .filter((each) => `${name}/`.startsWith(each))
    .sort((one, other) => other.length - one.length);
  return { folder, variable: name.slice(folder.length) };
}

/** @type {(change: Change, subject: unknown) => unknown[]} */
const sentence = ({ who, kind }, subject) => [who ?? "Somebody", ` ${VERBS[kind]} `, subject];

/** @type {(line: Line, application: Application, feed: Feed) => Promise<Record<string, unknown>>} */
export async function rowOf(line, { folders, labels, hasTrail }, feed) {
  const { name, secret, versions = [], isUnlisted } = line.variable;
  const { folder, variable } = placeOf(folders, name);
  const [subject, label] = [variable || name, labels[folders.indexOf(folder)]];
  const operation = undoingCall(line);
  const isReadOnly = secret && operation && (await missingRight(needs(secret, operation)));
  const isFromPrimary = line.isReplicated || (secret && isReplica(secret));
  const remarks = [
    line.kind === "stored" && !line.after && "It was taken back, or was never in use.",
    line.writer && `${line.writer} stored the value.`,
    line.mayBeRepeat && "The call may have changed nothing.",
    hasTrail && !feed.trailError && !line.recordId && !isFromPrimary && "Not in the audit trail.",
    !variable && line.before && "This secret holds all variables. Compare shows which of them changed.",
  ].filter(Boolean);
  const of = `${subject} in ${label}`;
  const actions = [];
  const areStored = [line.before, line.after].every((id) => versions.some(({ VersionId }) => VersionId === id));
  if (secret && !secret.DeletedDate && areStored) {
    const options = { tone: "", of, needs: needs(secret, "GetSecretValue") };
    actions.push(button("Compare", () => compareChange(line, secret), options));
  }
  if (secret && operation && !isReadOnly) {
    const review = () => takeBack(line, secret, (change) => sentence(change, of), !variable);
    const options = { tone: "", of };
    actions.push(button(undoLabel(operation), review, options));
  }
  const target = secret && !isUnlisted ? link(subject, "secrets", name, "versions") : h("strong", breakable(subject));
  return {
    Change: h("div", h("p.sentence", sentence(line, target)), remarks.length > 0 && h("small", remarks.join(" "))),
    Environment: environmentLabel(folder, label),
    When: h("span", time(line.at), line.isTimeGuessed && " or earlier"),
    Actions: rowActions(actions),
    readOnlyIn: isReadOnly && label,
  };
}
