// The rhea application of TestApplications in tests/java. Its connections reconnect by default.
const readline = require("node:readline");
const rhea = require("rhea");

const settings = process.argv.slice(2);
const { APP_PORT, APP_SOURCE, APP_TARGET } = process.env;

function connect() {
  return rhea.connect({ transport: "tls", host: "localhost", port: Number(APP_PORT) });
}

const worker = connect();
const replies = worker.open_sender({ target: { address: "" } });
worker.open_receiver(APP_SOURCE);
worker.on("message", ({ message: { body, reply_to } }) => {
  console.log("received", body);
  if (reply_to) setTimeout(() => replies.send({ to: reply_to, body }), body.startsWith("slow") ? 6000 : 0);
});

const requester = connect();
const answers = requester.open_receiver({ source: { address: "", dynamic: true } });
let sender = requester.open_sender(APP_TARGET);
const bodies = new WeakMap(); // of the deliveries of "send"
requester.on("accepted", ({ delivery }) => bodies.has(delivery) && console.log("done", bodies.get(delivery)));
requester.on("message", ({ message }) => console.log("done", message.body));

/**
 * Calls open after a pause. rhea can forget a link that is opened while it is disconnected.
 * @param {import("rhea").Connection} connection
 * @param {() => void} open
 */
function reopen(connection, open) {
  setTimeout(() => (connection.is_open() ? open() : reopen(connection, open)), 1000);
}

if (settings.includes("receiver_error")) {
  worker.on("receiver_error", () => reopen(worker, () => worker.open_receiver(APP_SOURCE)));
}
if (settings.includes("sender_error")) {
  requester.on("sender_error", () => reopen(requester, () => (sender = requester.open_sender(APP_TARGET))));
}

/** @param {string} body */
function sendAndClose(body) {
  const connection = connect();
  connection.open_sender(APP_TARGET).once("sendable", (context) => {
    context.sender.send({ body });
    connection.close();
  });
  connection.on("connection_close", () => console.log("done", body));
}

readline.createInterface({ input: process.stdin }).on("line", (line) => {
  const [command, body] = line.split(" ");
  const message = { body, durable: settings.includes("durable: true") };
  if (command === "close") sendAndClose(body);
  else if (!sender.is_open() || !sender.sendable()) console.error("no credit for", body);
  else if (command === "send") bodies.set(sender.send(message), body);
  else sender.send({ ...message, reply_to: answers.source?.address });
});
