// Code snippets that read this parameter. They follow docs/use/parameters.md and never contain a value.

import { session } from "../api/session.js";
import { shellWord, variableOf, variableRunLine } from "../secrets/run-line.js";
import { terminalNote, withNote } from "../secrets/usage.js";
import { copyable, switcher } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { card } from "../ui/layout.js";

const WAYS = {
  "conclave run": (path) => variableRunLine(variableOf(path), `ssm:${path}`),
  "AWS CLI": (path) =>
    ["conclave with aws ssm get-parameter", `--name ${shellWord(path)} --with-decryption`, "--query Parameter.Value --output text"].join(" \\\n  "),
  Python: (path) =>
    [
      "import boto3\n",
      `client = boto3.client("ssm", "${session.region}", endpoint_url="${location.origin}")`,
      `answer = client.get_parameter(Name="${path}", WithDecryption=True)`,
      'value = answer["Parameter"]["Value"]',
    ].join("\n"),
};

/** `path` must be a valid name with its leading slash, so that it needs no escaping in Python. */
export function usageCard(path) {
  const place = h(".stack");
  const trust = () => ["If the cluster has its own CA, put the path of ca.pem in ", h("code", "AWS_CA_BUNDLE"), "."];
  const note = (way) => h("small", way === "Python" ? [trust(), withNote("python3 app.py")] : terminalNote());
  const ways = switcher("Way to use it", Object.keys(WAYS), "conclave run", (way) => fill(place, copyable(WAYS[way](path), "the code"), note(way)));
  return card("Use this parameter", [], ways, place);
}
