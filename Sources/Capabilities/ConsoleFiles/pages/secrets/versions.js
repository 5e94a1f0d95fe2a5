// A secret's versions: authors, comparison and rollback.

import { missingRight } from "../api/rights.js";
import { all, secrets } from "../api/services.js";
import { environmentOf, stageOf } from "../environments/stages.js";
import { ask, button, changeButton } from "../ui/actions.js";
import { callerName } from "../ui/callers.js";
import { fill, h, notice } from "../ui/dom.js";
import { badge, card, inPages, link, quiet, rowActions, table, time } from "../ui/layout.js";
import { makerOf, trailProblem } from "./activity.js";
import { needs } from "./needs.js";
import { KEPT_LOGIN_TEXT, newLoginChoice, rollBack } from "./owned-login.js";
import { compareValues } from "./value-view.js";
import { checkAddress, currentVersion, fetchValue } from "./value.js";

const PAGE_SIZE = 10;

const LABEL_NAMES = new Map([["AWSCURRENT", "Current"], ["AWSPREVIOUS", "Previous"], ["AWSPENDING", "Pending"], ["CONCLAVE_EDIT", "Draft"]]);

/** Renders a version's labels in plain words, with the API's names as tooltips. */
function labelBadges({ VersionStages: labels = [] }) {
  // A finished rotation or edit can leave its label behind, which then means nothing.
  const wasCurrent = labels.includes("AWSCURRENT") || labels.includes("AWSPREVIOUS");
  const shown = labels.filter((label) => !wasCurrent || !["AWSPENDING", "CONCLAVE_EDIT"].includes(label));
  return shown.map((label) => Object.assign(badge(LABEL_NAMES.get(label) ?? label, label === "AWSCURRENT" ? "good" : ""), { title: label }));
}

/** Links to the history of the secret's application, if its name has an environment. */
function historyLink({ Name }) {
  const near = environmentOf(Name);
  return Name.includes("/") && stageOf(near) && link("History of the application", "environments", "history", { near });
}

const needsReview = (secret) => secret.HasOwnedLogin || secret.RotationLambdaARN;

export async function versionsTab(secret) {
  const versions = await all(secrets, "ListSecretVersionIds", "Versions", { SecretId: secret.ARN, IncludeDeprecated: true });
  const mayMove = secret.isEditable && !(await missingRight(needs(secret, "UpdateSecretVersionStage")));
  const about = mayMove && !needsReview(secret) && versions.length > 1 && quiet("“Make current” takes effect at once. It changes no password in a database.");
  return card("Versions", historyLink(secret), about, await inPages(versions.toReversed(), PAGE_SIZE, (some) => versionsTable(secret, some)));
}

function versionsTable(secret, versions) {
  const makers = new Map(versions.map((version) => [version, h(".maker", callerName(version.ConclaveCreatedBy ?? "–"))]));
  const unnamed = [...makers].filter(([version]) => !version.ConclaveCreatedBy);
  const note = h(".stack");
  nameMakers(secret, unnamed).catch((error) => fill(note, h("small", "Only the audit trail knows who made the others."), trailProblem(error)));
  const columns = {
    Stored: (version) => h(".row", time(version.CreatedDate), labelBadges(version)),
    "Made by": (version) => makers.get(version),
    "Version ID": (version) => h("small", version.VersionId),
    Actions: (version) => actions(secret, version.VersionId),
  };
  return [table(versions, columns, "The secret has no value yet. Give it one under Overview."), note];
}

/**
 * Looks up authors in the audit trail for versions that do not record one, such as those from before release 0.9.0. The
 * list does not wait for this. Lookups are sequential, since a node allows only two concurrent searches per account.
 */
async function nameMakers(secret, cells) {
  const page = location.hash;
  let wasShown = false;
  if (!cells.length || (await missingRight(["cloudtrail:LookupEvents", "*"]))) return;
  for (const [version, cell] of cells) {
    fill(cell, (await makerOf(secret, version)) ?? "Not on record");
    // Stop once the user has left. A cell that is not attached yet does not count, since the lookup may finish before
    // the page is shown.
    if (location.hash !== page || (wasShown && !cell.isConnected)) return;
    wasShown = cell.isConnected;
  }
}

function actions(secret, id) {
  const current = currentVersion(secret);
  if (id === current || secret.DeletedDate) return undefined;
  const makeCurrent = (members) => rollBack(secret.ARN, current, id, members);
  const [reading, moving] = [needs(secret, "GetSecretValue"), needs(secret, "UpdateSecretVersionStage")];
  const about = ["From ", h("code", id), " to the current version."];
  const compare = () => compareValues(() => fetchValue(secret, id), () => fetchValue(secret, current), about, reading);
  const [label, done, options] = ["Make current", "That version is current now.", { of: id, needs: moving }];
  const next = () => checkAddress(secret);
  function confirm() {
    const newLogin = newLoginChoice();
    const risk = h("p", "The cluster cannot tell whether this version still works. If it does not, applications cannot log in.");
    const effect = secret.HasOwnedLogin ? h("p", KEPT_LOGIN_TEXT) : notice("warn", "A function has rotated this secret.", risk);
    const content = [h("p", h("code", id)), effect, newLogin.element];
    const outcome = secret.HasOwnedLogin ? "That version's settings are current now." : done;
    ask({ title: "Make this version current?", content, label, tone: "bad", change: () => newLogin.write(makeCurrent), done: outcome, next });
  }
  return rowActions(
    current && button("Compare", compare, { of: id, needs: reading }),
    secret.isEditable && (needsReview(secret) ? button(label, confirm, options) : changeButton(label, () => makeCurrent(), done, options)),
  );
}
