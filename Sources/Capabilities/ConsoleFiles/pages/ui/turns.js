// Runs many calls with limited concurrency.

const AT_ONCE = 4;

/** Runs `work` for each item while `goesOn` returns true. Returns a map from each failed item to its error. */
export async function inTurns(items, work, goesOn) {
  const [waiting, errors] = [[...items], new Map()];
  async function worker() {
    while (waiting.length && goesOn()) {
      const item = waiting.shift();
      await work(item).catch((error) => errors.set(item, error));
    }
  }
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
  return errors;
}
