// Interprets DescribeRotation and ListRotations responses, for the rotation tab and the rotation list.

import { conclave } from "../api/services.js";
import { rotationBadge } from "../secrets/badges.js";
import { h, notice } from "../ui/dom.js";
import { badge } from "../ui/layout.js";

/** Limits for one load. A single call examines at most 2,500 secrets and returns at most 100 rotations. */
const CALLS_AT_ONCE = 4;
const ROWS_AT_ONCE = 100;

/** The members of DescribeRotation that SearchSecrets has too, there with the prefix "Rotation". */
const STATE_MEMBERS = ["State", "FailingSince", "LockedOut", "LockoutCause", "Login", "LoginCheck", "LoginDiffers"];

/** Converts a result of SearchSecrets to the form of DescribeRotation. */
export const asRotation = (secret) => ({ ...secret, ...Object.fromEntries(STATE_MEMBERS.map((member) => [member, secret[`Rotation${member}`]])) });

/** Whether a rotation still needs its function. A paused one does, in order to resume. */
export const usesFunction = (rotation) => !["off", "replica"].includes(rotation.State);

export function stateBadge(rotation) {
  if (rotation.State === "replica") return badge("Replica");
  const asSearched = Object.fromEntries(STATE_MEMBERS.map((member) => [`Rotation${member}`, rotation[member]]));
  const state = rotationBadge({ ...rotation, ...asSearched }) ?? badge("Off");
  return rotation.WaitsFor && state.matches(".good") ? badge("Rotation waits", "warn") : state;
}

export function clusterPauseNotice(rotation) {
  if (!rotation?.ClusterPaused) return undefined;
  const text = rotation.ClusterPauseNotice ?? "The operator finds the cause and the fix in 'conclave status'.";
  return notice("warn", "All rotations are paused.", h("p", text));
}

/** Loads the next batch of rotations in name order, without scanning all secrets of a large account. */
export async function someRotations(NextToken) {
  const rotations = [];
  for (let calls = 0; calls < CALLS_AT_ONCE && rotations.length < ROWS_AT_ONCE; calls++) {
    const page = await conclave("ListRotations", { NextToken });
    rotations.push(...page.Rotations);
    NextToken = page.NextToken;
    if (!NextToken) break;
  }
  return { rotations, next: NextToken };
}
