// The grant dialog. A grant to a role, user or group is a separate policy, so no existing statement is read and written
// back.

import { fetchOffer } from "../api/oauth.js";
import { missingRight } from "../api/rights.js";
import { iam, unless } from "../api/services.js";
import { ownARN } from "../api/session.js";
import { ask, button } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { field, input, select, suggestions } from "../ui/forms.js";
import { quiet } from "../ui/layout.js";
import { grantToPeople, termsEditor } from "./grant-people.js";
import { grantDocument, grantIn, grantName, PATTERN_HINT } from "./grant-policy.js";
import { lateSuggestions, listAll } from "./names.js";
import { policyView } from "./policy-editor.js";
import { managedText } from "./policy-card.js";
import { RIGHTS } from "./terms.js";

const HINTS = {
  Team: "A group of your identity provider, spelled as the provider sends it.",
  Person: "A verified email address, or the provider's subject.",
  Role: "An IAM role, for programs or for people who sign in as that role.",
  User: "An IAM user, who has access keys.",
  Group: "An IAM group of users. For a group of your identity provider, choose Team.",
};

const isPeople = (kind) => kind === "Team" || kind === "Person";

function needsFor(kind, arn) {
  if (isPeople(kind)) return ["conclave:PutAccessGrant", "*"];
  return [`Put${kind}Policy`, `Get${kind}Policy`, `ListAttached${kind}Policies`].map((name) => [`iam:${name}`, arn]);
}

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
  const [access, pattern] = [select(RIGHTS), input({ required: true, value: patterns[0] })];
  const [terms, preview, done] = [termsEditor(), h("div"), h("span")];
  const patternField = field("Secrets", pattern, PATTERN_HINT);
  const policy = h("details", h("summary", "Show the policy"), preview);

  function draw() {
    const isForPeople = isPeople(holder.read()[0]);
    const adminOption = access.querySelector("[value=admin]");
    adminOption.hidden = adminOption.disabled = terms.element.hidden = terms.element.disabled = !isForPeople;
    if (!isForPeople && access.value === "admin") access.value = "read";
    patternField.hidden = pattern.disabled = access.value === "admin";
    fill(patternField.lastChild, PATTERN_HINT, isForPeople && " For parameters, write ssm:/prod/shop/*.");
    policy.hidden = isForPeople;
    try {
      fill(preview, policyView(grantDocument(access.value, pattern.value.trim())));
    } catch (error) {
      fill(preview, quiet(error.message));
    }
  }

  async function change() {
    const [[kind, name], Right, text] = [holder.read(), access.value, pattern.value.trim()];
    let notes = [];
    if (isPeople(kind)) notes = await grantToPeople({ [kind]: name, Right, Pattern: Right === "admin" ? undefined : text, ...terms.read() });
    else await grant(kind, name, Right, text);
    fill(done, ["Access is granted.", ...notes].filter(Boolean).join(" "));
  }

  access.onchange = pattern.oninput = draw;
  holder.element?.addEventListener("change", draw);
  draw();
  const accessField = field("Access", access, "A writer can also create and delete these secrets, but cannot change who may read them.");
  const content = [holder.element, accessField, patternField, suggestions(pattern, Promise.resolve(patterns)), terms.element, policy];
  ask({ title, content, label: "Grant", change, done });
}

function holderChooser(kinds) {
  const [kind, place, hint] = [select(Object.fromEntries(kinds.map((each) => [each, each]))), h("div"), h("small")];
  let name;
  const draw = () => {
    const chosen = kind.value;
    name = input({ required: true, value: name?.value });
    const names = async () => (await listAll(`${chosen}s`)).map((each) => each[`${chosen}Name`]);
    fill(place, field("Name", name), !isPeople(chosen) && lateSuggestions(name, names));
    fill(hint, HINTS[chosen]);
  };
  kind.onchange = draw;
  draw();
  return { element: h(".field.stack", h(".columns", field("Grant to", kind), place), hint), read: () => [kind.value, name.value.trim()] };
}

/**
 * Returns a grant button that suggests `patterns`. It offers only the kinds of grantee that the caller may grant to, and
 * teams and people only if sign-in is enabled.
 */
export async function grantButton(patterns = []) {
  const all = Object.keys(HINTS);
  const [offer, ...missing] = await Promise.all([fetchOffer(), ...all.map((kind) => missingRight(needsFor(kind)))]);
  const kinds = all.filter((kind, index) => !missing[index] && (offer.enabled || !isPeople(kind)));
  const open = () => askForGrant("Grant access", holderChooser(kinds), patterns);
  return button("Grant access", open, { tone: "primary", needs: needsFor(kinds[0] ?? "Role") });
}

/** Returns the grant button for a secret's page. */
export function grantSecretButton(name) {
  const folders = [...name.matchAll(/\//g)].map(({ index }) => `${name.slice(0, index)}/*`).reverse();
  // A secret's name may end with a slash, but a pattern may not.
  return grantButton(name.endsWith("/") ? ["", ...folders] : [name, ...folders]);
}

/** Returns the grant button for the page of a user, group or role. */
export function grantHolderButton({ kind, name, arn }) {
  const open = () => askForGrant(`Grant access to ${name}`, { read: () => [kind, name] }, []);
  return button("Grant access", open, { tone: "primary", needs: needsFor(kind, arn) });
}
