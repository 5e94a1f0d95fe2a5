// The reasons to think that a write would store something that nobody meant, like the commands' `Doubts`. A form hands
// one to its `submit`, which collects them all, and calls `refuse` before its first write.

const PLACES_SHOWN = 50;

/** The error of `refuse`. A form shows its `lines`, and offers to waive them. */
export class Refusal extends Error {
  /** @param {string[]} lines */
  constructor(lines) {
    super(lines.join(" "));
    this.lines = lines;
  }
}

/** Holds names and line numbers, never values. */
export class Doubts {
  /** @type {Map<string, Set<string>>} */
  #placesByCause = new Map();
  #waived;

  /** @param {string[]} [waived] the lines that the person has read and waived */
  constructor(waived = []) {
    this.#waived = waived;
  }

  /**
   * @param {string} cause what is doubtful and what to do, without a final full stop. Equal causes share a line.
   * @param {string} place the name or line that it applies to
   */
  add(cause, place) {
    this.#placesByCause.set(cause, (this.#placesByCause.get(cause) ?? new Set()).add(place));
  }

  /** One line for each cause, which starts with its places. */
  get lines() {
    return [...this.#placesByCause].map(([cause, places]) => {
      const more = places.size > PLACES_SHOWN ? ` and ${places.size - PLACES_SHOWN} more` : "";
      return `${[...places].slice(0, PLACES_SHOWN).join(", ")}${more}: ${cause}.`;
    });
  }

  /** Throws if there is a doubt that the person has not waived. */
  refuse() {
    if (this.lines.some((line) => !this.#waived.includes(line))) throw new Refusal(this.lines);
  }
}
