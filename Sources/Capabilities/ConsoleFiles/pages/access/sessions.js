// Lists the sessions of people who signed in with their company account.

import { conclave } from "../api/services.js";
import { accountOf, ownAccount, session } from "../api/session.js";
import { ask, button } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { ago, badge, card, count, quiet, rowActions, table } from "../ui/layout.js";
import { attempt } from "../ui/problem.js";
import { principalName } from "./names.js";
import { requireConfirmed } from "./other-regions.js";
import { matches, searchable } from "./search.js";

/** Maximum pages to load; each holds 1,000 sessions. */
const CALLS_MAX = 5;

async function load(person) {
  const sessions = [];
  let token;
  for (let calls = 0; calls < CALLS_MAX && (token || !calls); calls++) {
    const page = await conclave("ListSignInSessions", { person, next_token: token });
    sessions.push(...page.sessions);
    token = page.next_token;
  }
  return { sessions, isCut: Boolean(token) };
}

/** Groups sessions by person, with each person's newest session first. */
function byPerson(sessions) {
  const people = Map.groupBy(sessions.toSorted((one, other) => other.started_at.localeCompare(one.started_at)), ({ subject }) => subject);
  return [...people.values()].sort(([one], [other]) => one.person.localeCompare(other.person));
}

function describe({ role, client, address, second_factor, started_at, ends_at }) {
  return h(
    "div",
    h(".row", principalName(role), second_factor && badge("Second factor")),
    h("small", client, address && ` from ${address}`, " · signed in ", ago(started_at), " · ends ", ago(ends_at)),
  );
}

/**
 * Returns the button that ends a person's sessions. Callers in the cluster's account see the sessions of all accounts,
 * but can end only those in their own account.
 */
function endButton(sessions) {
  const [{ person, subject }] = sessions;
  const own = sessions.filter(({ role }) => accountOf(role) === ownAccount());
  const content = [
    h("p", `This ends ${count(own.length, "session")} in this account and region at once, with all derived sessions. Regions that share the account end theirs too.`),
    session.arn.includes(":assumed-role/") && session.arn.endsWith(`/${person}`) && h("p", h("strong", "You will be signed out too.")),
    own.length < sessions.length && h("p", "To end the sessions in other accounts, an operator runs ", h("code", "conclave sign-in end"), "."),
    quiet("The person can sign in again, unless you first disable their account at the provider."),
  ];
  const change = () => conclave("EndSignInSessions", { Subject: subject }).then(requireConfirmed);
  const question = { title: `End the sessions of ${person}?`, content, label: "End sessions", tone: "bad", change, done: "The sessions have ended." };
  return own.length > 0 && button("End sessions", () => ask(question), { of: `of ${person}`, needs: ["conclave:EndSignInSessions", "*"] });
}

const COLUMNS = {
  Person: ([{ person, email }]) => [h("strong", person), email !== person && email && h("small", email)],
  Sessions: (sessions) => h(".stack.tight", sessions.map(describe)),
  Actions: (sessions) => rowActions(endButton(sessions)),
};

async function list() {
  const { sessions, isCut } = await load();
  // Show all sessions of a matching person, since they can only be ended together.
  const matching = (text) => byPerson(sessions).filter((own) => own.some((each) => matches(text, each.person, each.email, each.role)));
  const find = async (text) => (isCut && text ? byPerson((await load(text)).sessions) : matching(text));
  return [
    isCut && quiet(`Only ${count(sessions.length, "session")} are listed. To find anybody, search for their whole name or address.`),
    await searchable("Search people", {
      find,
      draw: (people, text) => h(".sessions", table(people, COLUMNS, text ? "Nobody matches." : "Nobody is signed in with a company account.")),
      total: (people) => count(people.flat().length, "session"),
      pageSize: 25,
    }),
  ];
}

export async function sessionsCard() {
  return card("Signed in", [], await attempt(list), h("small", "Sessions of access keys are not listed. To end those, deactivate the key."));
}
