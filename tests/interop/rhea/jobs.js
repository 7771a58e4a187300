// The rhea producer of TestApplications_WorkQueue in tests/java. It ignores outcomes, which is the default.
const readline = require("node:readline");
const rhea = require("rhea");

const to = process.env.APP_TARGET;
const url = new URL(process.env.APP_URL ?? "");
const connection = rhea.connect({ host: url.hostname, port: Number(url.port) });
const named = connection.open_sender(to);

readline.createInterface({ input: process.stdin }).on("line", (line) => {
  const [link, body] = line.split(" ");
  (link === "named" ? named : connection).send({ to, body });
});
