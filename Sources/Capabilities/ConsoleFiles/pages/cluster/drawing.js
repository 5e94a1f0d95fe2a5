// A diagram of the cluster: the leader, its followers, and the paired regions. The tables below it show the same data.

import { h, svg } from "../ui/dom.js";
import { nodeLink, nodeRole, regionLag } from "./links.js";

/**
 * In pixels: a box's width and height, the gap around boxes, the height of a frame's title, and the length of a
 * labelled link.
 */
const [WIDTH, HEIGHT, GAP, TITLE, REACH] = [232, 58, 16, 40, 170];
const CHARACTERS_MAX = 30;

const cut = (text, most) => (text.length > most ? `${text.slice(0, most - 1)}…` : text);

function box(x, y, { name, detail, state: [state, tone = ""] }) {
  return svg(
    `g.box.${tone}`,
    { transform: `translate(${x} ${y})` },
    svg("rect", { width: WIDTH, height: HEIGHT, rx: 8 }),
    svg("text.name", { x: 14, y: 24 }, cut(name, 14)),
    svg("text.state", { x: WIDTH - 14, y: 24, "text-anchor": "end" }, state),
    svg("text.detail", { x: 14, y: 44 }, cut(detail, CHARACTERS_MAX)),
  );
}

/** Draws a link. The line is solid only if the link is known to work. */
function line(d, x, y, anchor, { link: [label, tone = ""], isLinked }) {
  return svg(`g.line.${tone}.${isLinked ? "" : "broken"}`, svg("path", { d }), svg("text", { x, y, "text-anchor": anchor }, label));
}

function frame(x, width, height, title) {
  return svg("g.frame", svg("rect", { x: x + 1, y: 1, width: width - 2, height: height - 2, rx: 12 }), svg("text", { x: x + GAP, y: 25 }, title));
}

/** The wide layout: regions to the left of the hub (normally the leader), the other nodes to its right. */
function wide({ title, hub, nodes, regions }) {
  const height = Math.max(1, nodes.length, regions.length) * (HEIGHT + GAP) + TITLE;
  const left = regions.length ? WIDTH + REACH : GAP;
  const right = left + WIDTH + (nodes.length ? REACH + WIDTH : 0) + GAP;
  const middle = (height + TITLE - GAP) / 2;
  const fan = (items, start, direction) =>
    items.map((item, index) => {
      const y = middle + (index - (items.length - 1) / 2) * (HEIGHT + GAP);
      const along = (distance) => start + direction * distance;
      const d = `M${start} ${middle}C${along(36)} ${middle} ${along(20)} ${y} ${along(56)} ${y}H${along(REACH)}`;
      return [line(d, along(REACH - 10), y - 8, direction > 0 ? "end" : "start", item), box(direction > 0 ? along(REACH) : 1, y - HEIGHT / 2, item)];
    });
  const parts = [fan(nodes, left + WIDTH, 1), fan(regions, left, -1), box(left, middle - HEIGHT / 2, hub)];
  return [right, height, frame(left - GAP, right - left + GAP, height, title), parts];
}

/** The narrow layout: a tree with everything below the hub. */
function narrow({ title, hub, nodes, regions }) {
  const [indent, step] = [64, HEIGHT + 34];
  const height = TITLE + HEIGHT + nodes.length * step + GAP;
  const branch = (item, x, y) => [line(`M${x} ${TITLE + HEIGHT}V${y + HEIGHT / 2}H${indent}`, indent, y - 7, "start", item), box(indent, y, item)];
  const parts = [
    nodes.map((node, index) => branch(node, 46, TITLE + (index + 1) * step)),
    regions.map((region, index) => branch(region, 30, height - HEIGHT + (index + 1) * step)),
    box(GAP, TITLE, hub),
  ];
  const width = indent + WIDTH + GAP;
  return [width, height + regions.length * step + 1, frame(0, width, height, title), parts];
}

/**
 * Renders the diagram. `regions` come from DescribeCluster, each with a `state` added. Without a leader, the hub is the
 * node that was queried.
 */
export function drawing(cluster, regions) {
  const all = cluster.nodes.map((node) => {
    const link = nodeLink(node, cluster);
    const isLinked = link[1] === "good" || (!link[1] && node.lag > 0);
    return { id: node.id, name: `Node ${node.id}`, detail: node.api_address, state: nodeRole(node), link, isLinked };
  });
  const hub = all.find(({ id }) => id === (cluster.leader ?? cluster.node)) ?? all[0];
  const picture = {
    title: `${cluster.region} (this region)`,
    hub,
    nodes: all.filter((node) => node !== hub),
    regions: regions.map((row) => {
      const [, tone] = row.state;
      return { name: row.region, detail: "Paired region", state: row.state, link: [regionLag(row), tone], isLinked: tone === "good" };
    }),
  };
  const told = [...picture.nodes, ...picture.regions].map(({ name, state, link }) => `${name}: ${state[0]}, ${link[0]}.`);
  const label = [`Region ${cluster.region}.`, `${hub.name}: ${hub.state[0]}.`, ...told].join(" ");
  const layouts = Object.entries({ wide, narrow }).map(([name, layOut]) => {
    const [width, height, ...parts] = layOut(picture);
    return svg(`svg.${name}`, { viewBox: `0 0 ${width} ${height}`, width, "aria-hidden": "true" }, parts);
  });
  return h(".drawing", { role: "img", "aria-label": label }, layouts);
}
