// The page of rotations, functions and runners.

import { now } from "../api/node.js";
import { conclave } from "../api/services.js";
import { areaTabs } from "../navigation.js";
import { button } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { address, ago, asked, card, heading, link, quiet, table } from "../ui/layout.js";
import { attempt } from "../ui/problem.js";
import { functionsView } from "./functions.js";
import { functionName } from "./lambda.js";
import { hasRunner, knownRunners, runnerNotice, runnersView } from "./runners.js";
import { inWords } from "./schedule.js";
import { chooseSecret } from "./setup.js";
import { clusterPauseNotice, someRotations, stateBadge, usesFunction } from "./state.js";

const VIEWS = new Map([
  ["", rotationsView],
  ["functions", functionsView],
  ["runners", runnersView],
]);
/** The list's sort order: a rotation is ranked by the first predicate that it matches. */
const RANKS = [
  (each) => each.LockedOut || each.Login === "refused",
  (each) => each.RotationEnabled && each.FailingSince,
  (each) => each.RotationEnabled && each.NextRotationDate * 1000 < now(),
  (each) => ["paused", "waiting", "running"].includes(each.State),
  (each) => each.State === "idle",
  () => true,
];

export async function rotationsPage(view = "") {
  if (view === "setup") return forwardSetup(asked().secret);
  if (!VIEWS.has(view)) throw new Error("There is no page at this address. Choose one in the menu.");
  const actions = button("Set up rotation", chooseSecret, { tone: "primary", needs: ["secretsmanager:RotateSecret"] });
  return [
    heading("Rotation", { below: "A function gives a secret a new value on a schedule. Runners execute the functions.", actions }),
    await areaTabs("Parts of rotation", "rotation", view),
    await attempt(VIEWS.get(view)),
  ];
}

/** Bookmarks of rotation/setup lead to the page that has the button for it. */
function forwardSetup(secret) {
  location.replace(secret ? address("secrets", secret, "rotation") : address("rotation"));
  return heading("Rotation");
}

const COLUMNS = {
  Secret: (each) => h("div", link(each.Name, "secrets", each.Name, "rotation"), h("small", `by ${functionName(each.RotationLambdaARN)}`)),
  State: (each) => h("div", h(".whole", stateBadge(each)), each.Failures > 0 && h("small", `at ${each.Step}`)),
  Schedule: (each) => inWords(each.RotationRules),
  "Last rotated": (each) => ago(each.LastRotatedDate) ?? "Never",
  "Next attempt": (each) => each.State !== "replica" && ago(each.NextTryDate),
};

async function rotationsView() {
  const [troubled, first, known] = await Promise.all([conclave("ListRotations", { Troubled: true }), someRotations(), knownRunners()]);
  const found = new Map(troubled.Rotations.map((each) => [each.ARN, each]));
  const place = h(".stack.rotations");
  const rank = (each) => RANKS.findIndex((matches) => matches(each));

  function add({ rotations, next }) {
    for (const each of rotations) found.set(each.ARN, each);
    const rows = [...found.values()].sort((one, other) => rank(one) - rank(other) || (one.Name < other.Name ? -1 : 1));
    const whenEmpty = next ? "None of the secrets searched so far is rotated." : "No secret is rotated yet.";
    const more = next && [
      troubled.Truncated && quiet("More rotations need attention than are listed first. The others appear as you load more."),
      button("Load more", async () => add(await someRotations(next))),
    ];
    fill(place, table(rows, COLUMNS, whenEmpty), more);
  }

  add(first);
  const all = [...found.values()];
  const names = all.filter((each) => usesFunction(each) && each.State !== "paused").map((each) => functionName(each.RotationLambdaARN));
  const name = names.find((each) => !hasRunner(known, each));
  return [clusterPauseNotice(all[0]), name && runnerNotice(known, { name }), card("Rotations", [], place)];
}
