// The login form.

import { h, show } from "./dom.js";

/**
 * Shows the form, and resolves with what the user submits. The form then stays, disabled, until the caller replaces it.
 * @param {HTMLElement} parent
 * @param {string} user the name to fill in
 * @param {string} reason why the last login has failed, or ""
 * @returns {Promise<{user: string, password: string}>}
 */
export function askForLogin(parent, user, reason) {
  return new Promise((resolve) => {
    const name = h("input", { name: "user", value: user, autocomplete: "username", autocapitalize: "none", spellcheck: "false", required: true });
    const password = h("input", { name: "password", type: "password", autocomplete: "current-password", required: true });
    const button = h("button", { class: "main" }, "Log in");
    const alert = h("p", { class: "wrong", role: "alert" }, reason);
    /** @param {Event} e */
    const onsubmit = (e) => {
      e.preventDefault();
      show(alert);
      show(button, "Logging in…");
      for (const control of [name, password, button]) control.disabled = true;
      resolve({ user: name.value, password: password.value });
    };
    parent.replaceChildren(h("form", { class: "login", key: "login", onsubmit },
      h("h1", {}, "Log in"), alert, h("label", {}, "User", name), h("label", {}, "Password", password), button));
    (user ? password : name).focus();
  });
}
