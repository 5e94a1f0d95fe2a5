// The dialog that creates or edits a grant.

import { fetchOffer } from "../api/oauth.js";
import { missingRight } from "../api/rights.js";
import { ask, button } from "../ui/actions.js";
import { fill, h, notice } from "../ui/dom.js";
import { field, input, select, suggestions } from "../ui/forms.js";
import { quiet } from "../ui/layout.js";
import { putPolicyGrant } from "./grant-iam.js";
import { grantToPeople, termsEditor } from "./grant-people.js";
import { grantPolicy, PATTERN_HINT } from "./grant-policy.js";
import { lateSuggestions, listAll } from "./names.js";
import { policyView } from "./policy-editor.js";
import { asPattern, RIGHTS } from "./terms.js";

const HINTS = {
  Team: "A group of your identity provider, spelled as the provider sends it.",
  Person: "A verified email address, or the provider's subject.",
  Role: "An IAM role, for programs or for people who sign in as that role.",
  User: "An IAM user, who has access keys.",
  Group: "An IAM group of users. For a group of your identity provider, choose Team.",
};

/** The rights on the whole account. They take no pattern, and are only for teams and people. */
const ACCOUNT_RIGHTS = ["admin", "audit"];

const isPeople = (kind) => kind === "Team" || kind === "Person";

export function needsFor(kind, arn) {
  if (isPeople(kind)) return [["conclave:PutAccessGrant", "*"], ["iam:PutRolePolicy"], ["iam:UpdateAssumeRolePolicy"]];
  return [[`iam:Put${kind}Policy`, arn]];
}

/** Warns that the file of `conclave apply` must follow a change by hand. */
export function managedNotice({ ManagedBy }, more) {
  const advice = h("p", "Change the file too. Until then, ", h("code", "conclave apply"), " fails if the grant is gone or gives less.", more);
  return ManagedBy && notice("warn", `A file manages this grant: ${ManagedBy.join(", ")}.`, advice);
}

/**
 * Opens the grant dialog. `holder` has an optional `element`, and `read`, which returns the grantee's kind and name.
 * `patterns` are the suggestions; the first is prefilled. `old` is the listed grant to edit, if any.
 */
function askForGrant(title, holder, patterns, old) {
  const [access, pattern] = [select(RIGHTS, { value: old?.Right }), input({ required: true, value: patterns[0] })];
  const [terms, preview, done] = [termsEditor(old), h("div"), h("span")];
  const patternField = field("Secrets", pattern, PATTERN_HINT);
  const policy = h("details", h("summary", "Show the policy"), preview);

  function draw() {
    const isForPeople = isPeople(holder.read()[0]);
    const accountOptions = ACCOUNT_RIGHTS.map((right) => access.querySelector(`[value=${right}]`));
    for (const element of [...accountOptions, terms.element]) element.hidden = element.disabled = !isForPeople;
    if (!isForPeople && ACCOUNT_RIGHTS.includes(access.value)) access.value = "read";
    patternField.hidden = pattern.disabled = ACCOUNT_RIGHTS.includes(access.value);
    fill(patternField.lastChild, PATTERN_HINT, " For parameters, write ssm:/prod/shop/*.");
    policy.hidden = isForPeople || pattern.value.startsWith("ssm:");
    drawPreview();
  }

  /** New input detaches the element, so a late answer cannot show the policy of another pattern. */
  async function drawPreview() {
    const place = h("div");
    fill(preview, place);
    if (!policy.open || policy.hidden) return;
    try {
      fill(place, policyView((await grantPolicy(access.value, asPattern(pattern.value))).PolicyDocument));
    } catch (error) {
      fill(place, quiet(error.message));
    }
  }

  async function change(doubts) {
    const [[kind, name], Right, text] = [holder.read(), access.value, asPattern(pattern.value)];
    let notes = [];
    if (isPeople(kind)) notes = await grantToPeople({ [kind]: name, Right, Pattern: ACCOUNT_RIGHTS.includes(Right) ? undefined : text, ...terms.read(), ReplacesGrantId: old?.GrantId }, doubts);
    else notes = await putPolicyGrant(kind, name, { Right, Pattern: text }, old, doubts);
    fill(done, [old ? "The grant is saved." : "Access is granted.", ...notes].filter(Boolean).join(" "));
  }

  access.onchange = pattern.oninput = draw;
  policy.ontoggle = drawPreview;
  holder.element?.addEventListener("change", draw);
  draw();
  const accessField = field("Access", access, "A writer can also create and delete these secrets, but cannot change who may read them. An auditor sees the audit trail, all names and who has access, but no value.");
  const content = [holder.element, accessField, patternField, suggestions(pattern, Promise.resolve(patterns)), terms.element, policy];
  const managed = old && managedNotice(old, " If the grant gives more, it is changed back.");
  const ending = old?.Approvers && quiet("A change ends this grant's open requests and approved access.");
  ask({ title, content: [managed, content, ending], label: old ? "Save" : "Grant", change, done });
}

/** Opens the dialog for a listed grant. `holder` is the kind and name of whoever holds it. */
export const editGrant = (grant, holder) => askForGrant(`Edit the grant to ${grant.Name}`, { read: () => holder }, [grant.Pattern ?? ""], grant);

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
