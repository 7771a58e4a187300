import { h } from "../dom.js";
import { Table } from "../table.js";
import { recall, remember } from "../visit.js";

const LEVELS = ["trace", "debug", "info", "notice", "warning", "error", "critical"];
const LINES = 500; // of each router

const lowestLevel = () => recall("level") ?? "info";
const table = new Table([
  { title: "Time", value: (l) => l.time, show: (l) => new Date(1000 * l.time).toLocaleString("en-GB"), numeric: true },
  { title: "Router", value: (l) => l.router.id },
  { title: "Level", value: (l) => l.level, show: (l) => h("span", { class: l.rank > 4 ? "severe" : l.rank === 4 ? "mild" : null }, l.level) },
  { title: "Module", value: (l) => l.module },
  { title: "Message", value: (l) => l.text },
], "-Time");

export default {
  title: "Log",
  every: 3,

  async load(page) {
    const answers = await page.management.each(page.routers, (r) => page.management.log(r, LINES));
    return answers.flatMap(({ router, result }) => (result ?? []).map(([module, level, text, , , time], i) => (
      { router, module, level, rank: LEVELS.indexOf(level), text, time: time + i / 1e6 })));
  },

  render: (lines, page) => [
    h("h1", {}, "Log"),
    h("div", { class: "row" }, table.search(page, "Search the log"),
      h("label", {}, "Lowest level ", h("select", { onchange: (e) => { remember("level", e.target.value); page.draw(); } },
        LEVELS.map((l) => h("option", { value: l, selected: l === lowestLevel() }, l))))),
    table.render(lines.filter((l) => l.rank >= LEVELS.indexOf(lowestLevel())), page),
  ],
};
