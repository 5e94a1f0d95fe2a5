// The page that starts an application from a .env file or one variable. It stores nothing: it stages the variables, and
// then shows the application's own page.

import { missingRight } from "../api/rights.js";
import { conclave } from "../api/services.js";
import { session } from "../api/session.js";
import { draftAddress } from "../drafts.js";
import { matchesPattern } from "../requests/patterns.js";
import { fill, h, notice, windowTitle } from "../ui/dom.js";
import { ownSecretName } from "../ui/folders.js";
import { field, form, input, select, submitButton, suggestions } from "../ui/forms.js";
import { address, link, quiet } from "../ui/layout.js";
import { applicationHeading } from "./application-tabs.js";
import { queryOf } from "./applications.js";
import { boardPage } from "./board.js";
import {
  creationRefusal,
  grantsText,
  jsonRefusal,
  mayCreate,
  WHOM_TO_ASK,
  writablePatterns,
} from "./creation-rights.js";
import { findApplications } from "./discovery.js";
import { stageAll, variablesEditor } from "./first-variables.js";
import {
  checkApplicationName,
  checkedFolder,
  environmentNames,
  folderOf,
  patternOf,
  schemesOf,
  splitPattern,
} from "./naming.js";
import { stageOf } from "./stages.js";

/** @typedef {{ folder: string, pattern: string, label: string, entry: { isOnRequest?: boolean } }} Environment */

const TITLE = "New application";
/** A few listings show how applications are named. `existingFolder` finds those that they miss. */
const SEARCH_CALLS_MAX = 4;
const SCHEMES_CHECKED = 2;

/** @param {object} attributes */
const textBox = (attributes) => /** @type {HTMLInputElement} */ (input(attributes));

/**
 * Returns a folder of one of the patterns that has a secret, or is one.
 * @param {string[]} patterns
 * @param {string[]} labels the environments to look in, where the environment comes first in a pattern
 */
async function existingFolder(patterns, labels) {
  const prefixes = patterns.flatMap((pattern) =>
    pattern.endsWith("*/") ? pattern.slice(0, -2) : labels.map((label) => folderOf(pattern, label).slice(0, -1)),
  );
  /** @type {{ Folders: { Name: string }[], SecretList: { Name: string }[] }[]} */
  const pages = await Promise.all(
    [...new Set(prefixes)].map((Prefix) => conclave("SearchSecrets", { Prefix, Folders: true })),
  );
  const folders = pages.flatMap(({ Folders, SecretList }) => [
    ...Folders.map(({ Name }) => Name),
    ...SecretList.map(({ Name }) => `${Name}/`),
  ]);
  return folders.find((folder) => patterns.includes(stageOf(folder)?.pattern ?? ""));
}

/**
 * Replaces the page around `element`. The router would build a page without the staged changes.
 * @param {HTMLElement} element
 * @param {string} folder
 * @param {unknown[]} page
 */
function showInPlace(element, folder, page) {
  const main = element.closest("main");
  if (!main) throw new Error("You left this page before it had finished. Choose Continue again.");
  history.replaceState(null, "", address("environments", queryOf([folder])));
  fill(main, page);
  const title = main.querySelector("h1");
  document.title = windowTitle(title?.textContent, /** @type {{ region?: string }} */ (session).region);
  scrollTo(0, 0);
  title?.focus();
}

/**
 * @param {Environment[]} environments those of the applications that were found
 * @param {string[]} grants the patterns in which a person may write
 */
function applicationForm(environments, grants) {
  const stored = environments.filter(({ entry }) => !entry.isOnRequest);
  const storedAs = (/** @type {string} */ name) =>
    stored.find(({ pattern }) => splitPattern(pattern)?.application.toLowerCase() === name.toLowerCase())?.folder;
  const granted = grants.flatMap((grant) => (/^[^*?]+\/\*$/.test(grant) && stageOf(grant.slice(0, -1))) || []);
  const schemes = schemesOf([...new Set([...environments, ...granted].map(({ pattern }) => pattern))]);
  const labels = environmentNames([...environments, ...granted].map(({ label }) => label));
  // A grant for a folder without secrets names the application that its holder is to create.
  const awaited = granted.find(
    ({ pattern }) => splitPattern(pattern) && !storedAs(splitPattern(pattern)?.application ?? ""),
  );
  const usualLabel = labels.find((label) => /^dev/i.test(label));

  const name = textBox({
    value: awaited && splitPattern(awaited.pattern)?.application,
    placeholder: "shop",
    oninput: drawFolders,
  });
  const environment = textBox({ value: awaited?.label ?? usualLabel, maxlength: 64, oninput: drawFolders });
  let isSchemeChosen = false;
  const scheme = /** @type {HTMLSelectElement} */ (select({}, { onchange: () => (isSchemeChosen = true) }));
  const editor = variablesEditor();
  const obstacle = h("div", { role: "alert" });

  function drawFolders() {
    const folderIn = (/** @type {string} */ each) =>
      folderOf(patternOf(each, name.value.trim() || "NAME"), environment.value.trim() || "ENVIRONMENT");
    const isGranted = (/** @type {string} */ each) =>
      grants.some((grant) => matchesPattern(grant, `${folderIn(each)}NAME`));
    const chosen = isSchemeChosen ? scheme.value : (schemes.find(isGranted) ?? schemes[0]);
    fill(
      scheme,
      schemes.map((value) => h("option", { value }, folderIn(value))),
    );
    scheme.value = chosen;
  }

  /** @type {(title: string, ...content: unknown[]) => void} */
  function refuse(title, ...content) {
    fill(obstacle, notice("bad", title, h("p", content)));
    obstacle.scrollIntoView({ block: "nearest" });
  }

  /** @param {import("../ui/doubts.js").Doubts} doubts */
  async function submit(doubts) {
    fill(obstacle);
    const [application, label] = [name.value.trim(), environment.value.trim()];
    checkApplicationName(application);
    const folder = checkedFolder(patternOf(scheme.value, application), label);
    const patterns = [scheme.value, ...schemes.slice(0, SCHEMES_CHECKED)].map((each) => patternOf(each, application));
    const existing = storedAs(application) ?? (await existingFolder(patterns, [label, ...labels]));
    if (existing)
      return refuse(
        `${application} exists already.`,
        "Choose another name, or ",
        link(`open ${application}`, "environments", { near: existing }),
        " to add variables or an environment.",
      );
    const variables = editor.read(doubts);
    doubts.refuse();
    const { changes, leftOut } = await stageAll(folder, variables);
    if (!(await Promise.all([...changes.keys()].map(mayCreate))).every(Boolean)) {
      const ownName = ownSecretName(folder);
      throw changes.has(ownName) ? jsonRefusal(ownName) : creationRefusal(folder);
    }
    const staged = draftAddress(".environments[data-unsaved]");
    if (staged)
      return refuse(
        "Another application has staged changes.",
        h("a", { href: staged }, "Save or discard them"),
        " first.",
      );
    showInPlace(element, folder, await boardPage([folder], { changes, leftOut }));
  }

  drawFolders();
  const names = h(
    ".columns",
    field("Name", name, undefined),
    field("First environment", environment, undefined),
    field("Folder", scheme, undefined),
  );
  const limits = grants.length > 0 && quiet(grantsText(grants), ` ${WHOM_TO_ASK} any other folder.`);
  const content = [limits, names, suggestions(environment, Promise.resolve(labels)), editor.element];
  // A form drops its unsaved mark when `submit` returns, even after `refuse`, so the card has its own.
  const element = h(".card.stack.new-application", { oninput: () => element.setAttribute("data-unsaved", "") });
  fill(
    element,
    form(
      content,
      [submitButton("Continue", "", undefined), h("small", "Nothing is saved until you review it.")],
      submit,
    ),
    obstacle,
  );
  return element;
}

export async function newApplicationPage() {
  const top = applicationHeading(TITLE);
  if (await missingRight(["secretsmanager:CreateSecret"])) {
    return [
      top,
      notice("", "You may not create secrets.", h("p", `${WHOM_TO_ASK} the application's folder, such as dev/shop/*.`)),
    ];
  }
  const [{ applications }, grants] = await Promise.all([
    findApplications({ callsMax: SEARCH_CALLS_MAX }),
    writablePatterns(),
  ]);
  return [
    top,
    applicationForm(
      applications.flatMap(({ environments }) => environments),
      grants,
    ),
  ];
}
