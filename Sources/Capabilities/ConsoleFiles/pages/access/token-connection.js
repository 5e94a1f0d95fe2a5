// Chooses the connection settings of an application's token, as KeyConnection.swift does for
// `conclave access key create`.

import { exchange, read } from "../api/node.js";
import { missingRight } from "../api/rights.js";
import { conclave, ifAllowed } from "../api/services.js";

/**
 * @typedef {{ region: string, cas: string[], hasStandby: boolean, nodes: string[] }} Cluster `cas` are in Base64.
 * @typedef {{ region: string, cas: string[], endpoints: string[], notes: string[] }} Connection
 */

/** In a CA bundle, this comment precedes the CAs of a region that shares a standby rule. */
const REGION_MARKER = "# Paired region ";
const CERTIFICATE = /-----BEGIN CERTIFICATE-----([^-]+)-----END CERTIFICATE-----/g;
const ENDPOINT = /^https:\/\/([a-z\d-]+(\.[a-z\d-]+)*|\[[a-f\d:.]+\])(:[1-9]\d*)?\/?$/i;
const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])$/;

/** Returns the nodes' own addresses, or none if the caller may not list them. */
async function nodeAddresses() {
  if (await missingRight(["conclave:DescribeSignIn", "*"])) return [];
  /** @type {string[]} */
  const endpoints = (await ifAllowed(conclave("DescribeSignIn")))?.endpoints ?? [];
  return endpoints.map((each) => new URL(each).origin);
}

/**
 * @param {string} region
 * @returns {Promise<Cluster>}
 */
export async function describeCluster(region) {
  const [{ certificates = "" }, nodes] = await Promise.all([exchange("/v1/sign-in/ca").then(read), nodeAddresses()]);
  const cas = [...certificates.matchAll(CERTIFICATE)].map(([, body]) => body);
  if (!cas.length) throw new Error("This address offers no CA for a token. Let your proxy pass on /v1/sign-in/ca.");
  return { region, cas, hasStandby: certificates.includes(REGION_MARKER), nodes };
}

/**
 * Returns the console's address. If that is a node's own, the other nodes follow, so that the token outlives that node.
 * Behind a proxy, applications may not be able to reach the nodes.
 * @param {Cluster} cluster
 */
export function defaultAddresses({ nodes }) {
  return [...new Set([location.origin, ...(nodes.includes(location.origin) ? nodes : [])])].join(", ");
}

/** @param {string} text */
function parseAddresses(text) {
  const addresses = text.split(/[\s,]+/).filter(Boolean);
  if (!addresses.length || !addresses.every((each) => ENDPOINT.test(each) && URL.canParse(each))) {
    throw new Error("An address is not valid. Write each as https://HOST or https://HOST:PORT, with commas between.");
  }
  return [...new Set(addresses.map((each) => new URL(each).origin))];
}

/**
 * Under a standby rule, keeps only the first address unless that is a node's own. After a failover, a list of nodes
 * beside a name that moves would lead back to the former primary and its outdated values.
 * @param {Cluster} cluster
 * @param {string} addresses
 * @returns {Connection}
 */
export function connectionFor({ region, cas, hasStandby, nodes }, addresses) {
  const entered = parseAddresses(addresses);
  const namesNodes = nodes.includes(entered[0]);
  const endpoints = hasStandby && !namesNodes ? entered.slice(0, 1) : entered;
  const notes = [];
  if (endpoints.every((each) => LOOPBACK.test(new URL(each).hostname))) {
    notes.push("A loopback address works only on this machine.");
  }
  if (hasStandby && namesNodes) {
    notes.push(
      "The token does not follow a failover, since it names this region's nodes. Use the DNS name that you switch at a failover.",
    );
  } else if (hasStandby) {
    notes.push(`The token has only ${endpoints[0]}, and follows a failover only if you switch that DNS name.`);
  }
  return { region, cas, endpoints, notes };
}
