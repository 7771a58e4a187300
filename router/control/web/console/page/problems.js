// What is wrong at any router of the mesh, worst first.

const NAMES = ["identity", "kind", "critical", "rank", "cause", "explains", "affectedType", "affected", "subject", "peers", "since", "heading", "text", "advice", "command", "address", "connectionId", "waiting", "partial"];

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
 * Sets page.reports to what all routers report, and page.problems to one report for each cause. It also updates page.routers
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
  page.reports = worstFirst([...silent, ...reports]);
  page.problems = rootCauses(page.reports);
}

/** @param {import("./types.js").Entity[]} reports */
export const worstFirst = (reports) => reports.sort((a, b) => b.critical - a.critical || a.rank - b.rank || (b.waiting ?? 0) - (a.waiting ?? 0) || a.since - b.since);

/** @param {import("./types.js").Entity} p sluice 0.8 lacks the attribute. */
const isPartial = (p) => p.partial || p.waiting > 0;

/**
 * Removes the reports that repeat a cause, or that another problem explains. "sluice stat" has the same rules (causes.go).
 * @param {import("./types.js").Entity[]} reports worst first
 */
export function rootCauses(reports) {
  const explained = new Set(reports.flatMap((p) => (p.explains ?? []).filter((/** @type {string} */ effect) => effect !== p.cause)));
  const listed = new Set(reports.filter(isPartial).map((p) => p.cause));
  const distinct = reports.filter((p) => p.cause == null || isPartial(p) || (!listed.has(p.cause) && listed.add(p.cause)));
  const effects = distinct.filter((p) => explained.has(p.cause) && p.kind === "no-receivers");
  return [...distinct.filter((p) => !explained.has(p.cause)), ...effects];
}

/** The most problems of one kind or cause that get an entry each. "sluice stat" has the same rules (fold.go). */
export const MAX_UNFOLDED = 3;
/** How far apart routers may notice the loss of a router and that of its receivers. */
const LOSS_SECONDS = 30;

/**
 * More than 1 for the problem that stands for those which a router does not list.
 * @param {import("./types.js").Entity} p
 */
export const countOf = (p) => Number(/^(\d+) more of kind /.exec(p.heading)?.[1] ?? 1);

/**
 * The routers that report the cause of a problem.
 * @param {import("./types.js").Entity} p
 * @param {import("./types.js").Entity[]} reports
 * @returns {Set<string>}
 */
export const reportersOf = (p, reports) => new Set([p, ...(p.cause == null ? [] : reports.filter((q) => q.cause === p.cause))].map((q) => q.router.id));

/**
 * Equal for problems that differ only in the router or the client.
 * @param {import("./types.js").Entity} p
 */
const groupOf = (p) => p.cause ?? `${p.kind} ${p.address ?? p.subject ?? p.heading}`;

/**
 * Reports whether a problem follows from another one at the same address.
 * @param {import("./types.js").Entity} p
 * @param {import("./types.js").Entity} root
 */
function followsFrom(p, root) {
  if (p.address == null || p.address !== root.address) return false;
  if (p.kind === "given-up-jobs" || p.kind === "dead-letters") return ["stuck-receiver", "failing-messages", "no-receivers"].includes(root.kind);
  if (root.kind !== "stuck-receiver") return false;
  if (p.kind === "failing-messages") return p.connection != null && p.connection === root.connection;
  return p.kind === "slow-subscriber" && p.heading.startsWith("Workers of "); // they do the stuck worker's share too
}

/**
 * Returns the first problem of each cause. Its attribute "members" has all problems of that cause, and "effects" has the
 * problems that follow from them.
 * @param {import("./types.js").Entity[]} problems
 * @returns {import("./types.js").Entity[]}
 */
function groupProblems(problems) {
  const roots = problems.map((p) => problems.find((root) => followsFrom(p, root)));
  /** @type {Map<string, import("./types.js").Entity>} */
  const groups = new Map();
  for (const p of problems.filter((_, i) => !roots[i])) {
    if (!groups.has(groupOf(p))) groups.set(groupOf(p), { ...p, members: [], effects: [], folded: [] });
    groups.get(groupOf(p))?.members.push(p);
  }
  roots.forEach((root, i) => {
    if (root) groups.get(groupOf(roots[problems.indexOf(root)] ?? root))?.effects.push(problems[i]);
  });
  return [...groups.values()];
}

/**
 * Returns an entry for each card. Of many causes that follow a lost router or have one kind, it keeps only the first, whose
 * attribute "folded" has the others.
 * @param {import("./types.js").Entity[]} problems
 * @returns {import("./types.js").Entity[]}
 */
export function foldProblems(problems) {
  const all = groupProblems(problems);
  const lost = all.filter((p) => p.kind === "lost-router");
  const causes = foldInto(all, (p) => {
    const atSenders = p.kind === "no-receivers" || (p.kind === "failing-messages" && (p.cause || countOf(p) > 1));
    return lost.find((router) => atSenders && Math.abs(p.since - router.since) <= LOSS_SECONDS) ?? p;
  });
  return foldInto(causes, (p) => causes.find((first) => first.kind === p.kind && first.critical === p.critical));
}

/**
 * Moves problems under the head of their group, if that is large enough, and returns the rest.
 * @param {import("./types.js").Entity[]} list
 * @param {(p: import("./types.js").Entity) => import("./types.js").Entity} headOf
 */
function foldInto(list, headOf) {
  const heads = list.map(headOf), sizes = new Map();
  for (const head of heads) sizes.set(head, (sizes.get(head) ?? 0) + 1);
  return list.filter((p, i) => {
    const stays = heads[i] === p || sizes.get(heads[i]) <= MAX_UNFOLDED;
    if (!stays) heads[i].folded.push(p, ...p.folded.splice(0));
    return stays;
  });
}
