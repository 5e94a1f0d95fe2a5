// Renders one page of the secret list as a table.

import { load } from "../frame.js";
import { breakable, fill, h } from "../ui/dom.js";
import { folderIcon, secretCount } from "../ui/folders.js";
import { address, ago, day, table } from "../ui/layout.js";
import { badges } from "./badges.js";
import { listValue } from "./list-value.js";
import { needs } from "./needs.js";

const TAGS_SHOWN = 3;

/** Renders a name, and highlights the first occurrence of `text` in it, ignoring case. */
export function marked(name, text) {
  const start = text ? name.toLowerCase().indexOf(text.toLowerCase()) : -1;
  if (start < 0) return breakable(name);
  const [before, match, after] = [name.slice(0, start), name.slice(start, start + text.length), name.slice(start + text.length)].map(breakable);
  return [before, h("mark", match), after];
}

export function tagChips({ Tags = [], ConclaveExpiryDate }) {
  // Hide the expiry tag, since the expiry badge already shows the date.
  const shown = Tags.filter(({ Key }) => Key !== "conclave:expires" || !ConclaveExpiryDate);
  const texts = shown.map(({ Key, Value }) => (Value ? `${Key}=${Value}` : Key));
  const more = texts.length > TAGS_SHOWN && h("small", { title: texts.slice(TAGS_SHOWN).join("\n") }, `+${texts.length - TAGS_SHOWN} more`);
  return texts.length > 0 && h(".row", texts.slice(0, TAGS_SHOWN).map((text) => h("span.tag-chip", { title: text }, text)), more);
}

/** value.js is loaded on demand, since it imports the editors. */
const secretValue = (secret) => listValue(secret.Name, async () => (await load("secrets/value.js")).fetchValue(secret), needs(secret, "GetSecretValue"));

/** Returns the table as `element`, and `showCounts`, which fills in the folders' secret counts once they are loaded. */
export function rowsOf({ secrets, folders }, search, selection) {
  // In folder view, names are shown relative to the current folder.
  const short = (name) => (folders && name.slice(search.folder.length)) || name;
  const counts = new Map(folders?.map((folder) => [folder.Name, h("small")]));
  const folderCell = ({ Name }) =>
    h(".entry", folderIcon(), h(".row", h("a", { href: address("secrets", { ...search, folder: Name }) }, short(Name)), counts.get(Name)));
  const values = new Map(secrets.filter((secret) => !secret.DeletedDate).map((secret) => [secret, secretValue(secret)]));
  const secretCell = (secret) => {
    const name = h("a", { href: address("secrets", secret.Name) }, marked(short(secret.Name), !search.in && search.q));
    const description = secret.Description && h("small.clamped", secret.Description);
    return [h(".entry", selection.box(secret), h("div", name, description)), values.get(secret)?.place];
  };
  const details = {
    // An empty column would take width from the names.
    ...(secrets.some(tagChips) && { Tags: tagChips }),
    ...(secrets.some(badges) && { State: badges }),
    "Last changed": (row) => row.ARN && ago(row.LastChangedDate),
    "Last retrieved": (row) => row.ARN && (day(row.LastAccessedDate) ?? "Never"),
    Actions: (row) => values.get(row)?.buttons,
  };
  const columns = { Name: (row) => (row.ARN ? secretCell(row) : folderCell(row)), ...(secrets.length > 0 && details) };
  const element = table([...(folders ?? []), ...secrets], columns);
  const showCounts = (counted) => counted.forEach((folder) => counts.has(folder.Name) && fill(counts.get(folder.Name), secretCount(folder)));
  return { element, showCounts };
}
