// Matches names against the patterns of grants and requests.

/**
 * Whether a pattern with * and ? matches a name. Unlike a regular expression, this never takes exponential time.
 * @param {string} pattern
 * @param {string} name
 */
export function matchesPattern(pattern, name) {
  let [at, afterStar, retryAt] = [0, -1, 0];
  for (let index = 0; index < name.length; ) {
    if (pattern[at] === "*") [afterStar, retryAt] = [++at, index];
    else if (pattern[at] === "?" || pattern[at] === name[index]) [at, index] = [at + 1, index + 1];
    else if (afterStar >= 0) [at, index] = [afterStar, ++retryAt];
    else return false;
  }
  return /^\**$/.test(pattern.slice(at));
}
