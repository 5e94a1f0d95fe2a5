// Writes a new parameter version. PutParameter takes no expected version, so conflicts are checked before and after the
// write.

import { ssm } from "../api/services.js";
import { tell } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { describe, isSameVersion } from "./store.js";

/** `base` is the version that the edit started from. It has only a `Name` if the caller may not read the parameter. */
export async function overwrite(base, members) {
  if (base.Version) await requireNewest(base);
  const { Version } = await ssm("PutParameter", { Name: base.Name, Overwrite: true, ...members });
  if (!base.Version || Version === base.Version + 1) return;
  const advice = h("p", `Your change is saved as version ${Version}, and may have undone theirs. Compare the versions under History.`);
  tell("Somebody else wrote at the same moment", advice);
}

async function requireNewest(base) {
  const newest = await describe(base.Name).catch((error) => {
    throw error.code === "ParameterNotFound" ? new Error("Somebody has deleted this parameter since you began. Nothing was saved.") : error;
  });
  if (isSameVersion(newest, base)) return;
  // Refresh the page behind the dialog, so that the next attempt starts from the new version.
  dispatchEvent(new Event("refresh"));
  const written = `Somebody has written version ${newest.Version} since you began. If an earlier try of yours got no answer, it may be yours.`;
  throw new Error(`${written} This try saved nothing. Cancel, and start from that version.`);
}
