// Runs in the console's page. Draws seeded random meshes at several widths, and measures what the browser rendered.
import("/console/map/draw.js").then(async ({ drawMap }) => {
  function randomGraph(seed) {
    const random = (n) => {
      seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0;
      return (seed >>> 8) % n;
    };
    const nodes = new Map(), edges = new Map();
    const add = (kind, count) => Array.from({ length: count }, () => {
      const node = { id: `${"W".repeat(random(3) * random(20))}${nodes.size}`, kind, level: "good" };
      nodes.set(node.id, node);
      return node;
    });
    const connect = (list, peers, max) => {
      for (const a of list) {
        for (let n = random(10) && 1 + random(max); n > 0; n--) { // one in ten is cut off
          const b = peers[random(peers.length)];
          if (b && a !== b) edges.set([a.id, b.id].sort().join(), { a, b, forward: random(2) * random(99999), backward: random(2), cost: random(3), bytesPerSecond: 0 });
        }
      }
    };
    const interior = add("interior", random([3, 7, 31][random(3)])), edge = add("edge", random([4, 25][random(2)]));
    connect(interior, interior, 1 + random(4));
    connect(edge, interior, 1 + random(3));
    connect(add("broker", 1 + random(4)), [...interior, ...edge], 1 + random(3));
    return { nodes, edges };
  }

  const inside = (r, x, y, margin) => x > r.left - margin && x < r.right + margin && y > r.top - margin && y < r.bottom + margin;
  const contains = (a, b) => inside(a, b.left, b.top, 1) && inside(a, b.right, b.bottom, 1);
  const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;

  // Returns a path's points on the screen, at most two pixels apart.
  function pointsOf(path) {
    const matrix = path.getScreenCTM();
    const corners = path.getAttribute("d").slice(1).split("L").map((p) => new DOMPoint(...p.split(" ")).matrixTransform(matrix).toJSON());
    return corners.flatMap((p, i) => {
      const q = corners[i + 1] ?? p, steps = 1 + Math.floor(Math.hypot(q.x - p.x, q.y - p.y) / 2);
      return Array.from({ length: steps }, (_, s) => [p.x + ((q.x - p.x) * s) / steps, p.y + ((q.y - p.y) * s) / steps]);
    });
  }

  function fault(svg, graph) {
    const rects = (selector) => [...svg.querySelectorAll(selector)].map((e) => e.getBoundingClientRect().toJSON());
    const frame = svg.getBoundingClientRect().toJSON(), boxes = rects(".node rect"), obstacles = [...boxes, ...rects(":scope > text")];
    const nodes = [...graph.nodes.values()], paths = svg.querySelectorAll(".line path:first-child");
    if (!obstacles.every((r) => contains(frame, r))) return "a box or label is outside the map";
    if (obstacles.some((a) => obstacles.some((b) => a !== b && overlap(a, b)))) return "boxes or labels overlap";
    if (!rects(".node text").every((r, i) => contains(boxes[i >> 1], r))) return "a text is outside its box";
    for (const [i, { a, b }] of [...graph.edges.values()].entries()) {
      const points = pointsOf(paths[i]), from = boxes[nodes.indexOf(a)], to = boxes[nodes.indexOf(b)];
      const touches = (r) => points.some((p) => inside(r, p[0], p[1], r === from || r === to ? -2 : 1));
      if (!inside(from, ...points[0], 1) || !inside(to, ...points.at(-1), 1)) return `line ${i} misses its ends`;
      if (!points.every((p) => inside(frame, ...p, 0))) return `line ${i} leaves the map`;
      if (obstacles.some(touches)) return `line ${i} touches obstacle ${obstacles.findIndex(touches)}`;
    }
    return "";
  }

  const main = document.getElementById("main"), faults = [];
  let labels = 0;
  for (let seed = 1; seed <= 200; seed++) {
    main.style.width = `${[335, 390, 700, 810, 1080][seed % 5]}px`;
    const graph = randomGraph(seed), svg = main.appendChild(drawMap(graph)), found = fault(svg, graph);
    if (found) faults.push(`seed ${seed}: ${found}`);
    labels += svg.querySelectorAll(":scope > text").length;
    svg.remove();
    await new Promise((resolve) => { setTimeout(resolve); });
  }
  if (labels < 600) faults.push(`only ${labels} labels were placed`);
  window.result = faults.join("\n") || "ok";
}).catch((err) => { window.result = err.stack; });
true;
