// Grants access to secrets. Each grant is a separate policy, so no existing statement is read and written back.

import { missingRight } from "../api/rights.js";
import { iam, unless } from "../api/services.js";
import { ownARN } from "../api/session.js";
import { ask, button } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { field, input, select, suggestions } from "../ui/forms.js";
import { quiet } from "../ui/layout.js";
import { grantDocument, grantIn, grantName, PATTERN_HINT } from "./grant-policy.js";
import { lateSuggestions, listAll } from "./names.js";
import { policyView } from "./policy-editor.js";
import { managedText } from "./policy-card.js";

const KINDS = ["Role", "User", "Group"];
const LEVELS = { read: "Read", write: "Read and write" };

const needsFor = (kind, arn) => [`Put${kind}Policy`, `Get${kind}Policy`, `ListAttached${kind}Policies`].map((name) => [`iam:${name}`, arn]);

/** Stores the grant as an inline policy, or as a managed policy once the inline quota is exhausted. */
async function grant(kind, name, access, pattern) {
  if (kind === "Role" && /\$\{aws:username\}/i.test(pattern)) {
    throw new Error("Sessions of a role have no ${aws:username}. For the person who signs in, use ${aws:SourceIdentity}.");
  }
  const [PolicyDocument, PolicyName] = [grantDocument(access, pattern), await grantName(access, pattern)];
  const [who, PolicyArn] = [{ [`${kind}Name`]: name }, ownARN("iam", "", `policy/${PolicyName}`)];
  const requireUnchanged = (text) => {
    const found = grantIn(text);
    if (found?.access === access && found.pattern === pattern) return;
    throw new Error(`Somebody has changed the policy ${PolicyName}, so nothing was granted. Remove that policy, and grant again.`);
  };

  const { AttachedPolicies = [] } = await iam(`ListAttached${kind}Policies`, who);
  if (AttachedPolicies.some((policy) => policy.PolicyArn === PolicyArn)) return requireUnchanged(await managedText(PolicyArn));
  const inline = await unless("NoSuchEntity", iam(`Get${kind}Policy`, { ...who, PolicyName }));
  if (inline) return requireUnchanged(decodeURIComponent(inline.PolicyDocument));
  if (await unless("LimitExceeded", iam(`Put${kind}Policy`, { ...who, PolicyName, PolicyDocument }))) return undefined;

  const isNew = await unless("EntityAlreadyExists", iam("CreatePolicy", { PolicyName, PolicyDocument }));
  if (!isNew) requireUnchanged(await managedText(PolicyArn));
  return iam(`Attach${kind}Policy`, { ...who, PolicyArn }).catch(async (error) => {
    // Cleanup is best effort: a leftover unattached policy grants nothing.
    if (isNew) await iam("DeletePolicy", { PolicyArn }).catch(() => {});
    if (error.code !== "LimitExceeded") throw error;
    throw new Error(`${name} has no room for another policy. Remove some grants, and grant a pattern that covers them.`);
  });
}

/**
 * Opens the grant dialog. `holder` has an optional `element`, and `read`, which returns the grantee's kind and name.
 * `patterns` are the suggestions; the first is prefilled.
 */
function askForGrant(title, holder, patterns) {
  const [access, pattern] = [select(LEVELS), input({ required: true, value: patterns[0] })];
  const preview = h("div");
  const draw = () => {
    try {
      fill(preview, policyView(grantDocument(access.value, pattern.value.trim())));
    } catch (error) {
      fill(preview, quiet(error.message));
    }
  };
  access.onchange = pattern.oninput = draw;
  draw();
  ask({
    title,
    content: [
      holder.element,
      field("Access", access, "A writer can also create and delete these secrets, but cannot change who may read them."),
      field("Secrets", pattern, PATTERN_HINT),
      suggestions(pattern, Promise.resolve(patterns)),
      h("details", h("summary", "Show the policy"), preview),
    ],
    label: "Grant",
    change: () => grant(...holder.read(), access.value, pattern.value.trim()),
    done: "Access is granted.",
  });
}

function holderChooser(kinds) {
  const [kind, place] = [select(Object.fromEntries(kinds.map((each) => [each, each]))), h("div")];
  let name;
  const draw = () => {
    const chosen = kind.value;
    name = input({ required: true, value: name?.value });
    fill(place, field("Name", name), lateSuggestions(name, async () => (await listAll(`${chosen}s`)).map((each) => each[`${chosen}Name`])));
  };
  kind.onchange = draw;
  draw();
  const hint = h("small", "People who sign in with a company account have the rights of their role.");
  return { element: h(".field.stack", h(".columns", field("Grant to", kind), place), hint), read: () => [kind.value, name.value.trim()] };
}

/** Returns the grant button for a secret's page. It offers only the kinds of grantee that the caller may grant to. */
export async function grantSecretButton(name) {
  const missing = await Promise.all(KINDS.map((kind) => missingRight(needsFor(kind))));
  const kinds = KINDS.filter((_, index) => !missing[index]);
  const folders = [...name.matchAll(/\//g)].map(({ index }) => `${name.slice(0, index)}/*`).reverse();
  // A secret's name may end with a slash, but a pattern may not.
  const patterns = name.endsWith("/") ? ["", ...folders] : [name, ...folders];
  const open = () => askForGrant("Grant access", holderChooser(kinds), patterns);
  return button("Grant access", open, { tone: "primary", needs: needsFor(kinds[0] ?? KINDS[0]) });
}

/** Returns the grant button for the page of a user, group or role. */
export function grantHolderButton({ kind, name, arn }) {
  const open = () => askForGrant(`Grant access to ${name}`, { read: () => [kind, name] }, []);
  return button("Grant access", open, { tone: "primary", needs: needsFor(kind, arn) });
}
