// Renders the answer of PlanRotation, and the questions that a plan can leave open.

import { fill, h, notice } from "../ui/dom.js";
import { checkbox, checkField, field, input, select } from "../ui/forms.js";
import { facts } from "../ui/layout.js";
import { holderNames, lineList } from "./holders.js";
import { secretField } from "./secret-field.js";

/**
 * @typedef {object} Login
 * @property {string} Engine
 * @property {string} Server
 * @property {string} User
 * @property {string} [Database]
 * @property {string[]} [SameDatabase] The other addresses of the database that are confirmed.
 * @property {string} Tls
 * @property {string} [Administrator]
 * @property {string} [OtherUser]
 * @property {boolean} LoginsCanFail
 * @property {boolean} TakesAdministrator
 * @property {string[]} Changes
 *
 * @typedef {object} Plan
 * @property {string} Status
 * @property {{ Code: string, Message: string, Members?: string[] }} [Refusal]
 * @property {Login} [Login]
 * @property {object} [Binding] The input of BindLogin.
 * @property {Login} [FormerLogin] The confirmed login, if the planned one differs from it.
 * @property {number} [UnreadableCopies]
 * @property {string[]} [Copies]
 * @property {string[]} [PossibleCopies]
 * @property {import("./holders.js").Holder[]} [Holders]
 * @property {number} [HolderCount]
 * @property {number} [BlockingHolderCount] How many processes the next rotation would lock out.
 * @property {boolean} [HoldersMoving] Whether all of those are restarting.
 * @property {boolean} [HoldersComplete]
 * @property {string} [Ends] The login that the next rotation ends: "current" or "previous".
 * @property {string[]} [Notes]
 * @property {{ Kind: string, Variables: Record<string, string> }} [Function]
 */

/** @type {Record<string, string>} */
const ENGINES = { postgres: "PostgreSQL", mysql: "MySQL", mariadb: "MariaDB", valkey: "Valkey or Redis" };
/** @type {Record<string, string>} */
const TLS_MODES = { verify: "Verified", "verify-ca": "Verified, except the host's name", off: "Off" };
/** @type {Record<string, string>} */
const REFUSAL_TITLES = {
  form: "This value cannot rotate where it is.",
  value: "Edit the value first.",
  unfinished: "Finish or abandon the present rotation first, on the secret's Rotation tab.",
  administrator: "This administrator cannot be used.",
  owner: "This secret is a follower.",
  takenOver: "Another secret rotates this login.",
  rights: "You may not change this set-up.",
};
const MAPPING_ADVICE =
  "Store the login as a JSON secret, rotate that, and build this variable from it with the env map of conclave run: " +
  "see docs/use/run.md#map-variables.";

/** @param {Plan} plan */
function essence({ Status, Login, Binding, FormerLogin, Copies, UnreadableCopies, Function: fn }) {
  return JSON.stringify([
    Status,
    Login,
    Binding,
    FormerLogin,
    Copies,
    UnreadableCopies,
    fn?.Kind,
    Object.entries(fn?.Variables ?? {}).sort(),
  ]);
}

/**
 * @param {Plan | undefined} one
 * @param {Plan | undefined} other
 */
export const isSamePlan = (one, other) => Boolean(one && other && essence(one) === essence(other));

/** @param {Plan} [plan] */
const endsCopies = (plan) => Boolean(plan?.Copies?.length || plan?.UnreadableCopies);

/** @param {Plan} [plan] */
const hasUnknownHolders = (plan) => plan?.HoldersComplete === false;

/** @param {Plan} plan */
function blockers({ Holders = [], BlockingHolderCount }) {
  const blocking = Holders.filter(({ Blocks }) => Blocks);
  return holderNames(blocking, BlockingHolderCount);
}

/** @type {(plan?: Plan) => string | undefined} Returns why a rotation must not start now unless it is forced. */
export function lockoutCause(plan) {
  if (plan?.BlockingHolderCount) return `this would lock out ${blockers(plan).join(", ")}`;
  if (endsCopies(plan)) return "copies of the login would stop working";
  return hasUnknownHolders(plan) ? "it is not known which programs this would lock out" : undefined;
}

/** Creates the console's `--force`: a checkbox that appears only while a plan calls for it. */
export function forceChoice() {
  const box = /** @type {HTMLInputElement} */ (checkbox({}));
  const element = h("div", { hidden: true }, checkField("Rotate at once, even if that locks applications out", box));
  /** @param {Plan} [plan] */
  function showFor(plan) {
    element.hidden = Boolean(plan?.Refusal) || !lockoutCause(plan);
    box.checked &&= !element.hidden;
  }
  return { element, showFor, isChosen: () => box.checked };
}

/** @param {Login} login */
function formerLoginNotice({ User, Server, Tls, Administrator }) {
  const parts = [
    `${User} at ${Server}`,
    Tls === "off" && "without TLS",
    Administrator && `managed by ${Administrator}`,
  ];
  const text = `Until now: ${parts.filter(Boolean).join(", ")}. Any writer of the secret can have changed that.`;
  return notice("warn", "This is another login than the one that was confirmed.", h("p", text));
}

/** @param {Login} login */
function loginFacts({ Engine, Server, SameDatabase = [], Database, User, OtherUser, Administrator, Tls, Changes }) {
  return facts({
    Server: [Server, h("small", ENGINES[Engine] ?? Engine)],
    "Also reached at": SameDatabase.join(", ") || undefined,
    Database,
    User: [User, OtherUser && h("small", `takes turns with ${OtherUser}`)],
    Administrator,
    TLS: TLS_MODES[Tls] ?? "Verified, but optional on loopback",
    "What changes": `The ${OtherUser ? "user and the " : ""}password in ${Changes.join(", ")}`,
  });
}

/** @param {Login} login */
function outageNotice({ LoginsCanFail }) {
  const [tone, title, text, lockout] = LoginsCanFail
    ? ["warn", "Logins can fail during a rotation.", "The old password stops working at once.", "a rotation"]
    : ["", "The old password works until the next rotation.", "", "the second rotation"];
  const restart = ` A rotation waits for programs under conclave run. Any other that reads the secret only once is locked out by ${lockout}. Start it with `;
  return notice(tone, title, h("p", text, restart, h("code", "conclave run --restart"), "."));
}

/** @param {Plan} plan */
function copiesNotice({ Refusal, Copies = [], UnreadableCopies }) {
  const names = [...Copies, UnreadableCopies && `${UnreadableCopies} that you cannot see`].filter(Boolean);
  const advice = "Give each copy its own database user, or delete it and let its application read this secret.";
  const texts = [Refusal?.Message, names.join(", "), advice].filter(Boolean);
  return notice("warn", "Copies of the login would stop working.", ...texts.map((text) => h("p", text)));
}

/** @param {Plan} plan */
function holdersNotice(plan) {
  const { Holders, HolderCount, BlockingHolderCount, HoldersMoving, Ends } = plan;
  if (BlockingHolderCount) {
    const alternation =
      plan.Login?.TakesAdministrator === false
        ? ""
        : " Or name an administrator in the set-up, so that two users take turns.";
    const readers = Holders?.some(({ Host }) => Host === "(unknown host)")
      ? " Those on an unknown host count only for ten minutes after the last rotation."
      : "";
    const remedy =
      Ends === "current"
        ? `Start them with conclave run --restart, and give an agent a reload action.${alternation}`
        : "Restart them, so that they get the current login.";
    const advice = h("p", HoldersMoving ? "They are restarting. Try again in a moment." : remedy + readers);
    return notice("warn", "A rotation now would lock out these programs.", lineList(blockers(plan)), advice);
  }
  if (hasUnknownHolders(plan)) {
    const cause =
      "A node has just restarted or does not answer, so not all holders are known. Try again in a few minutes.";
    return notice("warn", "A rotation now could lock out programs.", h("p", cause));
  }
  const names = holderNames(Holders, HolderCount);
  return names.length > 0 && notice("", "These programs hold the login.", lineList(names));
}

/** @type {(plan: Plan) => unknown[]} Renders what uses the login. */
export function lockoutView(plan) {
  return [(endsCopies(plan) || plan.Refusal?.Code === "copies") && copiesNotice(plan), holdersNotice(plan)];
}

/** @param {Plan} plan */
export function planView(plan) {
  const { Status, Refusal, Login, FormerLogin, PossibleCopies = [], Notes = [] } = plan;
  const title =
    Refusal?.Code !== "copies" && Refusal && (REFUSAL_TITLES[Refusal.Code] ?? "The plan needs your answer.");
  return [
    title && notice("warn", title, h("p", Refusal.Message), Refusal.Code === "form" && h("p", MAPPING_ADVICE)),
    lockoutView(plan),
    FormerLogin && formerLoginNotice(FormerLogin),
    Login && [loginFacts(Login), !Refusal && outageNotice(Login)],
    Status === "unchanged" && !Login && h("p", "The secret gets its new values in the same way as before."),
    Status === "noLogin" && h("p", "The value is not an application's database login. Choose how it gets new values."),
    PossibleCopies.length > 0 &&
      h("small", `These have the same password, and stay as they are: ${PossibleCopies.join(", ")}.`),
    Notes.map((note) => h("small", note)),
  ];
}

/** Creates the optional inputs of PlanRotation. Each appears once a plan or a failed check calls for it. */
export function planQuestions() {
  const [member, engine, tls] = [{}, { "": "Choose…", ...ENGINES }, { "": "As planned", ...TLS_MODES }].map(
    (options) => /** @type {HTMLSelectElement} */ (select(options)),
  );
  const [host, user, notCopies] = /** @type {HTMLInputElement[]} */ ([input({}), input({}), input({})]);
  /** @type {Map<string, HTMLInputElement>} */
  const addresses = new Map();
  const administratorHint = h("span");
  const administrator = secretField("Administrator's secret", administratorHint, {});
  /**
   * The fields, by the code of the refusal that calls for each.
   * @type {Record<string, HTMLElement>}
   */
  const fields = {
    member: field("Login", member, "The member of the JSON value that holds it."),
    engine: field("Engine", engine, "To rotate the value as a database login."),
    host: field("Host", host, "HOST[:PORT][/DATABASE] of the primary server."),
    address: h(".stack"),
    user: field("User", user, undefined),
    tls: field("TLS", tls, "For the rotation's own connection. Without TLS, the network can read the passwords."),
    copies: field(
      "Not a copy",
      notCopies,
      "Names that have the same password, but are other logins. Separate them with commas.",
    ),
    administrator: administrator.element,
  };
  for (const each of Object.values(fields)) each.hidden = true;

  /** @param {string} address */
  function askAboutAddress(address) {
    if (addresses.has(address)) return;
    const box = /** @type {HTMLInputElement} */ (checkbox({}));
    addresses.set(address, box);
    fields.address.append(checkField(`${address} is the same database, such as a pooler or a replica`, box));
  }

  function confirmedAddresses() {
    const confirmed = [...addresses].filter(([, box]) => box.checked).map(([address]) => address);
    return confirmed.length > 0 ? confirmed : undefined;
  }

  /** @param {Plan} plan */
  function showFor({ Status, Refusal, Login, Copies }) {
    if (Copies?.length) fields.copies.hidden = false;
    // Only an answer makes the cluster plan a secret that another kind of function rotates.
    if (Status === "unchanged" && !Login) fields.engine.hidden = false;
    if (Refusal && Object.hasOwn(fields, Refusal.Code)) fields[Refusal.Code].hidden = false;
    if (["address", "value"].includes(Refusal?.Code ?? "") && Refusal?.Members) fields.copies.hidden = false;
    if (Refusal?.Code === "address") Refusal.Members?.forEach(askAboutAddress);
    if (Refusal?.Code === "member" && Refusal.Members) {
      const options = Refusal.Members.map((name) =>
        h("option", { value: name, selected: name === member.value }, name),
      );
      fill(member, h("option", { value: "" }, "Choose…"), options);
    }
    if (!Login?.TakesAdministrator) return;
    fields.administrator.hidden = false;
    const reason = Login.LoginsCanFail
      ? "Recommended: with the login of a user who may create users, two users take turns, and the old password keeps working."
      : "Needed only if the user may not change its own password.";
    const later = "You can add it later, on the secret's Rotation tab.";
    const format = "The secret holds that login as a URL, or as JSON with engine, host, username and password.";
    const hint = Login.Administrator ? ["Enter a name to change the administrator.", format] : [reason, format, later];
    fill(administratorHint, hint.join(" "));
  }

  /** @param {string} [failedStage] The stage at which a check has failed. */
  function showAfter(failedStage = "") {
    if (["network", "connection"].includes(failedStage)) fields.host.hidden = fields.tls.hidden = false;
  }

  const read = () => ({
    Member: member.value || undefined,
    Engine: engine.value || undefined,
    Host: host.value.trim() || undefined,
    SameDatabase: confirmedAddresses(),
    User: user.value.trim() || undefined,
    Tls: tls.value || undefined,
    NotCopies: notCopies.value.match(/[^,\s]([^,]*[^,\s])?/g) ?? undefined,
    AdminSecretId: administrator.read() || undefined,
  });
  return { element: Object.values(fields), read, showFor, showAfter };
}
