// Audit trail searches. A search is a function that returns one page: `{ records, hidden, gaps, next }`.

import { conclave } from "../api/services.js";
import { lookUp, recordOf } from "./records.js";

const TRIES = 4;
const PAUSE_MILLISECONDS = 500;
let lastCall = Promise.resolve();

/**
 * Serializes calls, and retries them when throttled, since a node limits concurrent searches per caller and per
 * account.
 */
export function inTurn(call) {
  async function retrying(tries = 1) {
    try {
      return await call();
    } catch (error) {
      if (error.code !== "Throttling" || tries === TRIES) throw error;
      await new Promise((resolve) => setTimeout(resolve, tries * PAUSE_MILLISECONDS));
      return retrying(tries + 1);
    }
  }
  const answer = lastCall.then(() => retrying());
  lastCall = answer.catch(() => {});
  return answer;
}

/** Formats milliseconds since 1970 as RFC 3339, in whole seconds. */
export const timeText = (milliseconds) => (milliseconds === undefined ? undefined : new Date(milliseconds).toISOString().replace(/\.\d+/, ""));

/** The node takes only names and patterns. As in `conclave audit search`, `shop/` stands for `shop/*`. */
const folderAsPattern = (text) => (text.endsWith("/") ? `${text}*` : text);

/** Returns a search that uses SearchAuditRecords. `filters` are members of its request; a secret may also be a folder. */
export function searchBy({ secret, secrets, ...others }) {
  const filters = { ...others, secret: secret && folderAsPattern(secret), secrets: secrets?.map(folderAsPattern) };
  return async (limit, token, more) => {
    const page = await inTurn(() => conclave("SearchAuditRecords", { ...filters, ...more, limit, next_token: token }));
    return {
      ...page,
      records: await Promise.all(page.records.map((found) => recordOf(found.cloud_trail_event, found))),
      hidden: page.hidden ?? 0,
      gaps: [
        ...page.gaps.notes,
        ...(page.gaps.interruptions ?? []),
        ...page.gaps.missing.map(({ node, reason }) => `Records of node ${node} may be missing: ${reason}.`),
      ],
      next: page.next_token,
    };
  };
}

/** Returns a search for all records of one resource, for callers who have only cloudtrail:LookupEvents. */
export function lookUpBy(arn, hidesLookups) {
  return (limit, NextToken) => inTurn(() => lookUp("ResourceName", arn, { MaxResults: Math.min(limit, 50), NextToken, IncludeRegionGaps: true }, hidesLookups));
}
