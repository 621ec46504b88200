"use strict";

for (const button of document.querySelectorAll("button[data-copies]")) {
  const field = document.getElementById(button.dataset.copies);
  button.hidden = false;
  button.addEventListener("click", async () => {
    field.select();
    await navigator.clipboard.writeText(field.value);
    button.textContent = "Copied";
  });
}

// A download does not replace the page, so the errors of an earlier attempt would stay.
addEventListener("submit", () => {
  for (const error of document.querySelectorAll(".form .fault")) error.remove();
  for (const field of document.querySelectorAll("[aria-invalid]")) field.removeAttribute("aria-invalid");
});

// Keeps an open page as things are: parts that the server sends replace those with the same ids.
(() => {
  // The server says at least every four seconds that it is there.
  const SILENCE = 12_000;
  const from = document.body.dataset.live;
  const told = document.getElementById("live");
  if (!from || !told || !window.EventSource) return;

  const parts = (html) => {
    const template = document.createElement("template");
    template.innerHTML = html;
    return template.content;
  };
  // Changes only what differs, so that a selection, the focus and what is read out stay.
  const renew = (old, now) => {
    if (old.isEqualNode(now)) return;
    if (old.nodeName !== now.nodeName || old.id !== now.id) return old.replaceWith(now);
    if (!(now instanceof Element)) return void (old.data = now.data);
    for (const name of old.getAttributeNames()) if (!now.hasAttribute(name)) old.removeAttribute(name);
    for (const name of now.getAttributeNames()) old.setAttribute(name, now.getAttribute(name));
    const [before, after] = [[...old.childNodes], [...now.childNodes]];
    after.forEach((node, at) => (at < before.length ? renew(before[at], node) : old.append(node)));
    before.slice(after.length).forEach((node) => node.remove());
  };
  const tell = (live, text) => {
    told.className = live ? "is-live" : "is-stale";
    told.textContent = text;
  };

  let source;
  let opened = false;
  let last = new Date();
  let silence;

  const lost = () => {
    const since = last.toISOString().slice(11, 19);
    tell(false, `Not live: no answer since ${since} UTC. This page may be out of date.`);
  };
  const heard = () => {
    if (told.className !== "is-live") tell(true, "Live");
    last = new Date();
    clearTimeout(silence);
    // A machine that is gone closes no connection.
    silence = setTimeout(() => {
      lost();
      follow();
    }, SILENCE);
  };
  const leave = () => {
    clearTimeout(silence);
    source?.close();
  };
  const follow = () => {
    leave();
    source = new EventSource(from);
    source.addEventListener("open", () => {
      opened = true;
      heard();
    });
    source.addEventListener("alive", heard);
    source.addEventListener("error", () => {
      clearTimeout(silence);
      lost();
      // The server answered, and refused: the session is over. One that never let us listen would do so again.
      if (opened && source.readyState === EventSource.CLOSED) location.reload();
    });
    source.addEventListener("swap", (event) => {
      heard();
      for (const part of [...parts(event.data).children]) {
        const old = document.getElementById(part.id);
        if (old) renew(old, part);
      }
    });
    source.addEventListener("prepend", (event) => {
      heard();
      const rows = document.getElementById("log-rows");
      if (!rows) return;
      rows.prepend(parts(event.data));
      while (rows.children.length > Number(rows.dataset.most)) rows.lastElementChild.remove();
    });
  };
  follow();
  // A browser has six connections to a server: pages that nobody sees would keep the seventh from loading.
  document.addEventListener("visibilitychange", () => (document.hidden ? leave() : follow()));
})();
