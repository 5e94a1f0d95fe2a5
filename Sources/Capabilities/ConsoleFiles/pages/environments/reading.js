// The control that compares values. Comparing reads them, so it says so, and covers one application at a time.
//
// The node does not compare without recording a read: whoever can write one side could then test guesses of the other.

import { button, openDialog } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { field, form, select, submitButton } from "../ui/forms.js";
import { count, quiet } from "../ui/layout.js";
import { applicationIn } from "./stages.js";
import { summaries } from "./values.js";

const isUnread = (slot) => slot.state === "present" && !slot.deniedRight && (slot.error || !summaries.has(slot.secret.ARN));
export const unreadSlots = (entries) => entries.flatMap((entry) => entry.slots).filter(isUnread);
const unreadCount = (entries) => count(unreadSlots(entries).length, "secret");

function chooseApplication(board, groups) {
  const choice = select({ ...groups.map(([name, entries]) => `${name || "Outside applications"} (${unreadCount(entries)})`) });
  const about = quiet("Comparing counts as reading. The audit trail lists you as a reader of these secrets, so they are due for a change when you leave.");
  openDialog("Compare one application", (close) => {
    function submit() {
      close();
      return board.compare(groups[choice.value][1]);
    }
    return form([field("Application", choice), about], [submitButton("Compare"), button("Cancel", close)], submit);
  });
}

/** Returns the button that compares `entries`, with its note, or undefined if all are read. */
export function compareControl(board, entries) {
  // One column has nothing to compare, but the variables of its own JSON secret are known only once that is read.
  const isAlone = board.folders.length === 1;
  const unread = entries.filter((entry) => entry.slots.some(isUnread) && (entry.isOwn || !isAlone));
  const groups = [...Map.groupBy(unread, ({ name, isOwn }) => (isOwn ? "" : applicationIn(board.folders[0], name)))];
  if (!groups.length) return undefined;
  if (groups.length > 1) return [h("small", "Comparing counts as reading."), button("Compare an application…", () => chooseApplication(board, groups))];
  const note = `Counts as reading ${unreadCount(unread)} in the audit trail.`;
  const label = isAlone ? "List variables" : unread.every(({ isOwn }) => isOwn) ? "List and compare variables" : "Compare values";
  return [h("small", note), button(label, () => board.compare(unread), { "aria-description": note })];
}
