// Adapts mdBook's search, which knows neither synonyms nor a weight for a page. scripts/docs/check-search tests the result.
(() => {
  /** What people type, and the manual's word for it. */
  const SYNONYMS = new Map([
    ["create", "add"],
    ["delete", "remove"],
    ["account", "user"],
    ["node", "member"],
    ["host", "member"],
    ["quorum", "majority"],
    ["tls", "certificate"],
    ["ssl", "certificate"],
    ["muc", "room"],
    ["channel", "room"],
    ["sso", "single sign-on"],
    ["oidc", "openid connect"],
    ["rollback", "roll back"],
    ["k8s", "kubernetes"],
  ]);

  const search = elasticlunr.Index.prototype.search;

  /** The phrase, and each form of it with one or all words in the manual's terms. */
  function wordings(phrase) {
    const words = phrase.toLowerCase().split(/\s+/);
    const synonym = (word) => SYNONYMS.get(word) ?? SYNONYMS.get(word.replace(/s$/, "")) ?? word;
    const withOne = words.map((_, changed) => words.map((word, at) => (at === changed ? synonym(word) : word)));
    return new Set([words, ...withOne, words.map(synonym)].map((wording) => wording.join(" ")));
  }

  /** The short headings of the reference would otherwise win each search. */
  function rank(hit) {
    const isGuide = /^(getting-started|how-to)\//.test(window.search.doc_urls[hit.ref]);
    return isGuide ? 2 * hit.score : hit.score;
  }

  elasticlunr.Index.prototype.search = function (phrase, options) {
    const hits = [...wordings(phrase)].flatMap((wording) => search.call(this, wording, options));
    hits.sort((one, other) => rank(other) - rank(one));

    const seen = new Set();
    return hits.filter((hit) => !seen.has(hit.ref) && seen.add(hit.ref));
  };
})();
