// Displays slash-separated names as folders.

import { h, svg } from "./dom.js";
import { field, form, input, submitButton } from "./forms.js";
import { address, count } from "./layout.js";

export const folderIcon = () =>
  svg("svg.folder-icon", { viewBox: "0 0 18 18", "aria-hidden": "true" }, svg("path", { d: "M1.5 3.5h5l2 2h8v9h-15z" }));

/**
 * Renders breadcrumbs from the root to `folder`, which ends in a slash. `to` returns a folder's URL; the root folder is
 * "".
 */
export function folderCrumbs(folder, to, top) {
  const parts = folder.match(/[^/]*\/|[^/]+$/g) ?? [];
  const crumb = (text, depth) =>
    depth === parts.length ? h("strong", { "aria-current": "location" }, text) : h("a", { href: to(parts.slice(0, depth).join("")) }, text);
  return h("nav.crumbs", { "aria-label": "Folder" }, [top, ...parts].map(crumb));
}

/** Renders links to the parent folders of `name`, for its page heading. `to` is as in `folderCrumbs`. */
export function folderLinks(name, to, top) {
  const names = name.split("/").slice(0, -1);
  const step = (each, index) => each && [" / ", h("a", { href: to(`${names.slice(0, index + 1).join("/")}/`) }, each)];
  return h("span.folders", h("a", { href: to("") }, top), names.map(step));
}

export const secretCount = ({ SecretCount: number, HasMoreSecrets }) => `${HasMoreSecrets ? "over " : ""}${count(number, "secret")}`;

/** Adds a trailing slash if needed. An empty text stays empty. */
export const asFolder = (text = "") => text.replace(/[^/]$/, "$&/");

/** Returns a form that opens an entry by name, for callers who cannot list it. `noun` is "secret" or "parameter". */
export function openByName(noun, label) {
  const name = input({ required: true });
  const open = () => (location.hash = address(`${noun}s`, name.value.trim()));
  const hint = `You can open a ${noun} that your policies name, even if it is not listed.`;
  return h("div", { role: "search", "aria-label": `Open a ${noun}` }, form(field(label, name, hint), submitButton("Open"), open));
}

/** Returns the name of the JSON secret that can stand in for a folder: dev/shop for dev/shop/. */
export const ownSecretName = (folder) => folder.slice(0, -1) || folder;
