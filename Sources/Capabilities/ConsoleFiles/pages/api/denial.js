/** Reads the cause of a denial from its message, since AWS's protocols and the audit trail have one code for all causes. */
export const parseDenial = (message = "") => ({
  action: message.match(/perform: (\S+)/)?.[1],
  resource: message.match(/resource: (arn:\S+)/)?.[1],
  role: message.match(/:assumed-role\/([^/]+)\//)?.[1],
  request: message.match(/conclave access request '(?<name>[^']+)'( --(?<right>write))?/)?.groups,
  isByKey: message.startsWith("Access to KMS"),
  isByFunctionPolicy: message.startsWith("Secrets Manager cannot invoke"),
  isBySessionPolicy: message.includes(" session policy"),
  removesProtection: message.includes("(conclave:RemovesProtection)"),
});
