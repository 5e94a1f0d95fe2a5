// Formats caller ARNs for display.

import { parseARN } from "../api/arn.js";

/** Returns a short name such as "root", "ann", or "ann@example.org as payments". The role of grants is left out. */
export const callerName = (arn) =>
  (parseARN(arn).resource ?? arn.replace(/.*:/, "")).replace(/^(user.*|assumed-role\/conclave-people)\//, "").replace(/^assumed-role\/(.+)\/(.+)/, "$2 as $1");
