// The KMS keys of the account.

import { missingRight } from "../api/rights.js";
import { all, ifAllowed, kms } from "../api/services.js";
import { ask, button } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { field, input, select, suggestions } from "../ui/forms.js";
import { address, heading, link, paged, table, time } from "../ui/layout.js";
import { attempt } from "../ui/problem.js";
import { describeKey, keyPage, purposeOf, rotationOf, stateOf } from "./key.js";

export const DEFAULT_KEY = "alias/aws/secretsmanager";
const PAGE_SIZE = 20;
const ENCRYPTION_SPEC = "SYMMETRIC_DEFAULT";
/** The label of each key spec that "Create key" offers. */
const KEY_SPECS = {
  [ENCRYPTION_SPEC]: "Encrypt values",
  ECC_NIST_P256: "Sign with ECDSA P-256",
  ECC_NIST_P384: "Sign with ECDSA P-384",
  ECC_NIST_P521: "Sign with ECDSA P-521",
  ECC_NIST_EDWARDS25519: "Sign with Ed25519",
  RSA_2048: "Sign with RSA 2048",
  RSA_3072: "Sign with RSA 3072",
  RSA_4096: "Sign with RSA 4096",
};

const listAliases = () => all(kms, "ListAliases", "Aliases");

/** Creates a field for choosing a KMS key. `read` returns undefined for the account's default key. */
export function keyChooser(value, defaultKey = DEFAULT_KEY) {
  const key = input({ value, placeholder: defaultKey });
  // Each service can use only its own managed key.
  const isUsable = (name) => name === defaultKey || !name.startsWith("alias/aws/");
  const listed = missingRight(["kms:ListAliases", "*"]).then((missing) => (missing ? [] : listAliases()));
  const names = listed.then((aliases) => aliases.map((alias) => alias.AliasName).filter(isUsable));
  const hint = "Optional. The alias, ID or ARN of a KMS key.";
  return { element: [field("Encryption key", key, hint), suggestions(key, names)], read: () => key.value.trim() || undefined };
}

export async function keysPage(id) {
  if (id) return keyPage(id, await ifAllowed(listAliases()));
  const actions = button("Create key", create, { tone: "primary", needs: ["kms:CreateKey", "*"] });
  return [heading("Keys", { below: "KMS keys encrypt the values of secrets, or sign.", actions }), h(".card", await attempt(list))];
}

async function list() {
  const aliases = await ifAllowed(listAliases());
  const columns = {
    Key: (key) => [link(key.name ?? key.KeyId, "keys", key.KeyId), h("small", key.Description)],
    Purpose: purposeOf,
    State: stateOf,
    Rotation: rotationOf,
    Created: (key) => time(key.CreationDate),
  };
  const whenEmpty = "No keys of your own yet. With one, you can lock all of its secrets at once by disabling it.";
  return paged(async (Marker) => {
    const page = await kms("ListKeys", { Limit: PAGE_SIZE, Marker });
    const keys = await Promise.all(page.Keys.map(async (key) => (await ifAllowed(describeKey(key.KeyId, aliases))) ?? key));
    return { content: table(keys, columns, whenEmpty), next: page.NextMarker };
  });
}

function create() {
  const [alias, description] = [input({ pattern: "[\\w\\/\\-]+" }), input()];
  const spec = select(KEY_SPECS);
  let id;

  async function change() {
    const AliasName = alias.value.replace(/^(alias\/)?/, "alias/");
    if ((await ifAllowed(listAliases()))?.some((each) => each.AliasName === AliasName)) throw new Error("This alias is taken. Choose another one.");
    const purpose = spec.value === ENCRYPTION_SPEC ? {} : { KeySpec: spec.value, KeyUsage: "SIGN_VERIFY" };
    // Reuse the key ID, so that a retry after a rejected alias does not create a second key.
    id ??= (await kms("CreateKey", { Description: description.value, ...purpose })).KeyMetadata.KeyId;
    spec.disabled = true;
    if (!alias.value) return;
    await kms("CreateAlias", { AliasName, TargetKeyId: id }).catch((error) => {
      throw new Error(`The key is created, but has no alias yet. Try another one, or none. ${error.message}`);
    });
  }

  const content = [
    field("Alias", alias, "Optional. A name of letters, digits and / _ -"),
    field("Description", description),
    field("Purpose", spec, "You cannot change it later. For cosign, choose P-256 or RSA."),
  ];
  ask({ title: "Create a key", content, label: "Create", change, done: "The key is created.", next: () => address("keys", id) });
}
