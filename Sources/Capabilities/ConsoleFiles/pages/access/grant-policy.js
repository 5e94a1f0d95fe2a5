// Gets a grant's policy from the node, for previews and the policy editor, and recognizes it.

import { conclave } from "../api/services.js";
import { ownAccount } from "../api/session.js";

export const PATTERN_HINT = "A name, or a pattern such as prod/shop/*. It matches whole names, in every region.";

/** Returns the `PolicyDocument` of a grant on secrets, and the `ResourceArn` that it names. `Right` is "read" or "write". */
export async function grantPolicy(Right, Pattern) {
  if (!Pattern || Pattern.startsWith("ssm:")) throw new Error("Give the name of a secret, or a pattern of such names.");
  return conclave("DescribeGrantPolicy", { Right, Pattern });
}

const PLACEHOLDER = "PLACEHOLDER";
const templatesByAccount = new Map();

/** Returns each right with its policy for the placeholder, so that recognizing any number of policies takes two calls. */
function templates() {
  const account = ownAccount();
  if (!templatesByAccount.has(account)) {
    const answers = Promise.all(["read", "write"].map(async (right) => [right, (await grantPolicy(right, PLACEHOLDER)).PolicyDocument]));
    answers.catch(() => templatesByAccount.delete(account));
    templatesByAccount.set(account, answers);
  }
  return templatesByAccount.get(account);
}

/** Returns `{ access, pattern }` if the text is known to be exactly a grant's policy; otherwise undefined. */
export async function grantIn(text) {
  try {
    const policy = JSON.parse(text);
    const pattern = policy.Statement[0].Resource.match(/:secret:([^"\\]+)-\?{6}$/)[1];
    const [access] = (await templates()).find(([, template]) => template.split(PLACEHOLDER).join(pattern) === JSON.stringify(policy));
    return { access, pattern };
  } catch {
    return undefined;
  }
}
