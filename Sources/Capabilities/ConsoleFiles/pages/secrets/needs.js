// Builds the list of permissions that a button on a secret's page needs.

/** If the caller may not describe the secret, `ARN` holds its name instead. The node accepts either. */
export const needs = ({ ARN }, ...actions) => actions.map((action) => [`secretsmanager:${action}`, ARN]);
