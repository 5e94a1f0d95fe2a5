// Fallback for callers who may not read findings or list all secrets: derives the home page from the secrets that
// they may describe.

import { now } from "../api/node.js";
import { conclave } from "../api/services.js";
import { accountOf, session } from "../api/session.js";
import { grantsText, writablePatterns } from "../environments/creation-rights.js";
import { isLoginRefused } from "../secrets/badges.js";
import { h } from "../ui/dom.js";
import { card, count, link, quiet } from "../ui/layout.js";
import { problem } from "../ui/problem.js";

const [PAGE_SIZE, PAGES_MAX] = [100, 2];
const FOLDERS_SHOWN = 8;
const NOTICE_SECONDS = 30 * 86_400;

/**
 * Returns the first `secrets` in name order and whether there are `more`, or an `error`. Without secrets, `writable` has
 * the patterns in which a person may create some.
 */
export async function ownSecrets() {
  const secrets = [];
  let NextToken;
  try {
    for (let pages = 0; pages === 0 || (NextToken && pages < PAGES_MAX); pages++) {
      const page = await conclave("SearchSecrets", { MaxResults: PAGE_SIZE, NextToken });
      secrets.push(...page.SecretList);
      NextToken = page.NextToken;
    }
    return { secrets, more: Boolean(NextToken), writable: secrets.length ? [] : await writablePatterns() };
  } catch (error) {
    return { secrets: [], error };
  }
}

function findingsOf(secret) {
  const seconds = now() / 1000;
  const { ARN: subject, ConclaveExpiryDate: end, RotationFailingSince: failingSince } = secret;
  const finding = (code, text, more) => ({ code, severity: "warning", subject, account: accountOf(subject), text, advice: "", ...more });
  const isFailing = secret.RotationEnabled && (failingSince || secret.RotationState === "failing");
  const isOverdue = secret.RotationEnabled && secret.RotationState === "idle" && secret.NextRotationDate < seconds;
  const isExpiring = end > seconds && end < seconds + NOTICE_SECONDS;
  return [
    isLoginRefused(secret) && finding("rotation-lockout", "The database refuses the current password, so applications cannot log in.", { severity: "critical" }),
    secret.RotationLoginDiffers && finding("rotation-login-differs", "The secret is not rotated, because it has another login than the rotation was set up with."),
    isFailing && finding("rotation-failing", "The rotation fails, so the secret keeps its old value.", { since: failingSince }),
    !isFailing && isOverdue && finding("rotation-overdue", "The rotation is overdue.", { since: secret.NextRotationDate }),
    end <= seconds && finding("secret-expired", "The secret has expired.", { since: end }),
    isExpiring && finding("secret-expiring", "", { severity: "advice", expires: new Date(end * 1000).toISOString() }),
  ].filter(Boolean);
}

/**
 * Builds a status, shaped like the result of `loadStatus`, from the caller's own secrets. Without secrets or a grant to
 * create some, returns `refused`, the denied result of `loadStatus`.
 */
export function statusOf({ secrets, more, writable }, refused) {
  if (writable?.length) return { findings: [], notice: "This will cover rotation and expiry of your secrets." };
  if (!secrets.length) return refused;
  const checked = more ? `your first ${count(secrets.length, "secret")} by name` : `your ${count(secrets.length, "secret")}`;
  const notice = `This covers rotation and expiry of ${checked}.`;
  return { findings: secrets.flatMap(findingsOf), notice };
}

export function foldersCard({ secrets, more, writable, error }) {
  if (error) return card("Your secrets", [], problem(error));
  const grants = session.isPerson && h("p", link("Your teams and grants, and what you can request", "requests"));
  if (writable?.length) {
    const start = h("p", link("Create your application", "environments", "new"), " from a .env file or one variable.");
    return card("No secrets yet", [], start, quiet(grantsText(writable)), grants);
  }
  if (!secrets.length) return card("Your secrets", [], quiet("You can see no secret yet. Ask an administrator for access to a folder."), grants);
  const folders = [...Map.groupBy(secrets, ({ Name }) => Name.slice(0, Name.lastIndexOf("/") + 1))];
  const row = ([folder, found]) =>
    h("li", link(folder || "Outside folders", "secrets", { folder }), !more && h("small", count(found.length, "secret")));
  return card("Your secrets", link("Browse all", "secrets"), h("ul.entries", folders.slice(0, FOLDERS_SHOWN).map(row)), grants);
}
