// Encodes an application's token. docs/reference/app-token.md has the format.

/** @param {string} text One character for each byte. */
const bytesOf = (text) => Uint8Array.from(text, (character) => character.charCodeAt(0));

/**
 * @param {{ AccessKeyId: string, SecretAccessKey: string }} key
 * @param {import("./token-connection.js").Connection} connection
 */
export async function encodeToken({ AccessKeyId, SecretAccessKey }, { region, endpoints, cas }) {
  const head = `conclave-app-v1.${AccessKeyId}.${SecretAccessKey}.`;
  const fields = [region, endpoints.join(","), ...cas.map((body) => atob(body))];
  const settings = fields.map((field) => String.fromCharCode(field.length >> 8, field.length & 255) + field).join("");
  const checksum = new Uint8Array(await crypto.subtle.digest("SHA-256", bytesOf(head + settings)), 0, 4);
  const base64 = btoa(settings + String.fromCharCode(...checksum));
  return head + base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}
