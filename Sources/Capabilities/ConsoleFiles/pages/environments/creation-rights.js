// Finds and says where the caller may create the secrets of a new application or environment.

import { missingRight } from "../api/rights.js";
import { conclave } from "../api/services.js";
import { session } from "../api/session.js";
import { writeNeeds } from "./comparison.js";

const PATTERNS_NAMED = 5;

export const WHOM_TO_ASK = "Ask an administrator for a grant to write";

/**
 * Whether the caller may be able to create a secret of this name.
 * @param {string} name
 */
export const mayCreate = async (name) => !(await missingRight(writeNeeds({ name, secret: undefined })));

/**
 * Returns the patterns of a person's grants to write. The list is empty for an administrator, who needs none, and if
 * the node does not tell.
 * @returns {Promise<string[]>}
 */
export async function writablePatterns() {
  if (!(/** @type {{ isPerson?: boolean }} */ (session).isPerson)) return [];
  /** @type {{ Grants?: { Right: string, Pattern: string, Approvers?: string }[] }} */
  const { Grants = [] } = await conclave("DescribeOwnAccess").catch(() => ({}));
  const held = Grants.filter(({ Approvers }) => !Approvers);
  if (held.some(({ Right }) => Right === "admin")) return [];
  return [...new Set(held.filter(({ Right }) => Right === "write").map(({ Pattern }) => Pattern))];
}

/** @param {string[]} patterns */
export function grantsText(patterns) {
  const more = patterns.length > PATTERNS_NAMED ? ` and ${patterns.length - PATTERNS_NAMED} more` : "";
  return `Your grants let you create secrets in ${patterns.slice(0, PATTERNS_NAMED).join(", ")}${more}.`;
}

/** @param {string} folder */
export const creationRefusal = (folder) =>
  new Error(`You may not create secrets in ${folder}. ${WHOM_TO_ASK} ${folder}*.`);

/** @param {string} name */
export const jsonRefusal = (name) =>
  new Error(`You may not create the JSON secret ${name}. ${WHOM_TO_ASK} it, or store one secret per variable.`);
