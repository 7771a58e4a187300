// The rhea producer of TestApplications_WorkQueue in tests/java. It ignores outcomes, which is the default.
// TestDefaultsKeepMessages also runs it as a consumer.
const readline = require("node:readline");
const rhea = require("rhea");

const { APP_SOURCE: source, APP_TARGET: to } = process.env;
const url = new URL(process.env.APP_URL ?? "");
const connection = rhea.connect({ host: url.hostname, port: Number(url.port) });

if (source) {
  connection.open_receiver(source);
  connection.on("message", (context) => console.log(`received ${context.message.body}`));
  process.on("SIGTERM", () => connection.close());
} else {
  const named = connection.open_sender(to);
  readline.createInterface({ input: process.stdin }).on("line", (line) => {
    const [link, body] = line.split(" ");
    (link === "named" ? named : connection).send({ to, body });
  });
}
