// Computes the differences between two folders of secrets.

import { missingRight } from "../api/rights.js";
import { secrets } from "../api/services.js";
import { parsed } from "./members.js";
import { searchUpTo } from "./search.js";

const SECRETS_MAX = 1_000;
/** Placeholder for the random suffix of a secret's ARN. */
const ANY_SUFFIX = "-AAAAAA";

/** Returns a folder's secrets, keyed by their names relative to the folder. */
async function secretsIn(folder) {
  const { found, isWhole } = await searchUpTo(SECRETS_MAX, { Prefix: folder, IncludePlannedDeletion: true });
  if (!isWhole) throw new Error(`${folder} has more than ${SECRETS_MAX.toLocaleString("en")} secrets. Compare the folders inside it.`);
  return new Map(found.map((secret) => [secret.Name.slice(folder.length), secret]));
}

/**
 * Returns a row for each name in use in either folder. Each of the row's two `sides` has a `state`: "present" or
 * "deleted", both with the `secret`; "missing"; or "hidden" if the caller would not be allowed to see a secret of that
 * name.
 */
export async function pairUp(folders) {
  const found = await Promise.all(folders.map(secretsIn));
  const names = new Set(found.flatMap((each) => [...each].filter(([, secret]) => !secret.DeletedDate).map(([name]) => name)));

  async function side(name, index) {
    const [secret, other] = [found[index].get(name), found[1 - index].get(name)];
    if (secret) return { state: secret.DeletedDate ? "deleted" : "present", secret };
    const arn = other.ARN.slice(0, -other.Name.length - ANY_SUFFIX.length) + folders[index] + name + ANY_SUFFIX;
    return { state: (await missingRight(["secretsmanager:DescribeSecret", arn])) ? "hidden" : "missing" };
  }

  return Promise.all([...names].sort().map(async (name) => ({ name, sides: await Promise.all([side(name, 0), side(name, 1)]) })));
}

export const isInBoth = (row) => row.sides.every((side) => side.state === "present");

/**
 * Reads one side's value and sets its `members` (the JSON keys) and `versionID`, or its `error`. Nothing else from the
 * value is kept. `members` is null if the value is not a JSON object.
 */
export async function readMembers(side) {
  try {
    const { SecretString, VersionId } = await secrets("GetSecretValue", { SecretId: side.secret.ARN });
    const value = SecretString?.trimStart().startsWith("{") && parsed(SecretString);
    Object.assign(side, { members: value ? Object.keys(value) : null, versionID: VersionId, error: undefined });
  } catch (error) {
    Object.assign(side, { members: undefined, error });
  }
}

/** Copies cached `members` from the `earlier` rows to `rows`, for each secret whose cached version is still current. */
export function takeMembers(rows, earlier) {
  const sidesOf = (some) => some.filter(isInBoth).flatMap((row) => row.sides);
  const known = new Map(sidesOf(earlier).map((side) => [side.secret.ARN, side]));
  for (const side of sidesOf(rows)) {
    const { members, versionID } = known.get(side.secret.ARN) ?? {};
    if (side.secret.SecretVersionsToStages?.[versionID]?.includes("AWSCURRENT")) Object.assign(side, { members, versionID });
  }
}

/** Returns the JSON keys that the other side has and the side at `index` lacks. */
export function lacking({ sides }, index) {
  const [own, other] = [sides[index].members, sides[1 - index].members];
  return own === undefined || !other ? [] : other.filter((member) => !own?.includes(member));
}

/** Classifies a row as "different", "unknown", "unread" (its values have not been read yet) or "same". */
export function verdict(row) {
  const some = (test) => row.sides.some(test);
  if (some((side) => side.state === "hidden" || side.error)) return "unknown";
  if (!isInBoth(row)) return "different";
  if (some((side) => side.members === undefined)) return "unread";
  const isOneAnObject = some((side) => side.members) && some((side) => !side.members);
  return isOneAnObject || some((_, index) => lacking(row, index).length) ? "different" : "same";
}
