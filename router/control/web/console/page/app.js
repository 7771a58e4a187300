// The page: it logs in, shows the view that the address of the page names, and keeps it up to date.

import { LoginNeeded } from "./amqp.js";
import { breath, fitted, h, show, visible } from "./dom.js";
import { askForLogin } from "./login.js";
import { Management } from "./management.js";
import { showMenu, tabs } from "./menu.js";
import { fullName } from "./peers.js";
import { findProblems, findViewProblems, problemCount } from "./problems.js";
import { oneOf } from "./selection.js";
import { Traffic } from "./traffic.js";
import { NO_PROBLEMS } from "./triage.js";
import { enterVisit, restoreScroll } from "./visit.js";
import problems from "./views/overview.js";
import addresses from "./views/addresses.js";
import mesh from "./views/mesh.js";
import connections from "./views/connections.js";
import links from "./views/links.js";
import log from "./views/log.js";
import guide from "./views/guide.js";
import router from "./views/router.js";
import connection from "./views/connection.js";
import linkroutes from "./views/linkroutes.js";
import autolinks from "./views/autolinks.js";
import subscriptions from "./views/subscriptions.js";
import rules from "./views/rules.js";
import permissions from "./views/permissions.js";
import trace from "./views/trace.js";
import users from "./views/users.js";
import certificates from "./views/certificates.js";
import tap from "./views/tap.js";
import find from "./views/find.js";
import refusals from "./views/refusals.js";

const views = { problems, addresses, subscriptions, trace, tap, find, mesh, router, connections, connection, links, refusals, rules, linkroutes, autolinks, users, permissions, certificates, log, guide };
const main = document.getElementById("main"), state = document.getElementById("state"), who = document.getElementById("who"), ask = document.getElementById("ask");
const sleep = (seconds) => new Promise((resolve) => { setTimeout(resolve, 1000 * seconds); });

/** For how many seconds a hidden page stays connected. */
const HIDDEN = 30;
const shown = () => new Promise((resolve) => { document.addEventListener("visibilitychange", resolve, { once: true }); });

/** What views work with. */
const page = {
  management: null,
  routers: [],
  /** Unlike management, it remains while the page is disconnected. */
  roster: null,
  get stopped() { return page.roster.stopped; },
  problems: [],
  reports: [],
  meshProblems: NO_PROBLEMS,
  viewProblems: NO_PROBLEMS,
  unanswered: false,
  loadedAt: 0,
  traffic: new Traffic(),
  view: null,
  /** What stands behind the name of the view in the page's address: an address, or what is searched. */
  argument: "",
  /** Shows what the view has now, for instance after somebody has typed. */
  draw() {
    if (!page.view?.data) return;
    show(main, tabs(views, viewName()), page.view.render(page.view.data, page));
    restoreScroll(page.view.anchor?.(page));
  },
  /** Loads the view again at once. */
  refresh() { page.stale = true; page.wake?.(); },
  /** Asks whether something is to be done, does it, and says how it went. */
  async act(question, button, work) {
    if (!await confirmed(question, button)) return;
    try {
      say(await work());
    } catch (err) {
      say(err.message, true);
    }
    page.refresh();
  },
  /** Asks whether a client's connection is to be closed, and closes it if it still exists. */
  close(seen) {
    const client = () => fitted(fullName(seen), false);
    const question = ["Close the connection of ", client(), `? It comes from ${seen.host} to router `, fitted(seen.router.id, false),
      ". Messages that it has received but not accepted go to the next receiver, or back to their senders."];
    return page.act(question, "Close it", async () => {
      // Qpid Dispatch uses the same numbers again after a restart.
      const now = await findConnection(seen.router, seen.identity);
      if (!now || now.host !== seen.host || now.container !== seen.container) return CLOSED;
      await page.management.change(seen.router, "UPDATE", "connection", seen.identity, { adminStatus: "deleted" });
      return ["The connection of ", client(), " is closed."];
    });
  },
  /** Like close, for a connection of which only the number is known. */
  async closeByNumber(router, identity) {
    try {
      const found = await findConnection(router, identity);
      if (found) await page.close(found);
      else say(CLOSED);
    } catch (err) {
      say(err.message, true);
    }
  },
};

const CLOSED = "This connection has closed.";

async function findConnection(router, identity) {
  if (!page.management) throw new Error("Nothing was closed, because this page is not connected.");
  const rows = await page.management.query(router, "connection", [], { where: [oneOf("identity", [identity])] });
  const found = rows.find((c) => c.identity === identity);
  return found && { ...found, router };
}

function say(text, wrong = false) {
  state.className = wrong ? "wrong" : "";
  show(state, text || null);
}

function confirmed(question, button) {
  show(ask, h("form", { method: "dialog" }, h("p", {}, question),
    h("button", { value: "yes", class: "main" }, button), h("button", { value: "", autofocus: true }, "Cancel")));
  ask.returnValue = "";
  ask.showModal();
  return new Promise((resolve) => {
    // The event of the previous question can arrive after this one has opened.
    ask.onclose = () => { if (!ask.open) resolve(ask.returnValue === "yes"); };
  });
}

/** Returns the view that the address of the page names, and its argument. Anybody may have made a link to here. */
function wanted() {
  const [, name, argument = ""] = /^#\/([a-z]*)\/?(.*)$/.exec(location.hash) ?? ["", "problems"];
  if (!Object.hasOwn(views, name)) return [problems, ""];
  try {
    return [views[name], decodeURIComponent(argument)];
  } catch {
    return [views[name], ""];
  }
}

function navigate() {
  const [view, argument] = wanted();
  if (enterVisit(!view.startsAfresh)) { // notices and questions belong to the page on which they came up
    if (page.management) say("");
    ask.close();
  }
  if (view !== page.view || argument !== page.argument) {
    page.view?.leave?.(page);
    view.data = null;
    view.looks = 0;
    page.viewProblems = NO_PROBLEMS;
  }
  if (!view.data) {
    show(main, tabs(views, viewName(view)), h("p", { class: "empty" }, page.management ? "Loading…" : `${view.title}: this page loads when the router answers again.`));
  }
  page.view = view;
  page.argument = argument;
  page.draw();
  menu();
  page.refresh();
}

const viewName = (view = page.view) => Object.keys(views).find((name) => views[name] === view);

function menu() {
  const count = problemCount(page.meshProblems);
  showMenu(views, viewName(), count);
  document.title = visible(`${count ? `(${count}) ` : ""}${page.view?.title} – sluice ${page.management?.self ?? ""}`);
}

/** Loads what is shown, again and again, as long as the connection lives. */
async function run() {
  const m = page.management;
  let known = -Infinity; // when the routers were asked for last
  let rested = -Infinity; // when they may be asked for lists again
  for (;;) {
    if (m.connection.over) throw m.connection.over;
    const { stale } = page;
    page.stale = false;
    if (document.hidden) {
      // Browsers let hidden pages do little, and the router would miss the heartbeats.
      await Promise.race([sleep(HIDDEN), shown()]);
      if (document.hidden) {
        m.connection.close();
        await shown();
        return;
      }
    } else if (!stale && performance.now() < rested) {
      await findProblems(page);
      await findViewProblems(page);
      menu();
      page.draw();
    } else {
      const begun = performance.now();
      if (begun - known > 10000) {
        page.routers = await m.routers();
        known = begun;
      }
      const { view } = page;
      page.polled = Promise.all([findProblems(page), page.traffic.poll(page, view.focus?.(page))]);
      await Promise.all([page.polled, load(view)]);
      page.loadedAt = performance.now();
      await findViewProblems(page);
      await breath();
      menu();
      if (view === page.view) page.draw();
      // Whoever looks must not keep the routers busy. Rates are there after the second look.
      const rest = m.sizes.takePause();
      rested = view.looks && rest > 1000 ? begun + rest : -Infinity;
      page.pause = Math.max(view.looks++ ? view.every ?? 2 : 1, Math.min((performance.now() - begun) / 200, 10));
      if (page.problems.some((p) => p.kind === "silent-router")) known = -Infinity; // is it still there?
    }
    if (!page.stale) await Promise.race([sleep(page.pause ?? 2), new Promise((resolve) => { page.wake = resolve; })]);
  }
}

/** Why the view could not be loaded, as the notice says it. */
let loadError = null;

async function load(view) {
  const { argument } = page;
  try {
    const data = await view.load(page);
    if (argument === page.argument) view.data = data;
    if (state.textContent === loadError) say("");
    loadError = null;
  } catch (err) {
    if (page.management.connection.over) throw err;
    if (view !== page.view || argument !== page.argument) return;
    say(err.message, true);
    loadError = state.textContent;
  }
}

/** Removes everything that belongs to the last user, and asks for a name and a password. */
function login(user, reason) {
  page.view = null;
  page.problems = [];
  page.reports = [];
  page.meshProblems = NO_PROBLEMS;
  ask.close();
  say("");
  show(who);
  show(document.querySelector("header nav"));
  document.title = "Log in – sluice";
  return askForLogin(main, user ?? "", reason);
}

/**
 * Says why a login has failed, in words that change with each attempt.
 * @param {Error} err
 * @param {number} attempts since the last successful login; 0 if the page has logged in again by itself
 */
function loginFailure(err, attempts) {
  if (attempts === 0) return "The router no longer accepts your login. Log in again.";
  return attempts === 1 ? err.message : `${err.message} ${attempts} attempts have failed.`;
}

async function start() {
  let credentials = {}, attempts = 0;
  for (let pause = 0.5; ;) {
    let begun = Infinity;
    try {
      page.management = await Management.open(credentials);
      page.roster = page.management.roster;
      attempts = 0;
      say("");
      begun = performance.now();
      show(who, page.management.self, page.management.user && ` · ${page.management.user} `,
        credentials.user && h("button", { onclick: () => location.reload() }, "Log out"));
      navigate();
      await run();
    } catch (err) {
      page.view?.leave?.(page);
      page.management?.connection.close();
      page.management = null;
      const forbidden = (credentials.user || err.byCertificate) && err.condition === "amqp:unauthorized-access";
      // The policy refuses a user with this condition. If the login has worked before, a limit is more likely, and may pass.
      const refused = err.condition === "amqp:resource-limit-exceeded" && (attempts > 0 || (err.byCertificate && !page.roster));
      if (err instanceof LoginNeeded || forbidden || refused) {
        const reason = credentials.user ? loginFailure(err, attempts) : err.message;
        credentials = await login(credentials.user, forbidden ? `${credentials.user ?? "The user of your certificate"} may not use management. Log in as another user.` : reason);
        attempts++;
        continue;
      }
      if (performance.now() - begun > 10000) pause = 0.5; // it has worked
      say(`Not connected: ${err.message}. Trying again.`, true);
      await sleep(pause);
      pause = Math.min(2 * pause, 5);
    }
  }
}

window.addEventListener("popstate", () => page.view && navigate()); // the login form has no view
// A link to the page that is open starts a new visit, like any other link.
document.addEventListener("click", (e) => {
  if (!page.view || e.target.closest("a")?.href !== location.href) return;
  if (e.ctrlKey || e.metaKey || e.shiftKey) return; // the user wants another tab or window
  e.preventDefault();
  history.replaceState(null, "");
  navigate();
});
// The URL's fragment names the view, so the link must not change it.
document.querySelector(".skip").addEventListener("click", (e) => {
  e.preventDefault();
  main.focus();
});
// A router counts a connection that just breaks as a crash of its receivers.
window.addEventListener("pagehide", () => {
  page.view?.leave?.(page);
  page.management?.connection.close();
});
document.addEventListener("visibilitychange", () => page.refresh());
window.addEventListener("resize", () => {
  if (page.management) page.draw();
});
document.addEventListener("keydown", (e) => {
  if (e.key !== "/" || e.target.matches("input, textarea")) return;
  const search = main.querySelector("input[type=search]");
  if (search) { e.preventDefault(); search.focus(); }
});
start();
