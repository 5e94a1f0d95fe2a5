// Searches the manual's sections in the browser, with the lunr library that MkDocs provides.

/** @typedef {{location: string, page: string, title: string, text: string, aliases: string[]}} Section */
/** @typedef {{ref: string, matchData: {metadata: Record<string, object>}, alias?: string}} Match */
/** @type {{lunr: any, sections: Section[]}} */
const { lunr, sections } = /** @type {any} */ (globalThis);

const RESULTS_SHOWN = 30;
const EXCERPT_LENGTH = 240;
const FILLERS = new Set(["a", "an", "the", "how", "do", "i", "to", "my"]);
const PRODUCTS = new Set(["aws", "doppler", "hashicorp", "infisical", "openbao", "vault"]);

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

/** @param {string} word */
function stem(word) {
  return String(lunr.stemmer(new lunr.Token(word.toLowerCase())));
}

/** Returns the words of a text, without the fillers unless it has nothing else. @param {string} text */
function meaningfulWords(text) {
  /** @type {string[]} */
  const typed = text.toLowerCase().match(/\w+/g) ?? [];
  const meaningful = typed.filter((word) => !FILLERS.has(word));
  return meaningful.length > 0 ? meaningful : typed;
}

/**
 * Whether a query asks for another product's term. A term of one word, such as "config", has other meanings in a longer
 * query, so only a product's name may stand beside it.
 * @param {string[]} words
 * @param {string} alias
 */
function asksFor(words, alias) {
  const wanted = meaningfulWords(alias).map(stem);
  if (!wanted.every((part) => words.map(stem).includes(part))) return false;
  return wanted.length > 1 || words.filter((word) => !PRODUCTS.has(word)).length === 1;
}

/**
 * Returns the sections that stand for another product's term in the query, then those that have all its words, and then
 * those that have some.
 * @param {string} query
 * @returns {Match[]}
 */
function search(query) {
  const words = meaningfulWords(query);
  const byAlias = sections.flatMap(({ aliases }, id) => {
    const alias = aliases.find((term) => asksFor(words, term));
    return alias ? [{ ref: String(id), matchData: { metadata: {} }, alias }] : [];
  });
  /** @type {(presence: number) => Match[]} */
  const find = (presence) => index.query((/** @type {any} */ terms) => terms.term(words, { presence }));
  const found = new Set();
  return [...byAlias, ...find(lunr.Query.presence.REQUIRED), ...find(lunr.Query.presence.OPTIONAL)].filter(
    ({ ref }) => !found.has(ref) && found.add(ref),
  );
}

/**
 * Returns the part of the text around its longest matching word, with the matching words marked.
 * @param {string} text
 * @param {string[]} stems
 */
function excerpt(text, stems) {
  const parts = text.split(/(\w+)/);
  const stemsOfParts = parts.map(stem);
  const [longest] = stems.filter((each) => stemsOfParts.includes(each)).sort((a, b) => b.length - a.length);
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
function result({ ref, matchData, alias }) {
  const { location, page, title, text } = sections[Number(ref)];
  const item = element("li");
  const link = element("a", { href: location, textContent: title === page ? page : `${page} › ${title}` });
  const paragraph = excerpt(text, Object.keys(matchData.metadata));
  if (alias) paragraph.prepend("Closest to ", element("mark", { textContent: alias }), ": ");
  item.append(link, paragraph);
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
