// A rotation by hand, and the answer to a leak: like `conclave secret rotate`, with `--force` and `--end-previous`.

import { now } from "../api/node.js";
import { ask, button } from "../ui/actions.js";
import { fill, h, notice } from "../ui/dom.js";
import { checkbox, checkField } from "../ui/forms.js";
import { time } from "../ui/layout.js";
import { noteIfLacking } from "../ui/rights.js";
import { planWith, rotateAsPlanned } from "./apply.js";
import { lineList } from "./holders.js";
import { forceChoice, lockoutView } from "./plan.js";
import { rotate } from "./schedule-editor.js";
import { openSetup } from "./setup.js";

/**
 * @import { Secret } from "./apply.js"
 * @typedef {{ OldLogin: string, RequestDate: number, Forced?: boolean }} Ending
 */

/** How long the outcome of an ending stands above the rotation's settings. */
const NEWS_SECONDS = 86_400;
const DEFAULTS = { tone: "", needs: undefined, next: undefined };

/** @param {Ending} [ending] */
export const isOwed = (ending) => Boolean(ending && !["ended", "givenUp"].includes(ending.OldLogin));

/** @type {(secret: Secret, members: { Force?: boolean, OldLogin?: string }) => Promise<void>} */
async function endLogins(secret, members) {
  const { EndPreviousDate } = await rotate(secret.ARN, { EndPrevious: true, ...members });
  if (!EndPreviousDate) throw new Error("An older node has rotated only once, so the old login may work. Try again.");
}

/**
 * Asks before a rotation by hand. A login that has changed needs the set-up.
 * @param {Secret} secret
 */
export async function rotateNow(secret) {
  let plan = await planWith(secret, secret.RotationLambdaARN);
  if (plan?.Login && plan.Status !== "unchanged") return openSetup(secret.ARN);
  const [lockout, force] = [h(".stack", { role: "status" }), forceChoice()];
  const leak = /** @type {HTMLInputElement} */ (checkbox({ onchange: () => show(plan) }));
  /** @param {import("./plan.js").Plan | undefined} latest */
  function show(latest) {
    plan = latest;
    // The answer to a leak waits, and so locks nothing out.
    fill(lockout, plan && !leak.checked && lockoutView(plan));
    force.showFor(leak.checked ? undefined : plan);
  }
  const done = h("span");
  async function change() {
    fill(done, leak.checked ? "The cluster is ending the old login." : "The rotation has begun.");
    if (leak.checked) return endLogins(secret, {});
    await rotateAsPlanned(secret, {}, force.isChosen(), show);
  }
  show(plan);
  const unseen = (/** @type {string} */ right) => `To see when the old login has ended, you need the right ${right}.`;
  const content = [
    h("p", "The secret gets a new value. Applications that keep the old one must read it again."),
    checkField("The value has leaked: end every login that works now", leak),
    h("small", "The cluster then rotates as often as that takes. It waits for the applications, unless you stop that."),
    noteIfLacking(["conclave:DescribeRotation", secret.ARN], unseen),
    lockout,
    force.element,
  ];
  ask({ ...DEFAULTS, title: "Rotate now?", content, label: "Rotate", change, done });
}

/**
 * Renders the progress of an answer to a leak, or else what a due rotation waits for.
 * @type {(secret: Secret & { isEditable?: boolean }, rotation: { EndPrevious?: Ending, WaitsFor?: string[], RotationEnabled?: boolean, PreviousLoginWorks?: boolean, HasEarlierUser?: boolean }, needs: any) => unknown[]}
 */
export function waitNotices(secret, rotation, needs) {
  const { EndPrevious: ending, WaitsFor = [], RotationEnabled, PreviousLoginWorks, HasEarlierUser } = rotation;
  const waits = WaitsFor.length > 0 && lineList(WaitsFor);
  if (!ending || !isOwed(ending)) {
    const isNews = ending && now() / 1000 - ending.RequestDate < NEWS_SECONDS;
    const request = h("p", "Ending it was requested on ", time(ending?.RequestDate), ".");
    // Nothing shows what a user's own function has done.
    const ended =
      PreviousLoginWorks === undefined
        ? notice("", "Your function has rotated the secret. Check that this has ended the old value.", request)
        : HasEarlierUser
          ? notice("warn", "The secret's earlier user may still log in. After a leak, drop that user.", request)
          : notice("good", "The old login no longer works.", request);
    const outcome =
      ending?.OldLogin === "ended"
        ? ended
        : notice("warn", "The old login may still work, since ending it was given up.", request);
    return [isNews && outcome, waits && notice("warn", "The rotation is due, and waits for:", waits)];
  }
  if (!RotationEnabled) return [notice("bad", "The old login still works. Turn rotation on again to end it.")];
  const EndPrevious = ending.OldLogin !== "previous";
  async function confirm() {
    // A plan that fails must not delay the answer to a leak.
    const plan = (/** @type {boolean} */ Force) =>
      planWith(secret, secret.RotationLambdaARN, { Force, EndPrevious }).catch(() => undefined);
    const shown = await plan(false);
    const content = [h("p", "The cluster then no longer waits for:"), lineList(WaitsFor), shown && lockoutView(shown)];
    async function change() {
      await plan(true);
      await endLogins(secret, { Force: true, OldLogin: "owed" });
    }
    const texts = { title: "End the old login now?", label: "End it now", done: "The cluster no longer waits." };
    ask({ ...DEFAULTS, ...texts, content, tone: "bad", change });
  }
  const options = { tone: "bad", needs };
  const ender = secret.isEditable && button("End it now", confirm, options);
  const progress = waits
    ? [h("p", "The rotation that ends it waits for:"), waits, !ending.Forced && h(".row", ender)]
    : h("p", "The cluster goes on until it has ended, also if you leave this page.");
  return [notice("warn", "The old login still works.", progress)];
}
