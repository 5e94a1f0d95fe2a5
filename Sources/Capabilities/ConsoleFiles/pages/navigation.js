// The console's destinations and the permissions that they need. The menu, the tabs of an area and the quick search
// offer only the destinations that may work for the caller.

import { mayUseAny } from "./api/rights.js";
import { session } from "./api/session.js";
import { link, tabs } from "./ui/layout.js";

const PARAMETER_ACTIONS = ["GetParameter", "GetParameters", "GetParametersByPath", "GetParameterHistory", "DescribeParameters", "PutParameter"];

/**
 * `path` is the URL's segments. A destination is offered if the caller may have any permission in `anyOf`. `keywords`
 * help the quick search.
 */
function destinations() {
  const page = (title, path, keywords, ...anyOf) => ({ title, path: path.split("/"), keywords, anyOf });
  const user = session.arn?.match(/:user.*\/(.+)$/)?.[1];
  return [
    page("Home", "overview", "overview status findings"),
    page("Secrets", "secrets", ""),
    page("Store a new secret", "new", "create add", ["secretsmanager:CreateSecret"]),
    page("Environments", "environments", "applications compare folders diff staging promote"),
    page("New application", "environments/new", "create add project import dotenv .env", ["secretsmanager:CreateSecret"]),
    page("Parameters", "parameters", "ssm", ...PARAMETER_ACTIONS.map((action) => [`ssm:${action}`])),
    page("Rotations", "rotation", "", ["conclave:ListRotations", "*"]),
    page("Functions", "rotation/functions", "lambda", ["lambda:ListFunctions", "*"]),
    page("Runners", "rotation/runners", "", ["conclave:ListRunners", "*"]),
    page("Grants", "access", "access teams people", ["conclave:ListAccessGrants", "*"]),
    page("Users", "access/users", "access iam", ["iam:ListUsers"]),
    page("Groups", "access/groups", "access iam", ["iam:ListGroups"]),
    page("Roles", "access/roles", "access iam", ["iam:ListRoles"]),
    page("Policies", "access/policies", "access iam policy", ["iam:ListPolicies"]),
    page("Signed in", "access/sessions", "people sessions", ["conclave:ListSignInSessions", "*"]),
    user && page("My keys and policies", `access/users/${user}`, "", ["iam:GetUser", session.arn], ["iam:ListAccessKeys", session.arn]),
    page("Requests", "requests", "access approve whoami", ...(session.isPerson ? [] : [["conclave:ListAccessGrants", "*"]])),
    page("Audit", "audit", "trail activity log", ["conclave:SearchAuditRecords", "*"]),
    page("Keys", "keys", "kms", ["kms:ListKeys", "*"]),
    page("Cluster", "cluster", "nodes regions backups snapshots seals", ["conclave:DescribeCluster", "*"]),
  ].filter(Boolean);
}

async function withVerdicts() {
  return Promise.all(destinations().map(async (each) => ({ ...each, isOffered: !each.anyOf.length || (await mayUseAny(each.anyOf)) })));
}

export const offeredDestinations = async () => (await withVerdicts()).filter(({ isOffered }) => isOffered);
export const isOffered = async (area) => (await offeredDestinations()).some(({ path }) => path[0] === area);

/** Renders the tab bar of an area. `current` is the URL's second segment; its tab is shown in any case. */
export async function areaTabs(label, area, current) {
  const shown = (await withVerdicts()).filter(({ path: [first, name = "", id], isOffered }) => first === area && !id && (isOffered || name === current));
  return tabs(label, Object.fromEntries(shown.map(({ title, path }) => [path[1] ?? "", link(title, ...path)])), current);
}

/**
 * Renders the tab bar of a secret or parameter, whose page has the URL segments `path`. `parts` maps each tab's name to
 * its `title` and an optional `isOffered`, which receives `subject`. The `current` tab is shown in any case.
 */
export async function subjectTabs(label, parts, subject, path, current) {
  const entry = async ([name, { title, isOffered }]) =>
    (name === current || !isOffered || (await isOffered(subject))) && [name, link(title, ...path, name)];
  return tabs(label, Object.fromEntries((await Promise.all(Object.entries(parts).map(entry))).filter(Boolean)), current);
}

export const maySeeActivity = () => mayUseAny([["cloudtrail:LookupEvents", "*"], ["conclave:SearchAuditRecords", "*"]]);
