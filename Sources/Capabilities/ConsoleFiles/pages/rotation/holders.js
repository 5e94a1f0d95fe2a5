// Shows the programs that hold a database login, as `conclave run` and the agent report them.

import { conclave, secrets } from "../api/services.js";
import { callerName } from "../ui/callers.js";
import { h, notice } from "../ui/dom.js";
import { badge, card, table } from "../ui/layout.js";
import { inTurns } from "../ui/turns.js";

/**
 * @typedef {{ Host: string, Program: string, Caller: string, Count: number, Login?: string, Blocks?: boolean }} Holder
 * @typedef {{ Holders?: Holder[], HolderCount?: number, HoldersComplete?: boolean }} Holds
 */

/** @type {Record<string, [string, string]>} */
const LOGINS = { current: ["Current", ""], previous: ["Previous", "warn"], ended: ["Ended", "bad"] };
const INCOMPLETE = "A node has just restarted or does not answer, so not all holders are known yet.";
const LINES_MAX = 20;

/** @param {Holder} holder */
const holderName = ({ Program, Host, Count }) => `${Program} on ${Host}${Count > 1 ? ` (${Count} processes)` : ""}`;

/** @type {(listed: Holder[], total: number) => string | false} Describes the processes that a list leaves out. */
function unlisted(listed, total) {
  const rest = total - listed.reduce((sum, { Count }) => sum + Count, 0);
  return rest > 0 && `${rest} ${listed.length ? "more " : ""}${rest === 1 ? "process" : "processes"}`;
}

/** @type {(listed?: Holder[], total?: number) => string[]} */
export function holderNames(listed = [], total = 0) {
  return [...listed.map(holderName), unlisted(listed, total) || []].flat();
}

/** @param {Holds} holds */
export function holdersCard({ Holders = [], HolderCount = 0, HoldersComplete }) {
  if (!HolderCount) return undefined;
  /** @type {Record<string, (holder: Holder) => unknown>} */
  const columns = {
    Program: ({ Program, Count }) => [Program, Count > 1 && h("small", `${Count} processes`)],
    Host: ({ Host }) => Host,
    Caller: ({ Caller }) => callerName(Caller),
  };
  if (Holders.some(({ Login }) => Login)) {
    columns.Login = ({ Login = "", Blocks }) => [
      Object.hasOwn(LOGINS, Login) && badge(...LOGINS[Login]),
      Blocks && h("small", "A rotation would lock it out"),
    ];
  }
  const rest = unlisted(Holders, HolderCount);
  const cause = Holders.length ? "" : " Their names need the right secretsmanager:GetSecretValue.";
  const notes = [rest && `Not listed: ${rest}.${cause}`, HoldersComplete === false && INCOMPLETE];
  const list = Holders.length > 0 && table(Holders, columns, "");
  return card("Holders", [], list, ...notes.map((note) => note && h("small", note)));
}

/** @param {string[]} lines */
export function lineList(lines) {
  const more = lines.length > LINES_MAX ? [`and ${lines.length - LINES_MAX} more`] : [];
  return h("ul.holders", ...[...lines.slice(0, LINES_MAX), ...more].map((line) => h("li", line)));
}

/**
 * Renders who holds the things that are about to be deleted. `find` needs the permission `right`.
 * @type {<Item extends { Name: string }>(all: Item[], find: (item: Item) => Promise<Holds>, right: string) => Promise<unknown[]>}
 */
async function deletionNotice(all, find, right) {
  /** @type {[string[], Set<string>]} */
  const [lines, doubts] = [[], new Set()];
  /** @param {(typeof all)[number]} item */
  async function look(item) {
    const { Holders, HolderCount, HoldersComplete } = await find(item);
    const prefix = all.length > 1 ? `${item.Name}: ` : "";
    lines.push(...holderNames(Holders, HolderCount).map((name) => prefix + name));
    if (HoldersComplete === false) doubts.add(INCOMPLETE);
  }
  for (const error of (await inTurns(all, look, () => true)).values()) {
    const cause = error.code === "AccessDenied" ? `That needs the right ${right}.` : error.message;
    doubts.add(`Holders could not be listed. ${cause}`);
  }
  const effect = h("p", "A program that needs a deleted value fails at its next start or restart.");
  return [
    lines.length > 0 && notice("warn", "Running programs hold this.", lineList(lines.sort()), effect),
    [...doubts].map((text) => h("small", text)),
  ];
}

/** @param {{ Name: string, ARN: string }[]} all */
export function heldSecretsNotice(all) {
  /** @param {{ ARN: string }} secret */
  const find = ({ ARN }) => secrets("DescribeSecret", { SecretId: ARN, ListHolders: true });
  return deletionNotice(all, find, "secretsmanager:DescribeSecret");
}

/** @param {string} Name */
export function heldParameterNotice(Name) {
  async function find() {
    const page = await conclave("GetSecretUsage", { secret: `ssm:${Name}`, days: 1 });
    /** @type {{ holders?: { host: string, program: string, caller: string, count: number }[], holder_count?: number }} */
    const { holders = [], holder_count: HolderCount } = page.secrets[0] ?? {};
    const Holders = holders.map((it) => ({ Host: it.host, Program: it.program, Caller: it.caller, Count: it.count }));
    return { Holders, HolderCount, HoldersComplete: page.holders_complete };
  }
  return deletionNotice([{ Name }], find, "conclave:GetSecretUsage");
}
