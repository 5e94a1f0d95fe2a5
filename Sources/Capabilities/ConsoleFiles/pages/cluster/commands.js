// Dialogs that show the CLI command for a membership, backup or seal change, and explain its effect. The API
// deliberately has no such operations: a stolen session must not be able to add a node, which could decrypt every
// secret.

import { button, copyable, tell } from "../ui/actions.js";
import { fill, h, notice } from "../ui/dom.js";
import { field, select } from "../ui/forms.js";
import { count } from "../ui/layout.js";
import { answers } from "./links.js";

/** The console cannot tell how a node is installed, so it writes commands for the package. */
export const WITHOUT_PACKAGE = "Without the Debian package, omit sudo and add --data-dir with the node's directory.";
const onNode = (words) => [copyable(`sudo conclave ${words}`, "the command"), h("small", WITHOUT_PACKAGE)];
const WHERE = "The console only shows this command. Run it on the machine of a node:";

/** Renders a row of buttons. `entries` maps each label to the function that opens its dialog. */
const guides = (entries) =>
  h(".row.guides", Object.entries(entries).map(([label, open]) => open && button(label, () => open(label), { tone: "plain" })));
const guide = (text, words) => (title) => tell(title, h("p", text), h("small", WHERE), onNode(words));

export function nodeGuides(cluster) {
  const hasOthers = cluster.nodes.length > 1;
  return guides({
    "How to add a node": (title) => addNode(title, cluster),
    "How to move the leader": hasOthers && ((title) => moveLeader(title, cluster)),
    "How to remove a node": hasOthers && ((title) => removeNode(title, cluster)),
  });
}

export function backupGuides({ saved_at }) {
  const schedule = "First give every node the same snapshot-directory or snapshot-url. The leader saves there, and tests a restore daily.";
  const drill = "The node restores the newest snapshot beside its data, opens every value, and deletes the copy. The cluster serves meanwhile.";
  return guides({
    "How to set the schedule": guide(schedule, "operator snapshot schedule --every 6h --keep 14"),
    "How to test a restore": saved_at && guide(drill, "operator snapshot drill"),
  });
}

export function sealGuides() {
  const shares = "Shares open every node when its other seals fail. The command prints them once: give each to another person.";
  return guides({
    "How to add shares": guide(shares, "operator seal add shares --count 5 --threshold 3"),
    "How to test the seals": guide("The node opens its keys as a restart would, and keeps serving. Repeat it on each node.", "operator seal check"),
  });
}

export function outlook(spare = -1) {
  if (spare < 0) return "It takes no changes until more than half of the voting nodes answer. Start those that are down.";
  return spare ? `${count(spare, "more node")} may be lost.` : "No further node may be lost, or the cluster stops serving.";
}

function afterwards(nodes) {
  const voters = nodes.filter((node) => node.voter);
  const spare = voters.filter(answers).length - (Math.floor(voters.length / 2) + 1);
  return notice(spare > 0 ? "" : "warn", `Afterwards the cluster has ${count(voters.length, "voting node")}.`, h("p", outlook(spare)));
}

function command(cluster, words) {
  return [
    cluster.health === "no quorum" && notice("bad", "This needs a majority. Start the nodes that are down first."),
    h("small", WHERE),
    onNode(`cluster ${words}`),
  ];
}

function tellOfNode(title, nodes, explain) {
  const result = h(".stack", { "aria-live": "polite" }, explain(nodes[0]));
  const options = nodes.map((node) => `Node ${node.id} at ${node.api_address}`);
  tell(title, field("Node", select(options, { onchange: ({ target }) => fill(result, explain(nodes[target.value])) })), result);
}

function addNode(title, cluster) {
  const peers = cluster.nodes.map((node) => node.peer_address).join(",");
  tell(
    title,
    h("p", "A join token lets one machine in, which then gets the keys to every secret. It votes when it has caught up."),
    afterwards([...cluster.nodes, { voter: true }]),
    command(cluster, "token create --valid-for 1h"),
    h("p", "Start the new node with the token in ", h("code", "CONCLAVE_JOIN_TOKEN"), " and with ", h("code", `--join ${peers}`), "."),
  );
}

function moveLeader(title, cluster) {
  const candidates = cluster.nodes.filter((node) => node.voter && answers(node) && node.id !== cluster.leader);
  if (!candidates.length) throw new Error("No other voting node answers. Start one first.");
  tellOfNode(title, candidates, (node) => [
    h("p", `Node ${node.id} takes the lead as soon as it has every entry. Writes wait for that moment, and none is lost.`),
    command(cluster, `transfer-leader --to ${node.id}`),
  ]);
}

function removeNode(title, cluster) {
  const silentFirst = cluster.nodes.toSorted((one, other) => answers(one) - answers(other));
  tellOfNode(title, silentFirst, (node) => [
    h("p", `Node ${node.id} is removed permanently. The other nodes keep their copies of its audit trail.`),
    h("p", "Its machine can join again with an empty data directory."),
    afterwards(cluster.nodes.filter((other) => other !== node)),
    command(cluster, `remove --node ${node.id}`),
  ]);
}
