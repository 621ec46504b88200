// The light or dark theme. It follows the system unless the user has chosen one.

export type Theme = "system" | "light" | "dark";

export function theme(): Theme {
  const stored = localStorage.getItem("theme");
  return stored === "light" || stored === "dark" ? stored : "system";
}

export function applyTheme(chosen?: Theme): void {
  if (chosen) localStorage.setItem("theme", chosen);
  document.documentElement.dataset.theme = theme();
}
