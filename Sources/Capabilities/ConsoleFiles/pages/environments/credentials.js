// Guesses whether a variable is a credential. Environments may share most settings, but not production's credentials.

const CREDENTIAL_WORD = /(password|passwd|passphrase|secret|token|apikey)s?\b|\b(pass|pwd?|keys?|credentials?|salt|pepper|dsn|pin|webhook)\b/;
const SETTING_NAME = /\b(public|publishable)\b|\b(id|name|path|file|prefix|header|length|size|ttl|timeout|expiry|lifetime|seconds|minutes|days|algorithm|type|version|sha|host|endpoint)$|(?<!webhook )\bur[li]$/;
/** A URL or connection string with a password, a private key, or JSON with a credential inside. */
const EMBEDDED_CREDENTIAL = /:\/\/[^\s/:@]*:[^\s/@]+@|(password|pwd|key|token|secret)(=[^\s;&]|"\s*:\s*"[^"])|PRIVATE KEY-----/i;
const SWITCH = /^(true|false|null|yes|no|on|off|\d{0,3})$/i;
const SPECIFIC_NAME = /\bdebug\b|\b(env|environment|stage)$/;
const SPECIFIC_VALUE = /\b(localhost|127\.0\.0\.1|local|dev|development|sandbox|test|testing|qa|uat|stg|staging)\b/i;
/** A URL, a connection string, JSON, a PEM file, or a key with the prefix of the service that issued it. */
const STRUCTURED_VALUE = /:\/\/|(password|pwd|key)=[^\s=]|^\s*[{[]|-----BEGIN |^([spr]k_(test|live)_|sk-|whsec_|gh[pousr]_|github_pat_|glpat-|xox[a-z]-|SG\.|AKIA|AIza)/i;

const wordsOf = (name) => name.replace(/([a-z])([A-Z])/g, "$1 $2").toLowerCase().replace(/[^a-z]+/g, " ").trim();
const looksRandom = (text) => /^[\w+/=.-]+$/.test(text) && /\d/.test(text) && /[a-z\d]{20}/i.test(text);

/** `name` is a secret's name or a member's key. */
export function isCredential(name, { text }) {
  if (EMBEDDED_CREDENTIAL.test(text)) return true;
  const words = wordsOf(name.split("/").at(-1));
  return !SWITCH.test(text) && !SETTING_NAME.test(words) && (CREDENTIAL_WORD.test(words) || looksRandom(text));
}

/** Whether a setting probably suits only its own environment, like APP_DEBUG, a URL on localhost, or a password of null. */
export function isSpecific(name, { text }) {
  const words = wordsOf(name.split("/").at(-1));
  return SPECIFIC_NAME.test(words) || SPECIFIC_VALUE.test(text) || (/^null$/i.test(text) && CREDENTIAL_WORD.test(words));
}

/** Whether a random text cannot take the place of a value. */
export const isStructured = (name, { text }) => STRUCTURED_VALUE.test(text) || /\b(ur[li]|dsn)$/.test(wordsOf(name));
