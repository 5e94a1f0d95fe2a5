// The notice that every page shows while the node is unreachable or the cluster has no quorum.

import { conclave } from "../api/services.js";
import { session } from "../api/session.js";
import { h, notice } from "../ui/dom.js";
import { time } from "../ui/layout.js";

let otherNodes = [];
session.addEventListener("end", () => (otherNodes = []));

/** Calls DescribeCluster, and remembers the other nodes to offer as alternatives if this node becomes unreachable. */
export async function describeCluster() {
  const answer = await conclave("DescribeCluster");
  otherNodes = answer.cluster.nodes.filter((node) => node.id !== answer.cluster.node);
  return answer;
}

export function outageNotice() {
  if (!session.outage) return undefined;
  const { isSilent, dataFrom } = session.outage;
  if (isSilent) {
    const links = otherNodes.map((node) => h("a", { href: `https://${node.api_address}/console` }, `Node ${node.id}`));
    const advice = h("p", "The console goes on when it is back. You can also sign in at another node.");
    return notice("bad", "The connection to this node is lost.", advice, h(".row", links));
  }
  const age = dataFrom ? ["It was last known to be current on ", time(dataFrom / 1000), "."] : "The node cannot tell how old it is.";
  return notice("warn", "No majority of the nodes answers.", h("p", "You can read this node's own data, and change nothing. ", age));
}
