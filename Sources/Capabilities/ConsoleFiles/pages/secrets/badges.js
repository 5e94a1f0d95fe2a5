// Status badges for a secret: deletion, rotation, expiry and replication.

import { now } from "../api/node.js";
import { conclave } from "../api/services.js";
import { session } from "../api/session.js";
import { h } from "../ui/dom.js";
import { ago, badge } from "../ui/layout.js";

const SOON_SECONDS = 30 * 86_400;
const UNDER_WAY = { waiting: ["Rotation waiting", "warn"], running: ["Rotating"], paused: ["Rotation paused", "warn"] };

export const isReplica = (secret) => Boolean(secret.PrimaryRegion) && secret.PrimaryRegion !== session.region;

/**
 * Returns copies of up to 100 DescribeSecret or ListSecrets results, with the state fields that only SearchSecrets
 * provides. If the search fails, those fields are absent.
 */
export async function withState(secrets) {
  const Names = secrets.map((secret) => secret.Name);
  const answer = Names.length ? await conclave("SearchSecrets", { Names, IncludePlannedDeletion: true }).catch(() => undefined) : undefined;
  return secrets.map((secret) => ({ ...answer?.SecretList.find((found) => found.ARN === secret.ARN), ...secret }));
}

export const isLoginRefused = (secret) => Boolean(secret.RotationLockedOut) || secret.RotationLogin === "refused";

/**
 * Returns the rotation badge. It is green only if the last rotation succeeded, the login is not in doubt, and the next
 * rotation is neither overdue nor blocked by a cluster-wide pause.
 */
export function rotationBadge(secret) {
  const state = secret.RotationState;
  if (secret.DeletedDate || isReplica(secret)) return undefined;
  if (isLoginRefused(secret)) return badge("Login refused", "bad");
  if (state === "paused") return badge(...UNDER_WAY.paused);
  if (!secret.RotationEnabled || state === "off") return undefined;
  if (secret.RotationLoginDiffers) return badge("Login differs", "warn");
  if (state === "failing" || secret.RotationFailingSince) return badge("Rotation failing", "bad");
  if (secret.ClusterPaused) return badge("All rotations paused", "warn");
  if (secret.RotationLoginCheck === "failed") return badge("Login check failed", "warn");
  if (secret.RotationLogin || secret.RotationLoginCheck) return badge("Login not checked", "warn");
  if (Object.hasOwn(UNDER_WAY, state)) return badge(...UNDER_WAY[state]);
  if (secret.NextRotationDate * 1000 < now()) return badge("Rotation overdue", "warn");
  if (state !== "idle") return badge("Rotation state unknown");
  return secret.LastRotatedDate ? badge("Rotates", "good") : badge("Not rotated yet");
}

export function expiryBadge({ ConclaveExpiryDate: end, DeletedDate }) {
  if (end === undefined || DeletedDate) return undefined;
  const left = end - now() / 1000;
  return left <= 0 ? badge(["Expired ", ago(end)], "bad") : badge(["Expires ", ago(end)], left < SOON_SECONDS ? "warn" : "");
}

export function badges(secret) {
  const shown = [
    secret.DeletedDate && badge("Scheduled for deletion", "bad"),
    rotationBadge(secret),
    expiryBadge(secret),
    secret.PrimaryRegion && badge(isReplica(secret) ? `Replica of ${secret.PrimaryRegion}` : "Primary"),
  ];
  return shown.some(Boolean) && h(".row", shown);
}
