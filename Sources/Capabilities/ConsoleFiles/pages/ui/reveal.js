// Reveals secret values on a click, and hides them again after a timeout. The "conceal" event also hides them when the
// page is left or the session ends, since a page with unsaved input is kept in memory.

import { button, say } from "./actions.js";
import { fill, h } from "./dom.js";
import { icon, iconButton } from "./icons.js";

const SHOWN_SECONDS = 30;

export const hiddenValue = (length = 24) => h(".mask", { role: "img", "aria-label": "The value is hidden" }, "•".repeat(length));

/**
 * Returns a container, `place`, that holds `mask`, and a `toggle` button that replaces the mask with the result of
 * `build`. The content is hidden after a timeout, unless `isTimed` returns false. `isCompact` is for table cells: the
 * button is an icon, and the toast announces the timeout.
 */
export function revealer(label, mask, build, { of, needs, tone = "primary", isTimed = () => true, onHide, isCompact } = {}) {
  const place = h(".stack", mask);
  const isShown = () => mask.parentNode !== place;
  const press = () => (isShown() ? hide() : show());
  const toggle = isCompact ? iconButton("reveal", label, press, { of, needs }) : button(label, press, { of, needs, tone });
  let timer;

  function relabel(text) {
    fill(toggle, isCompact ? icon(isShown() ? "hide" : "reveal") : text);
    if (isCompact) toggle.title = text;
    if (of) toggle.ariaLabel = `${text} ${of}`;
  }

  function hide() {
    clearTimeout(timer);
    removeEventListener("conceal", hide);
    fill(place, mask);
    relabel(label);
    onHide?.();
  }

  function timeLimit() {
    timer = setTimeout(hide, SHOWN_SECONDS * 1000);
    if (isCompact) return say(`Hidden again after ${SHOWN_SECONDS} seconds.`);
    const keep = () => {
      clearTimeout(timer);
      fill(limit, h("small", "Shown until you hide it or leave this page."));
    };
    const limit = h(".row.spread", h("small", `Hidden again after ${SHOWN_SECONDS} seconds.`), button("Keep showing", keep, { of }));
    return limit;
  }

  async function show() {
    const content = await build();
    if (!place.isConnected) return hide();
    fill(place, content, isTimed() && timeLimit());
    addEventListener("conceal", hide);
    relabel("Hide");
  }

  return { place, toggle, isShown };
}
