// The quick search, available on every page. It finds console pages, and secrets and parameters by any part of their
// names.

import { conclave } from "../api/services.js";
import { offeredDestinations } from "../navigation.js";
import { fill, h, newID } from "../ui/dom.js";
import { input } from "../ui/forms.js";
import { address } from "../ui/layout.js";
import { problem } from "../ui/problem.js";
import { badges } from "./badges.js";
import { marked } from "./list-rows.js";

const SECRETS_SHOWN = 8;
const PARAMETERS_SHOWN = 4;
const TYPING_MILLISECONDS = 100;

async function pagesFor(text) {
  const matches = ({ title, keywords }) => ` ${title} ${keywords}`.toLowerCase().includes(` ${text.toLowerCase()}`);
  const entry = ({ title, path }) => ({ to: address(...path), label: marked(title, text), aside: h("small", "Page") });
  return (await offeredDestinations()).filter(matches).map(entry);
}

async function secretsFor(text) {
  if (text.startsWith("arn:")) return [{ to: address("secrets", text), label: "Open the secret with this ARN" }];
  const { SecretList, NextToken } = await conclave("SearchSecrets", { Text: text, MaxResults: SECRETS_SHOWN });
  const found = SecretList.map((secret) => ({ to: address("secrets", secret.Name), label: marked(secret.Name, text), aside: badges(secret) }));
  return NextToken ? [...found, { to: address("secrets", { q: text }), label: "Show all matching secrets" }] : found;
}

async function parametersFor(text) {
  const { Parameters, NextToken } = await conclave("SearchParameters", { Text: text, MaxResults: PARAMETERS_SHOWN });
  const found = Parameters.map(({ Name }) => ({ to: address("parameters", Name), label: marked(Name, text), aside: h("small", "Parameter") }));
  return NextToken ? [...found, { to: address("parameters", { q: text }), label: "Show all matching parameters" }] : found;
}

export function openSearch() {
  if (document.querySelector("dialog.quick-search")) return;
  let [entries, active, searched] = [[], 0];
  const list = h("div", { id: newID(), role: "listbox", "aria-label": "Results" });
  const note = h(".stack", { role: "status" });
  const box = input({
    role: "combobox",
    "aria-label": "Search secrets, parameters and pages",
    "aria-controls": list.id,
    "aria-autocomplete": "list",
    placeholder: "Search secrets, parameters and pages",
    maxlength: 512,
    oninput: () => (searched = search(box.value.trim())),
    onkeydown: press,
  });
  const content = h(".stack", { role: "search" }, box, list, note, h("small.key-hints", "↑ ↓ to choose · Enter to open · Esc to close"));
  const dialog = h("dialog.quick-search", { "aria-label": "Quick search", onclose: () => dialog.remove() }, content);
  // Close on a backdrop click, the only kind of click whose target is the dialog itself.
  dialog.onclick = ({ target }) => target === dialog && dialog.close();

  async function search(text) {
    const isWanted = () => text === box.value.trim() && dialog.open;
    list.ariaBusy = "true";
    if (text) await new Promise((resolve) => setTimeout(resolve, TYPING_MILLISECONDS));
    if (!isWanted()) return;
    let failure;
    const sources = text ? [pagesFor, secretsFor, parametersFor] : [pagesFor];
    const found = await Promise.all(sources.map((find) => find(text).catch((error) => void (failure = problem(error)))));
    if (isWanted()) draw(found.flatMap((some) => some ?? []), failure);
  }

  function draw(found, failure) {
    entries = found;
    const option = (entry) => h(".row.spread", { id: newID(), role: "option", onclick: () => open(entry) }, h("span", entry.label), entry.aside);
    fill(list, entries.map(option));
    fill(note, failure ?? (!entries.length && h("p.quiet", "Nothing that you may see has this in its name.")));
    [list.hidden, list.ariaBusy, box.ariaExpanded] = [!entries.length, null, String(entries.length > 0)];
    activate(0);
  }

  function activate(index) {
    active = (index + entries.length) % entries.length || 0;
    [...list.children].forEach((option, place) => (option.ariaSelected = String(place === active)));
    box.setAttribute("aria-activedescendant", list.children[active]?.id ?? "");
    list.children[active]?.scrollIntoView({ block: "nearest" });
  }

  async function press(event) {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (event.isComposing || (!step && event.key !== "Enter")) return;
    event.preventDefault();
    if (step) return activate(active + step);
    // Wait for the pending search, so that Enter after fast typing opens a result for the complete text.
    await searched;
    if (dialog.open && !list.ariaBusy && entries[active]) open(entries[active]);
  }

  function open({ to }) {
    dialog.close();
    location.hash = to;
  }

  document.body.appendChild(dialog).showModal();
  searched = search("");
}
