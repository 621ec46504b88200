// Draws the Mermaid blocks of a page. The library is large, so only pages with a diagram load it.
(() => {
  const blocks = document.querySelectorAll("code.language-mermaid");
  if (blocks.length === 0) return;

  const library = document.createElement("script");
  library.src = `${path_to_root}mermaid/mermaid.tiny.js`;
  library.onload = () => {
    for (const block of blocks) {
      const diagram = Object.assign(document.createElement("div"), { className: "mermaid", textContent: block.textContent });
      block.parentElement.replaceWith(diagram);
    }
    // Narrow columns keep a sequence legible on a phone.
    mermaid.initialize({ startOnLoad: false, theme: "neutral", sequence: { width: 80, actorMargin: 10, mirrorActors: false } });
    mermaid.run();
  };
  document.head.append(library);
})();
