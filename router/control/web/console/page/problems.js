// What is wrong at any router of the mesh, worst first.

const NAMES = ["identity", "kind", "critical", "rank", "cause", "explains", "affectedType", "affected", "subject", "peers", "since", "heading", "text", "advice", "command", "address", "connectionId"];
/** Older routers give no rank. Of their problems, those that hold up no message come last. */
const UNRANKED = 1000, HARMLESS = ["refused-login", "crash", "certificate"];

const rank = (p) => p.rank ?? UNRANKED + HARMLESS.includes(p.kind);
const cause = (p) => p.cause ?? (p.kind === "lost-router" ? `lost-router/${p.subject}` : null);

/** Older routers give no address. The subject of these kinds is one. */
const ABOUT_ADDRESS = ["stuck-receiver", "no-receivers", "full-address", "slow-subscriber"];

/**
 * Adds the router, the address and the connection that a problem concerns.
 * @param {import("./types.js").Entity} p
 * @param {import("./types.js").Router} router
 */
function locate(p, router) {
  const id = p.connectionId ?? (p.affectedType?.endsWith(".connection") ? p.affected : null);
  return { ...p, router, address: p.address ?? (ABOUT_ADDRESS.includes(p.kind) ? p.subject : null), connection: id == null ? null : `${router.id}/${id}` };
}

/** Sets page.reports to what all routers report, and page.problems to one report for each cause. */
export async function findProblems(page) {
  const m = page.management;
  const answers = await m.each(page.routers, (r) => m.query(r, "problem", NAMES));
  const list = answers.flatMap(({ router, result }) => result?.map((p) => locate(p, router))
    ?? { kind: "silent-router", identity: "silent", router, critical: true, rank: -1, heading: `Router ${router.id} does not answer` });
  const lost = new Set(list.filter((p) => p.kind === "lost-router").map((p) => p.subject));
  // One cause is one problem: the first of its reports, unless it is only an effect of another.
  const covered = new Set(list.flatMap((p) => (p.explains ?? []).filter((effect) => effect !== p.cause)));
  page.reports = list.sort((a, b) => b.critical - a.critical || rank(a) - rank(b) || a.since - b.since);
  page.problems = list.filter((p) => {
    if (p.kind === "silent-router") return !lost.has(p.router.id);
    return cause(p) == null || (!covered.has(cause(p)) && covered.add(cause(p)));
  });
}
