// The dialog in which staged changes are reviewed together and saved.

import { failureReason } from "../secrets/bulk.js";
import { valueText } from "../secrets/list-value.js";
import { hasOpaqueRotation, isLoginRefusal, KEEP_LOGIN, NEW_LOGIN } from "../secrets/owned-login.js";
import { doubtChangedMember, doubtReplacement, newMemberCheck } from "../secrets/value-doubts.js";
import { button, openDialog, say } from "../ui/actions.js";
import { breakable, fill, h, notice } from "../ui/dom.js";
import { checkbox, checkField, form, submitButton } from "../ui/forms.js";
import { iconButton } from "../ui/icons.js";
import { badge, count, inPages, quiet } from "../ui/layout.js";
import { revealer } from "../ui/reveal.js";
import { inTurns } from "../ui/turns.js";
import { originOf, save, unstage } from "./changes.js";
import { compareAccess, isAgreed } from "./protection.js";
import { membersOf, WHOLE } from "./values.js";

const PAGE_SIZE = 50;
const NAMES_SHOWN = 3;

/** Doubts what a change does to the stored value, which is easy to miss while the values are hidden. */
function addDoubts(change, doubts) {
  const { name, base, value, edits, origins } = change;
  doubtReplacement(base, value, doubts, name);
  const doubtNewMember = newMemberCheck([...(membersOf(base)?.keys() ?? [])].filter((key) => !edits.has(key)), doubts);
  for (const [key, { before, after }] of edits) {
    const isTyped = !originOf(change, key);
    // Whoever has edited the whole object has seen its members.
    if (key === WHOLE || !after || (isTyped && !origins.has(key))) continue;
    if (before) doubtChangedMember(before, after, doubts, `${name}#${key}`);
    else doubtNewMember(key, `${name}#${key}`, isTyped);
  }
}

const overwrites = (change) => [...change.edits.values()].some(({ before }) => before);
const leftProduction = (change) => [...change.edits].some(([key, { after }]) => after && originOf(change, key)?.leftProduction);

/** The sections of the review, most urgent first. */
const SECTIONS = ["Not saved", "Would lose a protection", "Overwrites", "Additions"];
const sectionOf = (change) => (change.error ? 0 : change.protection?.ended.length ? 1 : overwrites(change) ? 2 : 3);
const byUrgency = (one, other) => sectionOf(one) - sectionOf(other) || leftProduction(other) - leftProduction(one) || (one.name < other.name ? -1 : 1);

/** Warns above the list, since the changes themselves may be scrolled out of view. */
function productionNotice(changes) {
  const names = changes.filter(leftProduction).map(({ name }) => name);
  const more = names.length > NAMES_SHOWN ? ` or ${names.length - NAMES_SHOWN} more` : "";
  const readers = `Everybody who can read ${names.slice(0, NAMES_SHOWN).join(" or ")}${more} will know a value of production.`;
  return names.length > 0 && notice("warn", names.length > 1 ? "Values leave production." : "A value leaves production.", h("p", readers));
}

/** The cluster guards a login that it owns. It may not recognize a copy that has only the password. */
function warnings(change) {
  const sources = [...change.edits.keys()].map((key) => originOf(change, key)?.secret).filter(Boolean);
  const rotating = sources.find((source) => source.RotationEnabled);
  return [
    hasOpaqueRotation(change.secret) && "This secret rotates. Saving changes no password in its database.",
    rotating && `${rotating.Name} rotates, and this copy will not follow it.`,
  ].filter(Boolean);
}

/** Says what a new secret gets from its source, and asks about each protection that would end. */
function protectionNotes(change) {
  const { ended = [], KmsKeyId, ResourcePolicy } = change.protection ?? {};
  const kept = [ResourcePolicy && "Deny statements", KmsKeyId && "KMS key"].filter(Boolean);
  const onchange = ({ target }) => (change.dropped = target.checked ? ended : []);
  const box = checkbox({ checked: isAgreed(change), onchange, "aria-label": `Drop this protection for ${change.name}` });
  return [
    kept.length > 0 && h("small", `It gets the ${kept.join(" and the ")} of its source.`),
    ended.length > 0 && notice("bad", "This copy would lose a protection.", ended.map((text) => h("p", `${text[0].toUpperCase()}${text.slice(1)}.`)), checkField("Drop this protection", box)),
  ];
}

function editLine(change, key, { before, after }, discard) {
  const of = key === WHOLE ? change.name : `${change.name}#${key}`;
  const side = (label, part) => part && h("div", h("small", label), valueText(part));
  const build = () => h(".columns.list-value", side("Before", before), side("After", after));
  const { place, toggle } = revealer("Reveal", h("span", { hidden: true }), build, { of, isCompact: true });
  const conflict = change.conflicts.has(key) && badge("Conflict", "bad");
  const kind = !after ? badge("Removed", "bad") : before ? badge("Overwritten", "warn") : badge(change.secret ? "Added" : "New");
  const origin = originOf(change, key);
  const title = h("div", key === WHOLE ? h("strong", breakable(change.name)) : h("code", key), origin && h("small", `From ${origin.label}`, after && origin.leftProduction && [" ", badge("Leaves production", "warn")]));
  return [h(".edit", title, conflict || kind, h(".icon-buttons", toggle, iconButton("undo", "Discard", () => discard(change, [key]), { of }))), place];
}

/**
 * Opens the dialog. `changes` maps names to changes, and loses those that are saved or discarded. `onChange` is awaited
 * after a discard, and with the number of saved secrets after each attempt to save.
 */
export async function review(changes, onChange, note) {
  const [list, savedList, progress] = [h(".stack"), h("div"), h("small", { role: "status" })];
  const submitter = submitButton("Save");
  const saved = [];
  let dialog;

  // A failure must not close the way to the staged changes. Saving compares again, and reports it.
  const preview = (some) => compareAccess(some).catch(() => {});

  async function discard(change, keys) {
    await unstage(changes, change.name, keys);
    await preview([change]);
    if (changes.size) await draw();
    else dialog.close();
    await onChange(0);
  }

  function failure(change) {
    const keepMine = () => {
      change.conflicts.clear();
      change.error = undefined;
      return draw();
    };
    const of = `for ${change.name}`;
    const choose = (login) => () => {
      Object.assign(change, { login, error: undefined });
      return draw();
    };
    const conflictChoices = [button("Use mine", keepMine, { of }), button("Keep theirs", () => discard(change, [...change.conflicts]), { of })];
    const loginChoices = [change.login !== KEEP_LOGIN && button("Keep the current login", choose(KEEP_LOGIN), { of }), button("The database has this login", choose(NEW_LOGIN), { of })];
    const choices = change.conflicts.size > 0 ? conflictChoices : isLoginRefusal(change.error) && loginChoices;
    return h(".notice.stack.bad", h("p", h("strong", "Not saved. "), failureReason(change.error)), choices && h(".row", choices));
  }

  const item = (change) =>
    h(
      "li",
      !change.edits.has(WHOLE) && h("strong", breakable(change.name)),
      [...change.edits].sort(([, one], [, other]) => !one.before - !other.before).map(([key, edit]) => editLine(change, key, edit, discard)),
      warnings(change).map((text) => h("p.notice.warn", text)),
      change.login && !change.error && h("small", change.login === KEEP_LOGIN ? "It keeps its current database login." : "It replaces the database login that rotates."),
      protectionNotes(change),
      change.error && failure(change),
    );

  async function draw() {
    const sorted = [...changes.values()].sort(byUrgency);
    const sections = Map.groupBy(sorted, sectionOf);
    const section = ([index, some]) => [h("h3", SECTIONS[index], " ", h("span.quiet", count(sections.get(index).length, "secret"))), h("ul", some.map(item))];
    fill(list, productionNotice(sorted), await inPages(sorted, PAGE_SIZE, (some) => h(".changes", [...Map.groupBy(some, sectionOf)].map(section))));
    fill(submitter, `Save ${count(changes.size, "secret")}`);
    const names = h("ul.chosen", { tabindex: 0, "aria-label": "Saved secrets" }, saved.map((name) => h("li", name)));
    fill(savedList, saved.length > 0 && [h("h3", "Saved"), names]);
  }

  async function saveAll(doubts) {
    const [all, savedBefore] = [[...changes.values()], saved.length];
    for (const change of all) addDoubts(change, doubts);
    doubts.refuse();
    await compareAccess(all);
    let done = 0;
    async function work(change) {
      if (changes.get(change.name) !== change) return;
      await save(changes, change);
      if (!change.error) saved.push(change.name);
      fill(progress, `${++done} of ${all.length}…`);
    }
    // Closing the dialog skips the secrets that have not been started.
    await inTurns(all, work, () => list.isConnected);
    fill(progress);
    await onChange(saved.length - savedBefore);
    const outcome = `Saved ${count(saved.length, "secret")}.`;
    if (!changes.size) dialog.close();
    if (!dialog.open) return say(changes.size ? `${outcome} ${changes.size} not saved.` : outcome);
    await draw();
    throw new Error(`${outcome} ${changes.size} not saved. Your input is kept.`);
  }

  await preview([...changes.values()]);
  await draw();
  const about = quiet("Each secret gets a new version, unless somebody else has changed the same value meanwhile.");
  dialog = openDialog("Review changes", (close) => form([about, note, list, savedList], [submitter, button("Back", close), progress], saveAll));
  dialog.classList.add("review");
  // The first control would otherwise be a Reveal button.
  Object.assign(dialog.querySelector("h2"), { tabIndex: -1 }).focus();
  dialog.addEventListener("close", () => dispatchEvent(new Event("conceal")));
}
