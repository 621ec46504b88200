// Shows the deadline in the visitor's time zone.
addEventListener("DOMContentLoaded", () => {
  const time = document.querySelector("#deadline time");
  if (!time) return;

  const format = { year: "numeric", month: "long", day: "numeric", hour: "2-digit", minute: "2-digit", timeZoneName: "short" };
  time.textContent = new Date(time.dateTime).toLocaleString("en-GB", format);
  time.parentElement.replaceChildren(time);
});

// Passes the new password to the web client, which opens next in this tab and deletes it at once.
// So the password appears in no URL and in no response.

const KEY = "invitation-password";

// If one of these pages is shown, the client has not opened.
addEventListener("pageshow", () => sessionStorage.removeItem(KEY));

addEventListener("submit", ({ target, submitter }) => {
  if (submitter?.name === "next") sessionStorage.setItem(KEY, target.elements.password.value);
});
