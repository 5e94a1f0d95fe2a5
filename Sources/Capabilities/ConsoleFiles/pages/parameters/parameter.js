// The page of one parameter.

import { mayUseAny } from "../api/rights.js";
import { ssm } from "../api/services.js";
import { maySeeActivity, subjectTabs } from "../navigation.js";
import { accessOffer } from "../requests/request-form.js";
import { tagChips } from "../secrets/list-rows.js";
import { tagsCard } from "../secrets/tags.js";
import { heldParameterNotice } from "../rotation/holders.js";
import { ask, button, copy } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { folderLinks } from "../ui/folders.js";
import { field } from "../ui/forms.js";
import { address, ago, card, facts, heading, quiet, time } from "../ui/layout.js";
import { attempt, problem } from "../ui/problem.js";
import { historyTab } from "./history.js";
import { authorOf, expiryBadge, folderAddress } from "./marks.js";
import { expiryOf, remindersOf } from "./policies.js";
import { settingsEditor } from "./settings.js";
import { arnOf, describe, fetchValue, folderOf, needs, pathOf, SECURE } from "./store.js";
import { usageCard } from "./usage.js";
import { valueCard } from "./value.js";
import { overwrite } from "./write.js";

const TABS = {
  overview: { title: "Overview", draw: overviewTab },
  history: { title: "History", draw: historyTab, isOffered: (parameter) => mayUseAny(needs(parameter, "GetParameterHistory")) },
  tags: { title: "Tags", draw: tagsTab, isOffered: (parameter) => parameter.Tags || mayUseAny(needs(parameter, "ListTagsForResource")) },
  activity: {
    title: "Activity",
    draw: async ({ Name }) => (await import("../audit/activity.js")).activityCard(arnOf(Name)),
    isOffered: maySeeActivity,
  },
};

/**
 * `parts` is a name, optionally followed by a tab. In a hand-typed URL, unescaped slashes split the name into several
 * parts.
 */
export async function parameterPage(parts) {
  const current = parts.length > 1 && Object.hasOwn(TABS, parts.at(-1)) ? parts.pop() : "overview";
  const path = pathOf(parts.join("/"));
  if (!/^(\/[\w.-]+)+$/.test(path)) throw new Error("This address has no parameter's name. Choose a parameter from the list.");
  // A caller who may not read a parameter may still be allowed to write it or see its history.
  const parameter = await describe(path).catch((refusal) => {
    if (refusal.code !== "AccessDenied") throw refusal;
    return { Name: path, refusal };
  });
  const offer = await accessOffer(`ssm:${path}`, needs(parameter, "GetParameter"), needs(parameter, "PutParameter"));
  if (parameter.refusal && offer.isRequestable) return [heading(path, { above: folderLinks("", folderAddress, "All parameters") }), offer.notice];
  const bar = subjectTabs("Parts of the parameter", TABS, parameter, ["parameters", parameter.Name], current);
  const actions = [offer.action, button("Copy name", () => copy(parameter.Name)), button("Copy ARN", () => copy(arnOf(path)))];
  return [
    heading(parameter.Name, { above: folderLinks(path.slice(1), folderAddress, "All parameters"), below: parameter.Description, actions }),
    current === "overview" && offer.notice,
    await Promise.all([bar, attempt(() => TABS[current].draw(parameter))]),
  ];
}

async function overviewTab(parameter) {
  const remover = button("Delete parameter", () => remove(parameter), { tone: "bad", needs: needs(parameter, "DeleteParameter") });
  const aside = [detailsCard(parameter), h(".if-allowed", card("Deletion", [], quiet("A deleted parameter cannot be restored."), remover))];
  return h(".secret-overview", h(".stack", await valueCard(parameter), usageCard(pathOf(parameter.Name))), h(".stack", aside));
}

function detailsCard(parameter) {
  if (parameter.refusal) return card("Details", [], problem(parameter.refusal));
  const reminders = remindersOf(parameter);
  const details = facts({
    Type: parameter.Type,
    Version: String(parameter.Version),
    Tier: parameter.Tier,
    "Last changed": ago(parameter.LastModifiedDate),
    "Changed by": authorOf(parameter),
    Tags: tagChips(parameter),
    Expiry: expiryOf(parameter) && h(".row", time(expiryOf(parameter)), expiryBadge(parameter)),
    Reminders: reminders.length > 0 && reminders.map((text) => h("div", text)),
    "Data type": parameter.DataType !== "text" && parameter.DataType,
    "Allowed pattern": parameter.AllowedPattern && h("code", parameter.AllowedPattern),
    "Encryption key": parameter.KeyId,
    ARN: h("code", parameter.ARN),
  });
  // A response without the tier also omits the description and policies, which an edit form would wrongly show as
  // empty.
  if (!parameter.Tier) return card("Details", [], details, h("small", "More details need ", h("code", "ssm:GetParameterHistory"), "."));
  const editor = button("Edit", () => editDetails(parameter), { of: "details", needs: needs(parameter, "PutParameter", "GetParameter") });
  return card("Details", editor, details);
}

/**
 * Opens the dialog that edits a parameter's details. PutParameter requires a value, so the current one is fetched and
 * written back, but never displayed.
 */
function editDetails(parameter) {
  const settings = settingsEditor(parameter);
  async function change() {
    const members = settings.read();
    if (!Object.keys(members).length) throw new Error("Nothing has changed. Change a detail, or cancel.");
    await overwrite(parameter, { ...members, Value: (await fetchValue(parameter)).text });
  }
  const type = field("Type", settings.type, parameter.Type === SECURE && "With another type, the value is shown without a click, and needs no key.");
  const content = [quiet("Saving makes a new version with the same value."), settings.description, type, h(".optional", settings.folds)];
  ask({ title: "Edit the details", content, change, done: "The details are saved." });
}

async function tagsTab(parameter) {
  const call = (action, members) => ssm(action, { ResourceType: "Parameter", ResourceId: parameter.Name, ...members });
  const change = (action, member) => ({ call: (list) => call(action, { [member]: list }), needs: needs(parameter, action) });
  const changes = { add: change("AddTagsToResource", "Tags"), remove: change("RemoveTagsFromResource", "TagKeys") };
  return tagsCard(parameter.Tags ?? (await call("ListTagsForResource")).TagList, changes);
}

async function remove({ Name }) {
  ask({
    title: `Delete ${Name}?`,
    content: [h("p", "This deletes all its versions at once. Unlike a secret, a parameter cannot be restored."), await heldParameterNotice(Name)],
    label: "Delete for good",
    tone: "bad",
    change: () => ssm("DeleteParameter", { Name }),
    done: "The parameter is deleted.",
    next: () => address("parameters", { folder: folderOf(Name) }),
  });
}
