// The form for a new secret: name and value, with all other settings collapsed.

import { policyEditor } from "../access/policy-editor.js";
import { missingRight } from "../api/rights.js";
import { ifAllowed, secrets } from "../api/services.js";
import { load } from "../frame.js";
import { keyChooser } from "../keys/keys.js";
import { button, changed, copyable } from "../ui/actions.js";
import { fill, h, notice } from "../ui/dom.js";
import { asFolder } from "../ui/folders.js";
import { field, form, input, submitButton } from "../ui/forms.js";
import { address, asked, fold, heading, link } from "../ui/layout.js";
import { pairsEditor } from "../ui/pairs.js";
import { problem } from "../ui/problem.js";
import { layoutChooser, variablesOf } from "./dotenv-editor.js";
import { loginEditor } from "./login-editor.js";
import { toPairs } from "./members.js";
import { mayHaveOtherRegions, replicaEditor } from "./replication.js";
import { samples } from "./samples.js";
import { areVariables } from "./usage.js";
import { doubtName } from "./value-doubts.js";
import { valueEditor } from "./value-editor.js";

const NAME_RULE = "letters, digits and / _ + = . @ -";

export async function createPage() {
  const isAllowed = async (action) => !(await missingRight([`secretsmanager:${action}`]));
  const [mayTag, mayReplicate, mayPutPolicy] = await Promise.all(["TagResource", "ReplicateSecretToRegions", "PutResourcePolicy"].map(isAllowed));
  const offersReplicas = mayReplicate && (await mayHaveOtherRegions());
  const ClientRequestToken = crypto.randomUUID();
  const name = input({ required: true, maxlength: 512, value: asked().name, placeholder: "prod/shop/db" });
  const layout = layoutChooser(false, showLayout);
  layout.element.hidden = true;
  const value = valueEditor("", { more: { "Database login": loginEditor }, onDotenv: offerLayouts });
  const description = input({ maxlength: 2048 });
  const [tags, key, replicas] = [pairsEditor("tag", []), keyChooser(), replicasEditor()];
  const policy = policyEditor("Policy", "", { use: "resource" });

  /** Returns the members of the CreateSecret request, except the value. */
  function members() {
    const Name = name.value.trim();
    if (!/^[\w/+=.@-]+$/.test(Name)) throw new Error(`Enter a name of only ${NAME_RULE}`);
    if (Name.endsWith("/") && !layout.isSeparate()) throw new Error("The name ends with a slash, as a folder does. Add the secret's own name.");
    const all = { Name, Description: description.value, KmsKeyId: key.read(), Tags: tags.read(), AddReplicaRegions: replicas.read() };
    return Object.fromEntries(Object.entries(all).filter(([, member]) => member?.length));
  }

  /** A .env file becomes one secret per variable, unless the user has already named a single secret. */
  function offerLayouts() {
    if (layout.element.hidden) layout.choose(asFolder(name.value) === name.value);
    layout.element.hidden = false;
  }

  function showLayout(isSeparate) {
    fill(name.labels[0], isSeparate ? "Folder" : "Name");
    fill(submitter, isSeparate ? "Review secrets" : "Store secret");
    codeFold.hidden = isSeparate;
  }

  /** Stages one secret for each variable, and opens the review that saves them. */
  async function submitSeparately(doubts) {
    const [{ Name, ...settings }, variables] = [members(), variablesOf(value.read(doubts))];
    doubts.refuse();
    if (policy.read()) throw new Error("A resource policy is stored for one secret at a time. Clear the policy, or store one JSON secret.");
    const [{ DOTENV_ORIGIN, stageVariables }, { review }] = await Promise.all([load("environments/changes.js"), load("environments/review.js")]);
    const folder = asFolder(Name);
    const empty = [...variables.keys()].filter((each) => !variables.get(each));
    const changes = await stageVariables(folder, variables, settings, DOTENV_ORIGIN);
    if (!changes.size) throw new Error("All variables are empty, and a secret has at least one character. Store one JSON secret.");
    const note = empty.length > 0 && notice("warn", "Empty variables are left out, since a secret cannot be empty.", h("p", empty.join(", ")));
    let savedCount = 0;
    place.dataset.unsaved = "";
    await review(changes, (saved) => {
      savedCount += saved;
      if (changes.size || !savedCount) return;
      delete place.dataset.unsaved;
      if (place.isConnected) location.hash = address("secrets", { folder });
    }, note);
  }

  async function submit(doubts) {
    doubtName(name.value, doubts);
    if (layout.isSeparate()) return submitSeparately(doubts);
    const [request, policyText] = [{ ...members(), SecretString: value.read(doubts), ClientRequestToken }, policy.read()];
    doubts.refuse();
    const permissions = policyText && (await load("secrets/permissions.js"));
    if (policyText) await ifAllowed(policy.send((text) => permissions.validate(text)));
    const { ARN, Name } = await secrets("CreateSecret", request);
    try {
      if (policyText) await permissions.putPolicy(ARN, policyText);
      const keys = toPairs(request.SecretString)?.map(({ Key }) => Key);
      changed("The secret is stored.", address("secrets", Name, { take: areVariables(keys) ? "all" : "" }));
    } catch (error) {
      const next = link("Set up its permissions", "secrets", Name, "permissions");
      const warning = notice("warn", "The secret is stored, but without its resource policy.", next, copyable(policyText, "policy"));
      fill(place, h(".stack", { role: "alert" }, warning, problem(error)));
    }
  }

  const code = samples(() => [members(), policy.read()]);
  const codeFold = fold("The same as code", code.element);
  const optional = [
    fold(mayTag ? "Description and tags" : "Description", field("Description", description, "Everybody who may list secrets sees it."), mayTag && tags.element),
    fold("Encryption", key.element),
    offersReplicas && fold("Replicas in other regions", replicas.element),
    mayPutPolicy && fold("Resource policy", policy.element),
    codeFold,
  ];
  const content = [
    field("Name", name, `Slashes make folders. Use ${NAME_RULE}`),
    h("fieldset", h("legend", "Secret value"), value.element),
    layout.element,
    h("fieldset.optional", h("legend", "Optional"), optional),
  ];
  const submitter = submitButton("Store secret", "", ["secretsmanager:CreateSecret"]);
  const buttons = [submitter, h("small", "You can set up rotation afterwards.")];
  const place = h(".card.new-secret", { oninput: code.update }, form(content, buttons, submit));
  return [heading("Store a new secret", { above: link("All secrets", "secrets") }), place];
}

function replicasEditor() {
  const editors = [];
  const adder = button("Add replica", () => {
    editors.push(replicaEditor());
    adder.before(editors.at(-1).element);
    editors.at(-1).element.querySelector("input").focus();
  });

  function read() {
    const replicas = editors.map((editor) => editor.read()).filter((replica) => replica.Region || replica.KmsKeyId);
    if (replicas.some((replica) => !replica.Region)) throw new Error("A replica has a key and no region. Enter its region, or delete the key.");
    return replicas;
  }

  return { element: h(".stack", adder), read };
}
