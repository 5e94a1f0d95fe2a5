// Displays and compares values. Every click fetches the value again, so each view is audited and the page holds no
// hidden values.
// A `load` function returns a promise of { text, version, isBinary }.

import { button, copy, tell } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { badge, quiet, rowActions, table } from "../ui/layout.js";
import { hiddenValue, revealer } from "../ui/reveal.js";
import { whiteSpaceNote } from "./list-value.js";
import { isSameValue, toPairs } from "./members.js";

const MEMBER_MASK_LENGTH = 12;
const WHOLE = "The whole value";

const pairsOf = ({ text, isBinary }) => (isBinary ? undefined : toPairs(text));
const keysOf = (value) => pairsOf(value)?.map((pair) => pair.Key) ?? [];
const spaceNote = (text) => whiteSpaceNote(text) && h("small", whiteSpaceNote(text));
const shown = (pair) => (pair.Value ? [h("code", pair.Value), pair.isBinary ? h("small", "Binary, as Base64") : spaceNote(pair.Value)] : h("small", "Empty"));
const isSame = (one, other) => isSameValue(one, other) && one.isBinary === other.isBinary;
const memberRevealer = (key, build, needs) => revealer("Reveal", hiddenValue(MEMBER_MASK_LENGTH), build, { of: key, needs, tone: "" });

/**
 * Returns the value's container, `place`, and the `toggle` button that reveals it. `onShape` receives `{ keys, isBinary
 * }` when the value is retrieved, and undefined when it is hidden.
 */
export function valueView(load, { needs, onShape = () => {} } = {}) {
  let hasKeys;

  function draw(value) {
    const [keys, { version, isBinary }] = [keysOf(value), value];
    hasKeys = keys.length > 0;
    onShape({ keys, isBinary });
    if (!hasKeys) return [isBinary && quiet("The value is binary. This is its Base64."), h("pre", value.text), spaceNote(value.text)];
    return membersTable(keys, () => sameVersion(version), needs);
  }

  /**
   * Reloads the value and throws if its version has changed, so that users never combine one version's user name with
   * another's password.
   */
  async function sameVersion(version) {
    const value = await load();
    if (value.version === version) return value;
    throw new Error("The value has changed since you retrieved it. Hide it, and retrieve it again.");
  }

  return revealer("Retrieve value", hiddenValue(), async () => draw(await load()), { needs, isTimed: () => !hasKeys, onHide: () => onShape() });
}

function membersTable(keys, load, needs) {
  const rows = keys.map((key) => {
    const member = async () => pairsOf(await load()).find((pair) => pair.Key === key);
    const copier = button("Copy", () => copy(member().then((pair) => pair.Value)), { of: key, needs });
    return { key, copier, ...memberRevealer(key, async () => shown(await member()), needs) };
  });
  const columns = { Key: (row) => row.key, Value: (row) => row.place, Actions: (row) => rowActions(row.toggle, row.copier) };
  const whole = revealer("Reveal", h("span", { hidden: true }), async () => h("pre", (await load()).text), { of: "all as JSON", needs, tone: "" });
  const foot = h(".row.spread.whole-value", h("small", "All keys and values, as JSON"), whole.toggle);
  return h(".stack.members", table(rows, columns), foot, whole.place);
}

/** Pairs up two values by key if both are JSON objects; otherwise compares them as a whole. */
async function differences(loads) {
  const values = await Promise.all(loads.map((load) => load()));
  const pairs = values.every(pairsOf) ? values.map(pairsOf) : values.map(({ text, isBinary }) => [{ Key: WHOLE, Value: text, isBinary }]);
  const [before, after] = pairs.map((list) => new Map(list.map((pair) => [pair.Key, pair])));
  return [...new Set([...before.keys(), ...after.keys()])].map((key) => ({ key, before: before.get(key), after: after.get(key) }));
}

function verdict({ before, after }) {
  if (!before) return badge("Added", "warn");
  if (!after) return badge("Removed", "bad");
  return isSame(before, after) ? badge("Same") : badge("Changed", "warn");
}

/**
 * Opens a dialog that compares two values. Both loaders must fetch a fixed version, since they are called repeatedly.
 */
export async function compareValues(loadOld, loadNew, about, needs) {
  async function both(key) {
    const { before, after } = (await differences([loadOld, loadNew])).find((row) => row.key === key);
    if (isSame(before, after)) return shown(after);
    return h("div", before && [h("small", "Before"), shown(before)], after && [h("small", "After"), shown(after)]);
  }
  const row = (key, change) => ({ key, change, ...memberRevealer(key, () => both(key), needs) });
  const rows = (await differences([loadOld, loadNew])).map((difference) => row(difference.key, verdict(difference)));
  const columns = { Key: (each) => each.key, Change: (each) => each.change, Value: (each) => each.place, Actions: (each) => rowActions(each.toggle) };
  tell("Compare versions", quiet(about), h(".members", table(rows, columns, "Both are empty.")));
}
