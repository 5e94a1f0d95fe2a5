// All DOM elements are created here. Strings always become text nodes, never markup.

const isAbsent = (value) => value === undefined || value === null || value === false;
const present = (children) => children.flat(Infinity).filter((child) => !isAbsent(child) && child !== "");

/** Creates an HTML element: `h("p.quiet", { id: "x", onclick }, "text", child)`. The attributes are optional. */
export const h = (selector, ...rest) => make("http://www.w3.org/1999/xhtml", selector, rest);
export const svg = (selector, ...rest) => make("http://www.w3.org/2000/svg", selector, rest);

function make(namespace, selector, rest) {
  const [tag, ...classes] = selector.split(".");
  const element = document.createElementNS(namespace, tag || "div");
  element.classList.add(...classes.filter(Boolean));
  const attributes = rest[0]?.constructor === Object ? rest.shift() : {};
  element.append(...present(rest));
  for (const [name, value] of Object.entries(attributes)) {
    if (isAbsent(value)) continue;
    if (name.startsWith("on") || name === "value") element[name] = value;
    else element.setAttribute(name, value === true ? "" : value);
  }
  return element;
}

const nameOf = (control) => control.getAttribute("aria-label") ?? control.textContent;

/**
 * Replaces an element's children. If one had the focus, the focus moves to the new control with the same label, or else
 * to the element itself.
 */
export function fill(element, ...children) {
  const focused = element.contains(document.activeElement) && document.activeElement;
  element.replaceChildren(...present(children));
  if (!focused || focused.isConnected) return;
  const successor = [...element.querySelectorAll(focused.tagName)].find((control) => !control.disabled && nameOf(control) === nameOf(focused));
  if (!successor) element.tabIndex = -1;
  (successor ?? element).focus({ preventScroll: true });
}

/** A longer segment of a name may also wrap after an underscore. */
const SEGMENT_LENGTH = 24;

/** Lets a name wrap after its slashes rather than inside a word. Content that is not a string is returned as it is. */
export function breakable(name) {
  if (typeof name !== "string") return name;
  const parts = name.split(/(?<=\/)/).flatMap((segment) => (segment.length > SEGMENT_LENGTH ? segment.split(/(?<=_)/) : segment));
  return parts.map((part) => [part, /[/_]$/.test(part) && h("wbr")]);
}

let lastID = 0;
export const newID = () => `id-${++lastID}`;

export const brand = () => h(".brand", h("img", { src: "/console/icon.svg", alt: "", width: 28, height: 28 }), h("span", "Conclave"));
/** Returns the tab's title. It names the cluster by its address and, if known, its region. */
export const windowTitle = (page, region) => [page, location.host, region, "Conclave"].filter(Boolean).join(" · ");
export const notice = (tone, title, ...more) => h(`.notice.stack.${tone}`, h("p", h("strong", title)), more);
