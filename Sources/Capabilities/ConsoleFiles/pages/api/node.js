// Requests to the node that served this page.

import { readXML } from "./query.js";
import { sign } from "./signature.js";

/** Default request timeout, in milliseconds. */
export const PATIENCE = 30_000;
let clockOffset = 0;

/** Returns the current time by the node's clock, so that signing works even if the browser's clock is wrong. */
export const now = () => Date.now() + clockOffset;

export class CallError extends Error {
  constructor(code, message, action) {
    super(message);
    this.code = code.replace(/^.*#|:.*$/g, "").replace(/Exception$/, "");
    this.action = action;
  }

  get isOfCredentials() {
    return /^(ExpiredToken|InvalidClientTokenId|UnrecognizedClient)$/.test(this.code);
  }
}

export async function exchange(url, options, patience = PATIENCE) {
  try {
    const response = await fetch(url, { ...options, cache: "no-store", redirect: "error", signal: AbortSignal.timeout(patience) });
    clockOffset = Date.parse(response.headers.get("date")) - Date.now() || 0;
    return { response, text: await response.text() };
  } catch {
    throw new CallError("NoAnswer", "");
  }
}

export function read({ response, text }) {
  const type = response.headers.get("content-type") ?? "";
  if (type.includes("xml")) return readXML(text);
  if (type.includes("json")) return JSON.parse(text || "{}");
  throw new CallError("NoAnswer", `Something in front of the node has answered with status ${response.status}.`);
}

export async function fetchRegion() {
  const { response, text } = await exchange("/console/region");
  if (!response.ok) throw new CallError("NoAnswer", `The status of /console/region is ${response.status}.`);
  return text;
}

export function jsonRequest(service, prefix, action, members = {}) {
  const headers = { "content-type": "application/x-amz-json-1.1", "x-amz-target": `${prefix}.${action}` };
  return { service, action, headers, body: JSON.stringify(members) };
}

/**
 * Signs and sends a request. If the browser's clock has jumped, the node rejects the signature; its response corrects
 * the clock offset, and the request is retried once.
 */
export async function sendSigned(request, { credentials, region }, patience) {
  const whole = { method: "POST", path: "/", query: "", ...request };
  const { method, path, query, body, keepalive } = whole;
  async function send() {
    const headers = await sign(whole, credentials, region, now());
    return exchange(query ? `${path}?${query}` : path, { method, headers, body, keepalive }, patience);
  }
  const offset = clockOffset;
  const reply = await send();
  return [400, 403].includes(reply.response.status) && Math.abs(clockOffset - offset) > 60_000 ? send() : reply;
}

/** Returns the reply's result, or throws its error. */
export function resultOf({ service, action }, reply) {
  const answer = read(reply);
  if (reply.response.ok) return answer[`${action}Result`] ?? answer;
  const code = answer.Error?.Code ?? answer.__type ?? reply.response.headers.get("x-amzn-errortype") ?? "Unknown";
  throw new CallError(code, answer.Error?.Message ?? answer.Message ?? answer.message ?? code, `${service}:${action}`);
}
