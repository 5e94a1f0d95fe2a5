// Display helpers shared by the parameter list and the parameter page.

import { parseARN } from "../api/arn.js";
import { expiryBadge as secretBadge } from "../secrets/badges.js";
import { address } from "../ui/layout.js";
import { expiryOf } from "./policies.js";

export const authorOf = (version) => parseARN(version.LastModifiedUser).resource ?? version.LastModifiedUser;

/** Returns the URL of a folder's list. `folder` has no leading slash. */
export const folderAddress = (folder, q) => address("parameters", { folder: folder && `/${folder}`, q });

export function expiryBadge(parameter) {
  const expiry = expiryOf(parameter);
  return expiry && secretBadge({ ConclaveExpiryDate: Date.parse(expiry) / 1000 });
}
