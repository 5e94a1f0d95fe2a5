// Loads the changes of an application, newest first, with a bounded number of calls for each page.
//
// The feed reads the audit trail backwards, and lists the versions of the most recently changed secrets. Its "horizon"
// is the time after which nothing unread can have happened, so the changes after it are complete.

import { missingRight } from "../api/rights.js";
import { all, secrets, unless } from "../api/services.js";
import { ownAccount } from "../api/session.js";
import { searchBy } from "../audit/search.js";
import { needs } from "../secrets/needs.js";
import { searchUpTo } from "../secrets/search.js";
import { ownSecretName } from "../ui/folders.js";
import { inTurns } from "../ui/turns.js";
import { changesOf, TICK_SECONDS } from "./history-replay.js";
import { ACTIONS } from "./history-sources.js";

/**
 * @import { Change } from "./history-replay.js"
 * @import { AuditRecord, Secret, Version } from "./history-sources.js"
 * @typedef {object} Variable One secret. A new secret with the name of a deleted one is another variable.
 * @property {string} key
 * @property {string} name
 * @property {AuditRecord[]} records
 * @property {Secret} [secret]
 * @property {Version[]} [versions]
 * @property {boolean} [isUnlisted] Whether the caller may not list its versions.
 * @typedef {Change & { variable: Variable, later: Change[] }} Line
 */

export const TRAIL_RIGHT = "conclave:SearchAuditRecords";
const PAGE_SIZE = 25;
const SECRETS_MAX = 5_000;
const RECORDS_PER_SEARCH = 500;
/** The most searches of the trail, and rounds of `PAGE_SIZE` version lists, for one page. */
const ROUNDS_MAX = 4;

/** @type {(arn: string) => string} Leaves out the region, which differs between a primary and its replica. */
const keyOf = (arn) => arn.replace(/.*?:secret:/, "");

/** @type {(folders: string[]) => Promise<Secret[]>} */
export async function secretsIn(folders) {
  const members = { IncludePlannedDeletion: true, ValueDates: true };
  const searches = [...folders.map((Prefix) => ({ Prefix })), { Names: folders.map(ownSecretName) }];
  const results = await Promise.all(searches.map((search) => searchUpTo(SECRETS_MAX, { ...members, ...search })));
  const large = folders.find((_, index) => !results[index].isWhole);
  if (large)
    throw new Error(
      `${large} has more than ${SECRETS_MAX.toLocaleString("en")} secrets. Choose the folders inside it.`,
    );
  return results.flatMap(({ found }) => found);
}

/** @type {(secret: Secret) => Promise<Version[]>} */
export const versionsOf = ({ ARN }) =>
  all(secrets, "ListSecretVersionIds", "Versions", { SecretId: ARN, IncludeDeprecated: true });

/** @param {Variable} variable */
async function listVersions(variable) {
  if (!variable.secret) return;
  variable.isUnlisted = Boolean(await missingRight(needs(variable.secret, "ListSecretVersionIds")));
  variable.versions = (!variable.isUnlisted && (await unless("ResourceNotFound", versionsOf(variable.secret)))) || [];
}

/**
 * Returns the latest time at which a variable can have changed. A new tag also moves `LastChangedDate`, so that counts
 * only if the secret has had several values.
 * @param {Variable} variable
 */
function latestChange({ secret, records }) {
  const hasOneValue = Object.keys(secret?.SecretVersionsToStages ?? {}).length < 2;
  const times = [
    hasOneValue ? (secret?.ValueCreatedDate ?? secret?.CreatedDate) : secret?.LastChangedDate,
    secret?.DeletedDate,
  ];
  return Math.max(...times.map((time) => time ?? 0), records[0]?.at ?? 0);
}

/** @type {(variable: Variable, hasGaps: boolean) => Line[]} */
function linesOf(variable, hasGaps) {
  const changes = changesOf(variable.secret, variable.versions ?? [], variable.records.toReversed(), hasGaps);
  return changes.map((change, index) => ({
    ...change,
    variable,
    get later() {
      return changes.slice(index + 1);
    },
  }));
}

/** @type {(one: { at: number, variable?: Variable }, other: { at: number, variable?: Variable }) => number} */
const newestFirst = (one, other) =>
  other.at - one.at || (one.variable?.key ?? "").localeCompare(other.variable?.key ?? "");

export class Feed {
  /** @type {Map<string, Variable>} */ variables = new Map();
  /** @type {string[]} Sentences about what the trail lacks. */ gaps = [];
  /** @type {(Error & { code?: string }) | undefined} Why the trail could not be read. */ trailError;
  /** The time before which the trail is still unread. */ trailHorizon = Infinity;
  oldestRecordTime = Infinity;
  /** @type {string | undefined} */ token;

  /**
   * @param {Secret[]} listed
   * @param {string[]} patterns The names or patterns to search the trail for; none to leave the trail out.
   * @param {(name: string) => boolean} isWanted
   */
  constructor(listed, patterns, isWanted) {
    this.isWanted = isWanted;
    const filters = { secret: undefined, secrets: patterns, actions: ACTIONS, outcome: "ok", account: ownAccount() };
    this.search = searchBy({ ...filters, include_interruptions: true });
    if (!patterns.length) this.trailHorizon = -Infinity;
    for (const secret of listed) if (isWanted(secret.Name)) this.variable(secret.ARN, secret.Name).secret = secret;
  }

  /** @type {(arn: string, name: string) => Variable} */
  variable(arn, name) {
    const key = keyOf(arn);
    const variable = this.variables.get(key) ?? { key, name, records: [] };
    this.variables.set(key, variable);
    return variable;
  }

  async readTrail() {
    try {
      /** @type {{ records: AuditRecord[], gaps: string[], next?: string }} */
      const { records, gaps, next } = await this.search(RECORDS_PER_SEARCH, this.token, {});
      for (const record of records) {
        // Most callers get times in whole seconds, so the order within a second comes from the order of the records.
        const latest = (record.conclave?.timeMillis ?? Date.parse(record.eventTime) + 999) / 1000;
        record.at = this.oldestRecordTime = Math.min(latest, this.oldestRecordTime - TICK_SECONDS);
        const [name] = record.secrets;
        const arn = record.resources.find(
          ({ ARN, accountId }) => ARN.includes(":secret:") && accountId === ownAccount(),
        )?.ARN;
        // An ARN without a suffix is from the forced deletion of a secret that did not exist.
        if (arn && keyOf(arn) !== name && this.isWanted(name)) this.variable(arn, name).records.push(record);
        this.trailHorizon = latest;
      }
      this.gaps.push(...gaps);
      this.token = next;
      if (!next) this.trailHorizon = -Infinity;
    } catch (error) {
      [this.trailError, this.trailHorizon] = [/** @type {Error} */ (error), -Infinity];
    }
  }

  /** @param {Variable[]} variables */
  async readVersions(variables) {
    // Asking for all rights at once takes one call.
    await missingRight(variables.flatMap(({ secret }) => (secret ? needs(secret, "ListSecretVersionIds") : [])));
    const [error] = (await inTurns(variables, listVersions, () => true)).values();
    if (error) throw error;
  }

  /**
   * Returns the `lines` after the position `after`, and the `next` position if there may be more. A page is short if
   * its calls have run out.
   * @param {{ at: number, variable?: Variable }} after
   */
  async page(after = { at: Infinity }) {
    let [searchesLeft, listingsLeft] = [ROUNDS_MAX, ROUNDS_MAX];
    while (true) {
      const variables = [...this.variables.values()];
      const unread = variables.filter(({ secret, versions }) => secret && !versions);
      unread.sort((one, other) => latestChange(other) - latestChange(one));
      const horizon = Math.max(this.trailHorizon, unread.length ? latestChange(unread[0]) : -Infinity);
      const read = variables.filter(({ secret, versions }) => !secret || versions);
      const known = read.flatMap((variable) => linesOf(variable, this.gaps.length > 0));
      const found = known.filter((line) => line.at > horizon && newestFirst(after, line) < 0).sort(newestFirst);
      const isTrailBehind = horizon === this.trailHorizon;
      if (found.length > PAGE_SIZE) return { lines: found.slice(0, PAGE_SIZE), next: found[PAGE_SIZE - 1] };
      if (horizon === -Infinity) return { lines: found };
      if (!(isTrailBehind ? searchesLeft-- : listingsLeft--)) return { lines: found, next: found.at(-1) ?? after };
      await (isTrailBehind ? this.readTrail() : this.readVersions(unread.slice(0, PAGE_SIZE + 1)));
    }
  }
}

/**
 * Returns `line` with a better `before` if that is a guess, from a search of the trail for its secret alone.
 * @type {(line: Line) => Promise<Line>}
 */
export async function resolveGuess(line) {
  if (!line.isBeforeGuessed || !line.recordId) return line;
  const { key, name } = line.variable;
  const feed = new Feed([], [name], (each) => each === name);
  for (let round = 0; round < ROUNDS_MAX && feed.trailHorizon > -Infinity; round++) {
    await feed.readTrail();
    const records = feed.variables.get(key)?.records ?? [];
    const lines = linesOf({ ...line.variable, records }, feed.gaps.length > 0);
    const found = lines.find(({ recordId }) => recordId === line.recordId);
    if (found && !found.isBeforeGuessed) return { ...line, before: found.before, isBeforeGuessed: false };
  }
  return line;
}
