// What is wrong at any router of the mesh, worst first.

import { triage, ungrouped } from "./triage.js";

const NAMES = ["identity", "kind", "critical", "rank", "cause", "explains", "affectedType", "affected", "subject", "peers", "since", "heading", "text", "advice", "command", "address", "connectionId", "waiting", "partial", "others", "slowWorkers"];

/**
 * Makes a suggested command safe to paste on Windows. A Unix router puts names that peers have chosen in single quotes, which
 * cmd.exe ignores, and leaves percent signs unquoted. Each quoted name and each percent sign becomes "?", as in a Windows router's commands.
 * @param {string | undefined} command
 */
const localCommand = (command) => (globalThis.navigator?.userAgent.includes("Windows") ? command?.replace(/\$?(?:'[^']*'|\\')+|%/g, "?") : command);

/**
 * Adds the router and the connection that a problem concerns.
 * @param {import("./types.js").Entity} p
 * @param {import("./types.js").Router} router
 */
function locate(p, router) {
  return { ...p, router, command: localCommand(p.command), connection: p.connectionId == null ? null : `${router.id}/${p.connectionId}` };
}

/**
 * Sets page.reports to what all routers report, page.problems to the root causes, and page.meshProblems. It also updates page.routers
 * if a router has left or returned, which would otherwise look like a router that does not answer.
 * @param {import("./types.js").Page} page
 */
export async function findProblems(page) {
  const m = page.management;
  const [answers, changed] = await Promise.all([m.each(page.routers, (r) => m.query(r, "problem", NAMES)), m.roster.changed()]);
  if (changed) page.routers = await m.routers();
  const reports = answers.flatMap(({ router, result }) => result?.map((p) => locate(p, router)) ?? []);
  const lost = new Set(reports.filter((p) => p.kind === "lost-router").map((p) => p.subject));
  const silent = m.roster.silent(answers).filter((router) => !lost.has(router.id))
    .map((router) => ({ kind: "silent-router", identity: "silent", router, critical: true, rank: -1, heading: `Router ${router.id} does not answer` }));
  page.meshProblems = await triage(m, [...silent, ...reports]);
  page.reports = page.meshProblems.sorted;
  page.problems = page.meshProblems.roots;
  page.unanswered = answers.some(({ error }) => error);
}

/**
 * Sets page.viewProblems to the cards of the current view, if that view shows some of the problems.
 * @param {import("./types.js").Page} page
 */
export async function findViewProblems(page) {
  const { view, argument, meshProblems } = page;
  if (!view?.data || !view.problems) return;
  const reports = view.problems(view.data, page);
  const own = meshProblems.failed ? ungrouped(reports, "") : await triage(page.management, reports, true);
  if (view === page.view && argument === page.argument) page.viewProblems = { ...own, notice: own.notice || meshProblems.notice };
}

/**
 * The number of cards, or of reports if they could not be grouped.
 * @param {import("./types.js").Triage} problems
 */
export const problemCount = ({ cards, sorted, failed }) => (failed ? sorted : cards).length;
