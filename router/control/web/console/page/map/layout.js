// Where the parts of the map go, in pixels.
//
// Routers and brokers are boxes in columns, with their text inside. Every line joins two boxes of the same column or
// of adjacent columns and stays in the gutter beside them, so it cannot pass behind a third box.
//
//   edge routers, brokers | interior routers | interior routers | edge routers, brokers

/** @typedef {{x: number, y: number}} Point */
/** @typedef {Point & {width: number, height: number}} Rect */
/** @typedef {Rect & {id: string, kind: string, column: number, neighbours: Box[]}} Box */
/** @typedef {{id: string, kind: string}} Node */

const BOX_HEIGHT = 44, MIN_BOX_WIDTH = 104, MAX_BOX_WIDTH = 160;
/** The height of a row of interior routers, which leaves room for a line between them, and that of other rows. */
const INTERIOR_ROW = 104, ROW = 54;
const MARGIN = 8, MAX_GUTTER = 190;
/** A narrower map has two columns. */
const WIDE = 760;
/** Every line has this many segments. */
export const SEGMENTS = 32;
const LABEL_HEIGHT = 16;

const collator = new Intl.Collator("en", { numeric: true });
const byId = (/** @type {Node} */ a, /** @type {Node} */ b) => collator.compare(a.id, b.id);
const isInterior = (/** @type {Node} */ n) => n.kind === "interior";
const sum = (/** @type {number[]} */ values) => values.reduce((a, b) => a + b, 0);

/**
 * Returns a box for each node and a line from a to b for each edge, in the order given.
 * @param {Node[]} nodes
 * @param {{a: Node, b: Node}[]} edges
 * @param {number} width
 */
export function layOut(nodes, edges, width) {
  /** @type {Box[]} */
  const boxes = nodes.map(({ id, kind }) => ({ id, kind, neighbours: [], column: 0, x: 0, y: 0, width: 0, height: BOX_HEIGHT }));
  const named = Object.fromEntries(boxes.map((box) => [box.id, box]));
  const pairs = edges.map(({ a, b }) => [named[a.id], named[b.id]]);
  for (const [a, b] of pairs) {
    a.neighbours.push(b);
    b.neighbours.push(a);
  }
  for (const box of boxes) box.neighbours.sort(byId);
  const height = placeRows(assignColumns([...boxes].sort(byId), width >= WIDE));
  const gutter = placeColumns(boxes, width);
  return { boxes, lines: routeLines(boxes, pairs, gutter), width, height };
}

/**
 * Returns the connected components, each in depth-first order, which keeps neighbours together.
 * @param {Box[]} boxes
 * @param {(a: Box, b: Box) => boolean} joins Whether an edge counts.
 */
function components(boxes, joins = () => true) {
  const unseen = new Set(boxes);
  /** @type {(box: Box) => Box[]} */
  const visit = (box) => (unseen.delete(box) ? [box, ...box.neighbours.filter((n) => joins(box, n)).flatMap(visit)] : []);
  return boxes.map(visit).filter((component) => component.length > 0);
}

/**
 * Divides a list where the weights of its two parts are closest.
 * @param {Box[][]} groups
 * @param {(group: Box[]) => number} weight
 */
function halve(groups, weight) {
  let rest = sum(groups.map(weight)) / 2, count = 0;
  while (count < groups.length && weight(groups[count]) / 2 <= rest) rest -= weight(groups[count++]);
  return [groups.slice(0, count), groups.slice(count)];
}

/**
 * Returns the halves of the map, each with its clusters from top to bottom. A cluster is the interior routers that
 * share edge routers or brokers, together with those.
 * @param {Box[]} boxes
 * @param {boolean} wide
 */
function assignColumns(boxes, wide) {
  const degree = (/** @type {Box} */ box) => box.neighbours.filter(isInterior).length;
  const interior = components(boxes.filter(isInterior).sort((a, b) => degree(a) - degree(b))).flat();
  const position = (/** @type {Box[]} */ branch) => {
    const uplinks = branch.flatMap((box) => box.neighbours.filter(isInterior));
    return sum(uplinks.map((box) => interior.indexOf(box))) / Math.max(1, uplinks.length);
  };
  // A branch is a broker, or an edge router with its brokers.
  const outer = ["edge", "broker"].flatMap((kind) => boxes.filter((box) => box.kind === kind));
  const branches = components(outer).sort((a, b) => position(a) - position(b));
  const ordered = [...interior, ...branches.flat()];
  const clusters = components(ordered, (a, b) => !isInterior(a) || !isInterior(b)).map((c) => ordered.filter((box) => c.includes(box)));

  for (const box of boxes) box.column = isInterior(box) ? 2 : 3;
  if (!wide) return [clusters];
  if (clusters.length === 1) {
    const [left] = halve(components(outer), (branch) => branch.length);
    for (const box of left.flat()) box.column = 1;
    return [clusters];
  }
  const [left, right] = halve(clusters, clusterHeight);
  for (const box of left.flat()) box.column = isInterior(box) ? 1 : 0;
  return [left, right.reverse()]; // a ring runs down one side and up the other
}

/** @param {Box[]} boxes */
const columnsOf = (boxes) => [0, 1, 2, 3].map((i) => boxes.filter((box) => box.column === i)).filter((column) => column.length > 0);

/** @param {Box} box */
const rowHeight = (box) => (isInterior(box) || !box.neighbours.every(isInterior) ? INTERIOR_ROW : ROW);

/** @param {Box[]} cluster */
const clusterHeight = (cluster) => Math.max(...columnsOf(cluster).map((column) => sum(column.map(rowHeight)))) + 2 * MARGIN;

/**
 * Spreads each cluster over its share of the map's height, which it returns.
 * @param {Box[][][]} halves
 */
function placeRows(halves) {
  const heights = halves.map((clusters) => sum(clusters.map(clusterHeight))), height = Math.max(...heights);
  halves.forEach((clusters, i) => {
    let top = 0;
    for (const cluster of clusters) {
      const share = (clusterHeight(cluster) * height) / heights[i];
      for (const column of columnsOf(cluster)) {
        const stretch = (share - 2 * MARGIN) / sum(column.map(rowHeight));
        let y = top + MARGIN;
        for (const box of column) {
          box.y = Math.round(y + (stretch * rowHeight(box) - BOX_HEIGHT) / 2);
          y += stretch * rowHeight(box);
        }
      }
      top += share;
    }
  });
  return height;
}

/**
 * Centres the columns that are in use, and returns the width of a gutter.
 * @param {Box[]} boxes
 * @param {number} width
 */
function placeColumns(boxes, width) {
  const columns = columnsOf(boxes), count = columns.length, room = width - (width < WIDE ? 2 : 6) * MARGIN;
  const arcs = columns[0]?.filter(isInterior).length > 2 && columns[0][0].column === 2 ? 0.5 : 0; // half a gutter, on the left
  const boxWidth = Math.round(Math.max(MIN_BOX_WIDTH, Math.min(MAX_BOX_WIDTH, room / (1.7 * count - 0.7 + arcs))));
  const gutter = Math.min(MAX_GUTTER, (room - count * boxWidth) / Math.max(1, count - 1 + arcs));
  const left = (width - count * boxWidth - (count - 1 - arcs) * gutter) / 2;
  columns.forEach((column, i) => {
    for (const box of column) Object.assign(box, { x: Math.round(left + i * (boxWidth + gutter)), width: boxWidth });
  });
  return gutter;
}

/**
 * @param {Box[]} boxes
 * @param {Box[][]} pairs
 * @param {number} gutter
 * @returns {Point[][]}
 */
function routeLines(boxes, pairs, gutter) {
  const rows = new Map(columnsOf(boxes).flatMap((column) => column.sort((a, b) => a.y - b.y).map((box, row) => [box, row])));
  const distance = (/** @type {Box} */ a, /** @type {Box} */ b) => Math.abs((rows.get(a) ?? 0) - (rows.get(b) ?? 0));

  /** @type {(from: Box, to: Box) => number} Where a line leaves its box: -1 left, 1 right, 0 top or bottom. */
  const side = (from, to) => {
    if (from.column !== to.column) return Math.sign(to.column - from.column);
    if (distance(from, to) === 1) return 0;
    return from.column < 2 ? 1 : -1;
  };

  /** @type {(from: Box, to: Box) => Point} Each line has its own point on the side, in an order that avoids crossings. */
  const port = (from, to) => {
    const s = side(from, to), x = from.x + (from.width * (1 + s)) / 2;
    if (s === 0) return { x, y: to.y > from.y ? from.y + BOX_HEIGHT : from.y };
    const slope = (/** @type {Box} */ n) => (n.column === from.column ? 1e9 / (n.y - from.y) : n.y - from.y);
    const others = from.neighbours.filter((n) => side(from, n) === s), above = others.filter((n) => slope(n) < slope(to)).length;
    return { x, y: from.y + (BOX_HEIGHT * (above + 1)) / (others.length + 1) };
  };

  return pairs.map(([a, b]) => {
    const start = port(a, b), end = port(b, a);
    const reach = a.column === b.column ? 0.72 * gutter * (1 - 1.3 / distance(a, b)) : 0.4 * gutter;
    return bezier([start, { x: start.x + side(a, b) * reach, y: start.y }, { x: end.x + side(b, a) * reach, y: end.y }, end]);
  });
}

/** @param {Point[]} controls of a cubic curve */
function bezier(controls) {
  return Array.from({ length: SEGMENTS + 1 }, (_, i) => {
    const t = i / SEGMENTS, u = 1 - t, weights = [u ** 3, 3 * u * u * t, 3 * u * t * t, t ** 3];
    return { x: sum(controls.map((p, j) => weights[j] * p.x)), y: sum(controls.map((p, j) => weights[j] * p.y)) };
  });
}

/**
 * Finds a place beside each line for its label. A label that would touch anything else gets none.
 * @param {ReturnType<typeof layOut>} map
 * @param {number[]} widths of the labels, by line; 0 for none
 * @returns {(Rect | undefined)[]}
 */
export function placeLabels({ boxes, lines, width, height }, widths) {
  /** @type {Rect[]} */
  const taken = [...boxes];
  const segments = lines.map((line) => line.slice(1).map((p, i) => spanning(p, line[i])));
  return lines.map((line, i) => {
    if (!widths[i]) return undefined;
    // A label keeps further from other lines than from its own, so that it is clear whose it is.
    const place = besideLine(line, widths[i]).find((r) => r.x >= 0 && r.y >= 0 && r.x + r.width <= width && r.y + r.height <= height
      && !taken.some((other) => overlap(r, other, 2))
      && !segments.some((list, j) => list.some((s) => overlap(r, s, i === j ? 3 : 10))));
    if (place) taken.push(place);
    return place;
  });
}

/**
 * Returns the places to try for a label, best first.
 * @param {Point[]} line
 * @param {number} width
 */
function besideLine(line, width) {
  const directions = [[0, -1], [1, 0], [0, 1], [-1, 0], [1, -1], [-1, -1], [1, 1], [-1, 1]];
  return [4, 3, 5, 2, 6, 1, 7].flatMap((eighths) => directions.map(([dx, dy]) => {
    const { x, y } = line[(SEGMENTS * eighths) / 8], gap = dx && dy ? 6 : 9;
    return { x: x + dx * gap + ((dx - 1) * width) / 2, y: y + dy * gap + ((dy - 1) * LABEL_HEIGHT) / 2, width, height: LABEL_HEIGHT };
  }));
}

/** @type {(p: Point, q: Point) => Rect} */
const spanning = (p, q) => ({ x: Math.min(p.x, q.x), y: Math.min(p.y, q.y), width: Math.abs(p.x - q.x), height: Math.abs(p.y - q.y) });

/** @type {(a: Rect, b: Rect, gap: number) => boolean} */
const overlap = (a, b, gap) => a.x < b.x + b.width + gap && b.x < a.x + a.width + gap && a.y < b.y + b.height + gap && b.y < a.y + a.height + gap;
