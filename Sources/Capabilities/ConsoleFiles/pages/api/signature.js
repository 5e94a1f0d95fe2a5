// AWS Signature Version 4, with WebCrypto.

export const bytes = (text) => new TextEncoder().encode(text);
const hex = (buffer) => Array.from(new Uint8Array(buffer), (byte) => byte.toString(16).padStart(2, "0")).join("");
export const hash = async (text) => hex(await crypto.subtle.digest("SHA-256", bytes(text)));
const hmac = (key, text) => crypto.subtle.sign("HMAC", key, bytes(text));
const hmacKey = (raw) => crypto.subtle.importKey("raw", raw, { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);

const timeOf = (now) => new Date(now).toISOString().replace(/[-:]|\.\d+/g, "");

/**
 * Derives a signing key for each UTC day that the next hour touches, and discards the secret. The keys are
 * non-extractable: scripts can sign with them but not read them.
 */
export async function makeCredentials(id, secret, token, now) {
  const [root, keys] = [await hmacKey(bytes(`AWS4${secret}`)), {}];
  for (const minutes of [-5, 65]) {
    const day = timeOf(now + minutes * 60_000).slice(0, 8);
    keys[day] = await hmacKey(await hmac(root, day));
  }
  return { id, token, keys };
}

/**
 * Returns the request's headers, including the signature. Path and query must be in canonical form, and header names in
 * lower case.
 */
export async function sign({ service, method, path, query, headers, body }, credentials, region, now) {
  const time = timeOf(now);
  const scope = [time.slice(0, 8), region, service, "aws4_request"];
  const sent = { ...headers, "x-amz-date": time };
  if (credentials.token) sent["x-amz-security-token"] = credentials.token;

  const signed = { ...sent, host: location.host };
  const names = Object.keys(signed).sort();
  const lines = names.map((name) => `${name}:${signed[name]}`);
  const canonical = [method, path, query, ...lines, "", names.join(";"), await hash(body ?? "")].join("\n");

  // If the clock has jumped to a day without a key, sign with any key: the node rejects the call, and its response
  // corrects `now`.
  let key = credentials.keys[scope[0]] ?? Object.values(credentials.keys)[0];
  for (const part of scope.slice(1)) key = await hmacKey(await hmac(key, part));
  const signature = hex(await hmac(key, ["AWS4-HMAC-SHA256", time, scope.join("/"), await hash(canonical)].join("\n")));
  const credential = [credentials.id, ...scope].join("/");
  return { ...sent, authorization: `AWS4-HMAC-SHA256 Credential=${credential}, SignedHeaders=${names.join(";")}, Signature=${signature}` };
}
