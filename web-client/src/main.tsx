// Starts the page.

import { render } from "preact";
import { loadLanguage } from "./locales";
import { initialLogin } from "./session/login";
import { explain } from "./session/problems";
import { App } from "./views/app";
import "./views/style/index.css";
import { applyTheme } from "./views/theme";

applyTheme();
await loadLanguage();

const start = await initialLogin().then(
  (login) => ({ login }),
  (error) => ({ problem: explain(error) }),
);

// A page that returns from the browser's cache has given up its connection.
addEventListener("pageshow", ({ persisted }) => persisted && location.reload());

document.body.replaceChildren();
render(<App {...start} />, document.body);
