// API calls shared by the parameter pages. Only `fetchValue` decrypts.

import { conclave, ifAllowed, ssm } from "../api/services.js";
import { ownARN, session } from "../api/session.js";

export const SECURE = "SecureString";

/** Adds a leading slash if needed, since `foo` and `/foo` are the same parameter. */
export const pathOf = (name) => name.replace(/^\/?/, "/");
export const folderOf = (name) => pathOf(name).replace(/[^/]*$/, "");

export const arnOf = (name) => ownARN("ssm", session.region, `parameter${pathOf(name)}`);

export const needs = ({ Name }, ...actions) => actions.map((action) => [`ssm:${action}`, arnOf(Name)]);

/**
 * Returns the latest version without its value. Tries SearchParameters first, since GetParameter is audited as a read
 * of the value.
 */
export async function describe(name) {
  const [first] = (await ifAllowed(conclave("SearchParameters", { Prefix: name, MaxResults: 1 })))?.Parameters ?? [];
  if (first && pathOf(first.Name) === pathOf(name)) return first;
  return { ...(await ssm("GetParameter", { Name: name })).Parameter, Value: undefined };
}

/** Fetches the decrypted value of version `number`, by default the latest. */
export async function fetchValue({ Name }, number) {
  const { Parameter } = await ssm("GetParameter", { Name: number ? `${Name}:${number}` : Name, WithDecryption: true });
  return { ...Parameter, text: Parameter.Value, version: Parameter.Version };
}

/** Also compares dates, since version numbers repeat when a parameter is deleted and recreated. */
export const isSameVersion = (one, other) => one.Version === other.Version && one.LastModifiedDate === other.LastModifiedDate;
