// An application's tab "Tokens and access": who and what can read each environment, and its tokens.

import { folderReaders } from "../access/folder-readers.js";
import { othersTable, usersTable } from "../access/reader-tables.js";
import { askForToken } from "../access/token-dialog.js";
import { missingRight } from "../api/rights.js";
import { conclave } from "../api/services.js";
import { ownAccessCard } from "../requests/own-access.js";
import { button, copyable } from "../ui/actions.js";
import { breakable, h, notice } from "../ui/dom.js";
import { ownSecretName } from "../ui/folders.js";
import { address, card, link, quiet } from "../ui/layout.js";
import { problem } from "../ui/problem.js";
import { applicationHeading, applicationTabs, applicationTitle } from "./application-tabs.js";
import { queryOf } from "./applications.js";
import { applicationName } from "./discovery.js";
import { applicationIn, stageOf } from "./stages.js";

const TOKEN_NEEDS = [["iam:CreateAccessKey"], ["iam:ListAccessKeys"], ["iam:PutUserPolicy"]];
const AUDIT_NEEDS = ["conclave:SearchAuditRecords", "*"];
const HOME_ADVICE = "Create and revoke tokens in that region's console. If it is lost, promote its standby first.";
const LIMITS =
  "These are the readers of today's secrets in this region, and not of parameters. Whoever may change grants or policies can become one. " +
  "A key may be needed although it shows no recent use: uses are recorded hourly and for this region only, " +
  "and an application may read only at its start.";

/**
 * Suggests a user's name, such as shop-prod for prod/shop/.
 * @param {string} folder
 */
function userFor(folder) {
  const stage = stageOf(folder);
  const name = stage && stage.pattern !== "*/" ? `${applicationName([folder])}-${stage.label}` : folder;
  return (name.match(/[\w+=.@]+/g) ?? ["app"]).join("-").slice(-64);
}

/**
 * The grant always covers the folder. It covers the JSON secret of the same name if that exists, or if the environment
 * is empty and the others are JSON secrets. `conclave run` refuses an empty folder, so the command for a JSON
 * application names the folder only if that has secrets.
 * @type {(folder: string, folders: string[]) => Promise<void>}
 */
async function askForFolderToken(folder, folders) {
  const own = ownSecretName(folder);
  const searches = [{ Names: folders.map(ownSecretName) }, { Prefix: folder, Folders: true }];
  const pages = await Promise.all(searches.map((search) => conclave("SearchSecrets", search)));
  /** @type {string[][]} */
  const [jsonSecrets, contents] = pages.map(({ SecretList, Folders = [] }) =>
    [...Folders, ...SecretList].map(({ Name }) => Name),
  );
  const hasOwn = jsonSecrets.includes(own) || (!contents.length && jsonSecrets.length > 0);
  /** @type {[string, string][]} */
  const sources = hasOwn ? [["--secret", own]] : [];
  if (contents.length || !hasOwn) sources.push(["--prefix", folder]);
  const patterns = hasOwn && own !== folder ? [own, `${folder}*`] : [`${folder}*`];
  const applications = contents.filter((name) => applicationIn(folder, name.slice(folder.length)));
  const warning = applications.length > 0 && breadthWarning(applications);
  await askForToken({ subject: folder, user: userFor(folder), patterns, sources, warning });
}

/** @param {string[]} names The applications inside the token's folder. */
function breadthWarning(names) {
  const advice = "For a token that reads only one application, open that application.";
  const title = `The token also reads ${names[0]}${names.length > 1 ? " and everything beside it" : ""}.`;
  return notice("warn", title, h("p", advice));
}

/** @type {(folder: string, folders: string[]) => Element} */
function tokenButton(folder, folders) {
  const options = { tone: "primary", of: `for ${folder}`, needs: TOKEN_NEEDS };
  return button("Create token", () => askForFolderToken(folder, folders), options);
}

/** @param {string} folder */
function requestText(folder) {
  const url = `${location.origin}/console${address("environments", "access", queryOf([folder]))}`;
  return copyable(`Please create a token that reads ${folder}\n${url}`, `the request for ${folder}`);
}

/** @param {string} folder */
async function readersOf(folder) {
  const report = await folderReaders(folder);
  const { gaps, notes, homeRegion } = report;
  const [users, others] = await Promise.all([usersTable(folder, report), othersTable(report)]);
  const content = [
    homeRegion && notice("", `This account is managed in ${homeRegion}.`, h("p", HOME_ADVICE)),
    gaps.length > 0 && notice("warn", "This list may be incomplete.", h("p", gaps.join(" "))),
    notes.map((note) => notice("warn", note)),
    h("h3", "Tokens and other keys"),
    users,
    h("h3", "People, teams and jobs"),
    others,
  ];
  return { content, homeRegion, names: report.names };
}

/**
 * The audit page searches for one name, so a JSON secret beside the folder gets a link of its own.
 * @type {(folder: string, names: string[]) => Promise<Element[]>}
 */
async function auditLinks(folder, names) {
  if (await missingRight(AUDIT_NEEDS)) return [];
  const own = ownSecretName(folder);
  const searches = new Set(names.includes(own) ? [own, folder] : [folder]);
  return [...searches].map((secret) => link(`Audit trail of ${secret}`, "audit", { secret }));
}

/** @type {(folder: string, folders: string[], maySee: boolean, mayCreate: boolean) => Promise<Element>} */
async function environmentCard(folder, folders, maySee, mayCreate) {
  const failed = (/** @type {Error} */ error) => ({
    content: [quiet("The readers are not known."), problem(error)],
    homeRegion: undefined,
    names: [],
  });
  const readers = maySee ? await readersOf(folder).catch(failed) : undefined;
  const request = !mayCreate && [quiet("To get a token, send this to an administrator:"), requestText(folder)];
  const actions = [
    await auditLinks(folder, readers?.names ?? []),
    !readers?.homeRegion && tokenButton(folder, folders),
  ];
  return card(breakable(folder), actions, readers?.content, request);
}

/** @param {string[]} folders */
export async function accessPage(folders) {
  // The right to search is checked here too, so that all checks are batched into one call.
  const needs = [["conclave:ListSecretAccess", "*"], TOKEN_NEEDS, ["conclave:ListAccessGrants", "*"], AUDIT_NEEDS];
  const missing = await Promise.all(needs.map(missingRight));
  const [maySee, mayCreate, maySeeGrants] = missing.map((right) => !right);
  const [own, ...cards] = await Promise.all([
    !maySee && ownAccessCard(),
    ...folders.map((folder) => environmentCard(folder, folders, maySee, mayCreate)),
  ]);
  const grants = h("p", "To give a team access, or to see who may write, open ", link("Grants", "access"), ".");
  const limits = [
    maySeeGrants && grants,
    !mayCreate && h("p", "A token lets an application read one environment. An administrator creates it."),
    !maySee &&
      notice("", "You may not see who else can read this application.", h("p", "Ask an administrator or an auditor.")),
  ];
  const title = applicationHeading(applicationTitle(folders));
  return [title, applicationTabs(folders, "access"), limits, cards, own, maySee && h("small", LIMITS)];
}
