// Draws the way of a stored queue's jobs: from their senders, through the disks of those senders' routers, to the workers.

import { h } from "./dom.js";
import { linkTo } from "./parts.js";
import { bytes, many, number } from "./words.js";

/** @typedef {import("./types.js").Content} Content */
/** @typedef {{router: string, jobs: number, bytes: number, full: boolean}} Disk */

/** The disks that are drawn. The others are added up. */
const MAX_DISKS = 6;

/**
 * @param {Content} title
 * @param {Content} figure
 * @param {Content} [remark]
 */
const stage = (title, figure, remark) => h("div", { class: "stage" }, h("small", { class: "quiet" }, title), h("strong", {}, figure), remark);

/** @param {Disk} disk */
function diskStage({ router, jobs, bytes: size, full }) {
  const remark = full ? h("small", { class: "severe" }, `${bytes(size)}; full or failing, so senders wait`) : h("small", {}, bytes(size));
  return stage(["Disk of ", linkTo("router", router)], many(jobs, "job"), remark);
}

/**
 * Returns nothing unless some router stores jobs of the address.
 * @param {import("./types.js").Entity} a
 */
export function disksCard(a) {
  /** @type {Disk[]} */
  const disks = [...a.disks ?? []].sort((x, y) => Number(y.full) - Number(x.full) || y.jobs - x.jobs || x.router.localeCompare(y.router));
  const others = disks.slice(MAX_DISKS);
  return disks.length > 0 && h("section", { class: "card disks" }, h("h2", {}, "Stored jobs"),
    h("div", { class: "stages" },
      h("div", {}, stage("Senders", number(a.senders))),
      h("div", {}, disks.slice(0, MAX_DISKS).map(diskStage),
        others.length > 0 && stage(many(others.length, "other disk"), many(others.reduce((sum, disk) => sum + disk.jobs, 0), "job"))),
      h("div", {}, stage("Workers", number(a.receivers), h("small", {}, `${many(a.unsettled, "job")} in progress`)))));
}
