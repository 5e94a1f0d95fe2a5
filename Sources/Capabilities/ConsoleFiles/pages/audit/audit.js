// The audit page, which searches the trails of all nodes.

import { h } from "../ui/dom.js";
import { heading } from "../ui/layout.js";
import { trailView } from "./activity.js";

export function auditPage() {
  const { exportButton, content } = trailView(undefined, false);
  return [heading("Audit", { below: "Who did what, from the audit trails of all nodes.", actions: exportButton }), h(".card", content)];
}
