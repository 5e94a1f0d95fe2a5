// A parameter's version history: authors, labels, comparison and restore.

import { all, ssm } from "../api/services.js";
import { compareValues, valueView } from "../secrets/value-view.js";
import { ask, button, tell } from "../ui/actions.js";
import { h } from "../ui/dom.js";
import { ago, badge, card, inPages, quiet, rowActions, table } from "../ui/layout.js";
import { hiddenValue } from "../ui/reveal.js";
import { labelsOf } from "./labels.js";
import { authorOf } from "./marks.js";
import { fetchValue, needs, SECURE } from "./store.js";
import { overwrite } from "./write.js";

const PAGE_SIZE = 10;
const GLIMPSE_LENGTH = 60;

export async function historyTab(parameter) {
  const versions = (await all(ssm, "GetParameterHistory", "Parameters", { Name: parameter.Name })).toReversed();
  const [current] = versions;
  const columns = {
    Version: (version) => h(".row", h("strong", String(version.Version)), version === current && badge("Current")),
    // If the parameter is now a SecureString, also mask its older plaintext versions, which may hold the same password.
    Value: (version) => ([version.Type, current.Type].includes(SECURE) ? hiddenValue(12) : glimpse(version.Value)),
    Labels: (version) => labelsOf(version, versions),
    Written: (version) => [ago(version.LastModifiedDate), h("small", authorOf(version))],
    Actions: (version) => actions(version, current),
  };
  const about = quiet("The last 100 versions are kept. Programs read a labelled one as ", h("code", `${parameter.Name}:LABEL`), ".");
  return card("History", [], about, await inPages(versions, PAGE_SIZE, (some) => h(".history", table(some, columns))));
}

const glimpse = (text) => h("code", text.length > GLIMPSE_LENGTH ? `${[...text].slice(0, GLIMPSE_LENGTH).join("")}…` : text);

function actions(version, current) {
  const [of, reading] = [`version ${version.Version}`, needs(version, "GetParameter")];
  const load = (one) => () => fetchValue(one, one.Version);
  const about = `From ${of} to the current version, ${current.Version}.`;
  return rowActions(
    button("Show", () => show(version, load(version), reading), { of, needs: reading }),
    version !== current && [
      button("Compare", () => compareValues(load(version), load(current), about, reading), { of, needs: reading }),
      button("Restore", () => restore(version, current), { of, needs: needs(version, "PutParameter", "GetParameter") }),
    ],
  );
}

function show(version, load, reading) {
  const { place, toggle } = valueView(load, { needs: reading });
  tell(`Version ${version.Version}`, h(".row.spread", quiet(version.Type), toggle), place);
  toggle.click();
}

function restore(version, current) {
  // Restoring must not turn an encrypted version, or a currently encrypted parameter, into plaintext.
  const Type = current.Type === SECURE ? SECURE : version.Type;
  const KeyId = current.Type === SECURE ? undefined : version.KeyId;
  ask({
    title: `Restore version ${version.Version}?`,
    content: [
      h("p", `Its value becomes version ${current.Version + 1}, which programs read from now on. Labels stay where they are.`),
      Type !== current.Type && h("p", `The parameter becomes a ${Type} again.`),
    ],
    label: "Restore",
    change: async () => overwrite(current, { Value: (await fetchValue(version, version.Version)).text, Type, KeyId }),
    done: `The value of version ${version.Version} is current again.`,
  });
}
