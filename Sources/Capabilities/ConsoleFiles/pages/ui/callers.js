// Formats caller ARNs for display.

/** Returns a short name such as "root", "ann", or "ann@example.org as payments". The role of grants is left out. */
export const callerName = (arn) =>
  arn.split(":").at(-1).replace(/^(user.*|assumed-role\/conclave-people)\//, "").replace(/^assumed-role\/(.+)\/(.+)/, "$2 as $1");
