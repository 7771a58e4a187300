// Sends each file of a directory, and deletes it once it is accepted. Usage: outbox.js DIRECTORY ADDRESS URL...
const fs = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");
const rhea = require("rhea");

const [directory, address, ...urls] = process.argv.slice(2);

/** @param {URL} url */
async function sendUntilDisconnected(url) {
  const connection = rhea.connect({
    host: url.hostname, port: Number(url.port || 5672), reconnect: false, idle_time_out: 15000,
    session_buffer_size: 100000, // by default, rhea stops 2,048 messages after one that is still being retried
  });
  const sender = connection.open_sender(address);
  /** @type {Map<import("rhea").Delivery, string>} */
  const inFlight = new Map(); // empty for each connection, so what had no outcome is resent
  sender.on("accepted", ({ delivery }) => fs.rmSync(`${directory}/${inFlight.get(delivery)}`, { force: true }));
  sender.on("settled", ({ delivery }) => inFlight.delete(delivery));
  let connected = true;
  for (const end of ["disconnected", "connection_close", "session_close", "sender_close"]) {
    connection.on(end, ({ error }) => {
      console.error(end, error?.message ?? sender.error ?? "");
      connected = false;
    });
  }
  while (connected) {
    const sent = new Set(inFlight.values());
    for (const name of fs.readdirSync(directory).sort()) {
      if (!name.endsWith(".msg") || sent.has(name) || !sender.sendable()) continue;
      const body = fs.readFileSync(`${directory}/${name}`, "utf8");
      inFlight.set(sender.send({ message_id: name, body, durable: true }), name);
    }
    await sleep(1000);
  }
  connection.close();
}

(async () => {
  for (let i = 0; ; i++) await sendUntilDisconnected(new URL(urls[i % urls.length]));
})();
