// The rhea receiver of TestBrokenUpload: node sizes.js URL SOURCE. It prints the size of each body.
const rhea = require("rhea");

const url = new URL(process.argv[2]);
const connection = rhea.connect({ host: url.hostname, port: Number(url.port), reconnect: false });
connection.open_receiver({ source: process.argv[3], credit_window: 1 });
connection.on("message", (context) => console.log(String(context.message.body.content.length)));
