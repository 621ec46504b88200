// Ranks guides above the reference, whose short headings would otherwise win each search. mdBook has no weight for a page.
(() => {
  const search = elasticlunr.Index.prototype.search;
  const weight = (hit) => (/^(getting-started|how-to)\//.test(window.search.doc_urls[hit.ref]) ? 2 : 1);

  elasticlunr.Index.prototype.search = function (...query) {
    return search.apply(this, query).sort((one, other) => other.score * weight(other) - one.score * weight(one));
  };
})();
