// Runs in the console's page, with made-up counters and times.
Promise.all(["history", "dispatch"].map((name) => import(`/console/${name}.js`))).then(([{ Deltas, History }, { deriveTraffic }]) => {
  let deltas = new Deltas();
  const increases = [100, 110, 3, 120, 1, 2, 7].map((count) => { // a dip, then a restart
    deltas.next();
    return deltas.of("c", count);
  });

  const history = new History();
  for (const [at, count] of [[0, 0], [1000, 40], [4000, 120], [100_000, 9999]]) {
    history.next(at);
    history.add("mesh", "sent", count);
  }

  // An interior router of Qpid Dispatch with a client, an edge router, a broker and a neighbour.
  const connections = ["normal", "edge", "route-container", "inter-router"].map((role) => ({ identity: role, role }));
  const links = [
    ["normal", "in", "M0q", 40], ["normal", "in", null, 7], ["normal", "out", "M1q", 20], ["normal", "in", "M0$management", 9],
    ["edge", "in", "M0q", 10], ["edge", "out", "M1q", 10], ["route-container", "out", "M0q", 5], ["inter-router", "in", null, 99],
  ];
  deltas = new Deltas();
  const [, rows] = [1, 2].map((poll) => {
    deltas.next();
    return deriveTraffic({ id: "A" }, {
      connections, addresses: [{ key: "M0q", deliveriesIngress: 57 * poll }],
      links: links.map(([connectionId, linkDir, owningAddr, n], identity) => ({ identity, connectionId, linkDir, owningAddr, deliveryCount: n * poll })),
    }, deltas);
  });
  const sums = ["senders", "receivers", "fromClients", "toClients", "toBrokers"].map((name) => `${name}=${rows.reduce((sum, r) => sum + (r[name] ?? 0), 0)}`);
  window.result = `deltas=${increases} rates=${history.rates("mesh", "sent").map((p) => p.value)} ${sums.join(" ")}`;
}, (err) => { window.result = `${err}`; });
true;
