// Searches the manual's sections in the browser, with the lunr library that MkDocs provides.

/** @typedef {{location: string, page: string, title: string, text: string}} Section */
/** @typedef {{ref: string, matchData: {metadata: Record<string, object>}}} Match */
/** @type {{lunr: any, sections: Section[]}} */
const { lunr, sections } = /** @type {any} */ (globalThis);

const RESULTS_SHOWN = 30;
const EXCERPT_LENGTH = 240;
const FILLERS = new Set(["a", "an", "the", "how", "do", "i", "to", "my"]);

/** Returns a section's weight: guides come first, and the pages for developers last. @param {Section} section */
function weight({ location }) {
  if (location.startsWith("docs/develop/")) return 0.3;
  return location.startsWith("docs/reference/") ? 0.7 : 1;
}

/** Joins each two words of a title, so that "failover" finds "Fail over". @param {Section} section */
function compounds({ title }) {
  const words = title.split(/\W+/);
  return words.slice(1).map((word, place) => words[place] + word);
}

function buildIndex() {
  // Punctuation separates words, so that `--dry-run` and `conclave:expires` are found by their parts.
  lunr.tokenizer.separator = /\W+/;
  const builder = new lunr.Builder();
  // Stop words stay in the index, since `who-can` consists of nothing else.
  builder.pipeline.add(lunr.stemmer);
  builder.searchPipeline.add(lunr.stemmer);
  builder.field("title", { boost: 5 });
  builder.field("compounds", { boost: 5, extractor: compounds });
  builder.field("page", { boost: 2 });
  builder.field("text");
  for (const [id, section] of sections.entries()) builder.add({ id, ...section }, { boost: weight(section) });
  return builder.build();
}

/**
 * Returns the sections that have all words of the query, followed by those that have some.
 * @param {string} query
 * @returns {Match[]}
 */
function search(query) {
  const typed = query.toLowerCase().match(/\w+/g) ?? [];
  const meaningful = typed.filter((word) => !FILLERS.has(word));
  const words = meaningful.length > 0 ? meaningful : typed;
  /** @type {(presence: number) => Match[]} */
  const find = (presence) => index.query((/** @type {any} */ terms) => terms.term(words, { presence }));
  const complete = find(lunr.Query.presence.REQUIRED);
  const found = new Set(complete.map(({ ref }) => ref));
  return [...complete, ...find(lunr.Query.presence.OPTIONAL).filter(({ ref }) => !found.has(ref))];
}

/**
 * Returns the part of the text around its longest matching word, with the matching words marked.
 * @param {string} text
 * @param {string[]} stems
 */
function excerpt(text, stems) {
  const parts = text.split(/(\w+)/);
  const stemsOfParts = parts.map((part) => String(lunr.stemmer(new lunr.Token(part.toLowerCase()))));
  const [longest] = stems.filter((stem) => stemsOfParts.includes(stem)).sort((a, b) => b.length - a.length);
  const start = Math.max(0, stemsOfParts.indexOf(longest) - 16);
  const paragraph = document.createElement("p");
  if (start > 0) paragraph.append("… ");
  for (let place = start; place < parts.length; place++) {
    if ((paragraph.textContent ?? "").length > EXCERPT_LENGTH) {
      paragraph.append(" …");
      break;
    }
    const isMatch = stems.includes(stemsOfParts[place]);
    paragraph.append(isMatch ? element("mark", { textContent: parts[place] }) : parts[place]);
  }
  return paragraph;
}

/**
 * @param {string} tag
 * @param {object} properties
 */
function element(tag, properties = {}) {
  return Object.assign(document.createElement(tag), properties);
}

/** @param {Match} match */
function result({ ref, matchData }) {
  const { location, page, title, text } = sections[Number(ref)];
  const item = element("li");
  const link = element("a", { href: location, textContent: title === page ? page : `${page} › ${title}` });
  item.append(link, excerpt(text, Object.keys(matchData.metadata)));
  return item;
}

/** @param {string} query */
function showResults(query) {
  const hasWords = /\w/.test(query);
  const matches = hasWords ? search(query) : [];
  const shown = matches.slice(0, RESULTS_SHOWN);
  let summary = `Showing ${shown.length} of ${matches.length} matching sections.`;
  if (matches.length === 0) summary = hasWords ? `Nothing matches “${query}”. Try other words.` : "Type a word.";
  document.getElementById("summary")?.replaceChildren(summary);
  document.getElementById("results")?.replaceChildren(...shown.map(result));
}

const index = buildIndex();
const field = /** @type {HTMLInputElement} */ (document.querySelector("input[name=q]"));
field.value = new URLSearchParams(location.search).get("q") ?? "";
field.addEventListener("input", () => showResults(field.value));
field.focus();
showResults(field.value);
