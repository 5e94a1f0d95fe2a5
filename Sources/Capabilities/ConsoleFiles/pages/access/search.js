// A searchable list of already loaded rows. The search is kept in the URL.

import { fill, h } from "../ui/dom.js";
import { input } from "../ui/forms.js";
import { asked, inPages, keepInAddress } from "../ui/layout.js";
import { attempt } from "../ui/problem.js";

const PAUSE_MILLISECONDS = 200;

/** Whether any of the texts contains `wanted`, ignoring case. */
export const matches = (wanted, ...texts) => texts.some((text) => text?.toLowerCase().includes(wanted.toLowerCase()));

/**
 * Renders a search box and its results. `find` returns the rows for a search text, `draw` renders one page of rows, and
 * `total` renders the row count.
 */
export async function searchable(label, { find, draw, total, pageSize }) {
  const box = input({ type: "search", "aria-label": label, placeholder: label, value: asked().q });
  const [list, status] = [h("div"), h("small", { role: "status" })];
  let [timer, latest] = [undefined, 0];

  async function show(turn) {
    let rows;
    const content = await attempt(async () => inPages((rows = await find(box.value.trim())), pageSize, (page) => draw(page, box.value.trim())));
    if (turn !== latest) return;
    fill(list, content);
    fill(status, rows && total(rows));
    list.ariaBusy = null;
  }

  box.oninput = () => {
    keepInAddress({ q: box.value.trim() });
    list.ariaBusy = "true";
    clearTimeout(timer);
    timer = setTimeout(show, PAUSE_MILLISECONDS, ++latest);
  };
  await show(latest);
  return [h(".row.spread.access-search", { role: "search" }, box, status), list];
}
