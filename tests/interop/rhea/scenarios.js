// Scenarios of rhea against a router:
//
//     node scenarios.js NAME URL [KEY=VALUE ...]
//
// Exit status 0 if what should happen has happened.
'use strict';

const assert = require('assert');
const crypto = require('crypto');
const fs = require('fs');
const readline = require('readline');
const rhea = require('rhea');

const [name, text, ...pairs] = process.argv.slice(2);
const url = new URL(text);
const options = Object.fromEntries(pairs.map((p) => [p.slice(0, p.indexOf('=')), p.slice(p.indexOf('=') + 1)]));

const timer = setTimeout(() => fail(new Error('timed out')), 30000);

function fail(err) {
    console.error(err.stack || err);
    process.exit(1);
}
process.on('uncaughtException', fail);

function done(connection) {
    clearTimeout(timer);
    connection.close();
    connection.once('connection_close', () => {
        console.log('ok');
        process.exit(0);
    });
}

// where says how the router is reached: a host and port, or over a WebSocket with
// the subprotocols that rhea's own examples offer.
function where() {
    if (!url.protocol.startsWith('ws')) {
        return { host: url.hostname, port: Number(url.port) };
    }
    const socket = rhea.websocket_connect(require('ws'));
    const security = options.ca ? { ca: [fs.readFileSync(options.ca)] } : {};
    return { connection_details: socket(text, ['binary', 'AMQPWSB10', 'amqp'], security) };
}

function connect(more) {
    const container = rhea.create_container({ id: 'rhea-' + process.pid });
    container.on('error', fail);
    const connection = container.connect(Object.assign({ reconnect: false }, where(), more));
    connection.on('disconnected', (c) => fail(c.error || new Error('disconnected')));
    connection.on('connection_error', (c) => fail(c.connection.error));
    return connection;
}

const batch = 20;
const drainDeadline = 500; // milliseconds for which a drain waits for other routers

const scenarios = {
    // A line of input with a source starts a worker that prints each message, and the next line stops it.
    worker() {
        clearTimeout(timer);
        let stop;
        readline.createInterface({ input: process.stdin }).on('line', (line) => {
            if (line === 'stop') stop();
            else stop = work(line);
        }).on('close', () => process.exit(0));
    },

    send_receive() {
        const connection = connect();
        const count = 100;
        let sent = 0, received = 0, accepted = 0;
        const receiver = connection.open_receiver('rhea.queue');
        receiver.on('receiver_open', () => {
            const sender = connection.open_sender('rhea.queue');
            sender.on('sendable', () => {
                while (sender.sendable() && sent < count) {
                    sender.send({
                        message_id: 'm' + sent, subject: 's', durable: true, priority: 7,
                        application_properties: { k: sent }, message_annotations: { 'x-opt-a': 'b' },
                        body: { n: sent++, text: 'äöü' },
                    });
                }
            });
            sender.on('accepted', () => { if (++accepted === count) { assert.strictEqual(received, count); done(connection); } });
        });
        receiver.on('message', (c) => {
            assert.deepStrictEqual(c.message.body, { n: received, text: 'äöü' });
            assert.strictEqual(c.message.message_id, 'm' + received);
            assert.strictEqual(c.message.application_properties.k, received);
            assert.strictEqual(c.message.message_annotations['x-opt-a'], 'b');
            assert.strictEqual(c.message.priority, 7);
            assert.strictEqual(c.message.durable, true);
            received++;
        });
    },

    anonymous() {
        const connection = connect();
        const addresses = ['rhea.x', 'rhea.y'];
        const got = [];
        let open = 0, sent = false;
        for (const address of addresses) {
            const receiver = connection.open_receiver(address);
            receiver.on('message', (c) => { assert.strictEqual(c.message.body, address); got.push(address); });
            receiver.on('receiver_open', () => {
                if (++open < addresses.length) return;
                const sender = connection.open_sender({ target: {} });
                let at = 0;
                const all = addresses.concat('rhea.nobody');
                const next = () => { const to = all[at++]; sender.send({ to, body: to }); };
                sender.on('sendable', () => { if (!sent) { sent = true; next(); } });
                sender.on('accepted', () => { assert(at <= addresses.length, 'a message for nobody was accepted'); next(); });
                sender.on('released', () => {
                    assert.strictEqual(at, all.length);
                    assert.deepStrictEqual(got, addresses);
                    done(connection);
                });
            });
        }
    },

    request_response() {
        const connection = connect();
        const count = 10;
        let n = 0;
        const answers = connection.open_sender({ target: {} });
        const service = connection.open_receiver('rhea.service');
        service.on('message', (c) => answers.send({ to: c.message.reply_to, correlation_id: c.message.correlation_id, body: 'answer' }));
        service.on('receiver_open', () => {
            const replies = connection.open_receiver({ source: { dynamic: true } });
            const requests = connection.open_sender('rhea.service');
            const ask = () => requests.send({ reply_to: replies.source.address, correlation_id: n, body: 'request' });
            replies.on('receiver_open', () => { assert(replies.source.address); ask(); });
            replies.on('message', (c) => {
                assert.strictEqual(c.message.correlation_id, n);
                assert.strictEqual(c.message.body, 'answer');
                if (++n === count) done(connection); else ask();
            });
        });
    },

    drain() {
        const connection = connect();
        let received = 0;
        const receiver = connection.open_receiver({ source: 'rhea.drain', credit_window: 0 });
        receiver.on('message', () => received++);
        receiver.on('receiver_drained', () => {
            assert.strictEqual(received, 1);
            assert.strictEqual(receiver.credit, 0);
            done(connection);
        });
        receiver.on('receiver_open', () => {
            const sender = connection.open_sender('rhea.drain');
            sender.once('sendable', () => {
                sender.send({ body: 'waiting' });
                // The answer to a later attach shows that the message has arrived.
                setImmediate(() => connection.open_sender('rhea.drain').once('sender_open', () => {
                    receiver.drain = true;
                    receiver.add_credit(10);
                }));
            });
        });
    },

    transactions() {
        const connection = connect();
        // What rhea has no words for: the descriptor of a coordinator.
        const types = rhea.types;
        const sender = connection.open_sender({ target: {} });
        sender.local.attach.target = types.described(types.wrap_ulong(0x30), types.wrap_list([]));
        sender.on('sender_error', () => fail(sender.error));
        sender.once('sendable', () => done(connection));
    },

    presettled() {
        const connection = connect();
        const count = 5000;
        let sent = 0, received = 0;
        const receiver = connection.open_receiver({ source: 'rhea.presettled', snd_settle_mode: 1 });
        receiver.on('receiver_open', () => {
            const sender = connection.open_sender({ target: 'rhea.presettled', snd_settle_mode: 1 });
            sender.on('sendable', () => { while (sender.sendable() && sent < count) sender.send({ body: sent++ }); });
        });
        receiver.on('message', (c) => {
            assert.strictEqual(c.message.body, received);
            assert.strictEqual(c.delivery.remote_settled, true);
            if (++received === count) done(connection);
        });
    },

    large() {
        const connection = connect({ max_frame_size: 65536 });
        const body = Buffer.alloc(64 << 20, crypto.randomBytes(1 << 20));
        const sum = (b) => crypto.createHash('sha256').update(b).digest('hex');
        let received = false, sent = false;
        const receiver = connection.open_receiver('rhea.large');
        receiver.on('receiver_open', () => {
            const sender = connection.open_sender('rhea.large');
            sender.on('sendable', () => {
                if (sent) return;
                sent = true;
                sender.send({ body: rhea.message.data_section(body) });
            });
            sender.on('accepted', () => { assert(received); done(connection); });
        });
        receiver.on('message', (c) => {
            const got = c.message.body.content;
            assert.strictEqual(got.length, body.length);
            assert.strictEqual(sum(got), sum(body));
            received = true;
        });
    },

    outcomes() {
        const connection = connect();
        const seen = [];
        const names = ['accepted', 'rejected', 'released', 'modified'];
        let at = 0, started = false;
        const receiver = connection.open_receiver({ source: 'rhea.outcomes', autoaccept: false });
        receiver.on('message', (c) => {
            switch (c.message.body) {
            case 'accepted': return c.delivery.accept();
            case 'rejected': return c.delivery.reject({ condition: 'test:unwanted', description: 'not this one', info: { line: 7 } });
            case 'released': return c.delivery.release();
            case 'modified': return c.delivery.modified({ delivery_failed: true, undeliverable_here: true, message_annotations: { 'x-opt-why': 'busy' } });
            }
        });
        receiver.on('receiver_open', () => {
            const sender = connection.open_sender({ target: 'rhea.outcomes', treat_modified_as_released: false });
            const next = () => { if (at < names.length) sender.send({ body: names[at++] }); else { assert.deepStrictEqual(seen, names); done(connection); } };
            const saw = (n) => { assert.strictEqual(n, names[at - 1]); seen.push(n); next(); };
            sender.on('sendable', () => { if (!started) { started = true; next(); } });
            sender.on('accepted', () => saw('accepted'));
            sender.on('rejected', (c) => {
                const e = c.delivery.remote_state.error;
                assert.strictEqual(e.condition, 'test:unwanted');
                assert.strictEqual(e.description, 'not this one');
                assert.deepStrictEqual(e.info, { line: 7 });
                saw('rejected');
            });
            sender.on('released', () => saw('released'));
            sender.on('modified', (c) => {
                const m = c.delivery.remote_state;
                assert.strictEqual(m.delivery_failed, true);
                assert.strictEqual(m.undeliverable_here, true);
                assert.strictEqual(m.message_annotations['x-opt-why'], 'busy');
                saw('modified');
            });
        });
    },

    tls_external() {
        exchange(connect({
            transport: 'tls', ca: [fs.readFileSync(options.ca)], cert: fs.readFileSync(options.cert), key: fs.readFileSync(options.key),
            servername: 'localhost', enable_sasl_external: true,
        }));
    },

    // Sends a message each 2 ms to one router and receives them from another, until standard input ends. It
    // reconnects by itself. What it was told is accepted must have arrived.
    steady() {
        clearTimeout(timer);
        const address = 'steady.rhea', from = new URL(options.from);
        const accepted = new Set(), got = new Set(), open = new Map();
        let sent = 0, last = 0, silence = 0, ending = 0;
        const reach = (u) => {
            const connection = rhea.create_container().connect({ host: u.hostname, port: Number(u.port), reconnect: true });
            return connection.on('disconnected', () => {}); // it comes back
        };
        const receiver = reach(from).open_receiver({ source: address, credit_window: 100 });
        const sender = reach(url).open_sender(address);
        receiver.on('message', (c) => {
            const now = Date.now();
            silence = Math.max(silence, last ? now - last : 0);
            last = now;
            got.add(c.message.body);
        });
        sender.on('accepted', (c) => accepted.add(open.get(c.delivery)));
        process.stdin.on('end', () => { ending = Date.now(); }).resume();
        setInterval(() => {
            if (!ending) {
                if (sender.sendable()) {
                    open.set(sender.send({ body: ++sent }), sent);
                }
                return;
            }
            const missing = [...accepted].filter((n) => !got.has(n));
            if (missing.length === 0 || Date.now() - ending > 30000) {
                assert.deepStrictEqual(missing, [], 'accepted, but not received');
                console.log(`${sent} sent, ${accepted.size} accepted, longest silence ${silence / 1000} s\nok`);
                process.exit(0);
            }
        }, 2);
    },

    plain() { exchange(connect({ username: options.user, password: options.password })); },

    plain_wrong() {
        const container = rhea.create_container();
        const connection = container.connect(Object.assign({ reconnect: false, username: options.user, password: 'wrong' }, where()));
        connection.on('connection_open', () => fail(new Error('a wrong password was accepted')));
        container.on('error', (e) => ended(e));
        connection.on('connection_error', () => ended(connection.error));
        connection.on('disconnected', (c) => ended(c.error));
        function ended(e) {
            assert.match(String(e && (e.condition || e.message || e)), /authent|unauthorized/i);
            console.log('ok');
            process.exit(0);
        }
    },

    send_and_close() {
        const connection = connect();
        const sender = connection.open_sender({ target: 'q', snd_settle_mode: 1 });
        sender.once('sendable', () => {
            for (let i = 0; i < batch; i++) sender.send({ body: i });
            done(connection);
        });
    },

    burst_after_large() {
        const connection = connect();
        const sender = connection.open_sender('q');
        let accepted = 0;
        sender.once('sendable', () => sender.send({ body: Buffer.alloc(1000000) }));
        sender.once('accepted', () => {
            assert.ok(sender.credit >= batch, 'credit ' + sender.credit);
            for (let i = 0; i < batch; i++) sender.send({ body: i });
        });
        sender.on('accepted', () => { if (++accepted > batch) done(connection); });
    },

    steady_presettled() {
        const connection = connect();
        const sender = connection.open_sender({ target: 'q', snd_settle_mode: 1 });
        let sent = 0;
        sender.on('sender_close', () => fail(new Error('the link was detached')));
        const ticker = setInterval(() => {
            assert.ok(sender.credit >= 0, 'credit ' + sender.credit);
            if (sender.sendable()) sender.send({ body: sent++ });
            if (sent === Number(options.count)) {
                clearInterval(ticker);
                done(connection);
            }
        }, 2);
    },

    // The first message shows that the edge router knows of the backlog. After that,
    // a poll may come back empty only at the deadline, as on an overloaded machine.
    poll() {
        const connection = connect();
        const receiver = connection.open_receiver({ source: 'q', credit_window: 0 });
        let received = 0, before, began;
        const poll = () => {
            [before, began] = [received, performance.now()];
            receiver.drain = true;
            receiver.add_credit(1);
        };
        receiver.on('receiver_open', poll);
        receiver.on('message', () => received++);
        receiver.on('receiver_drained', () => {
            const late = performance.now() - began >= drainDeadline;
            assert.ok(received > before || received === 0 || late, `poll ${received} is empty`);
            if (received > batch) done(connection);
            else poll();
        });
    },

    early_rejection() {
        const connection = connect();
        const sender = connection.open_sender('q');
        sender.once('sendable', () => sender.send({ body: Buffer.alloc(8 << 20) }));
        sender.once('rejected', (c) => {
            assert.strictEqual(c.delivery.remote_state.error.condition, 'amqp:link:message-size-exceeded');
            sender.send({ body: 'small' });
            sender.once('accepted', () => done(connection));
        });
    },

    subscriptions() {
        const connection = connect();
        const filters = [
            rhea.filter.selector('celsius > 30'),
            { f: rhea.types.wrap_described('celsius != 21', 0x120) },
            { f: rhea.types.wrap_described({ celsius: 34.5 }, 0x174) },
        ];
        const receivers = ['sensors/rhea/a', 'sensors/rhea/*', '$share/s/sensors/rhea/#']
            .flatMap((address) => filters.map((filter) => connection.open_receiver({ source: { address, filter } })));
        let received = 0, accepted = 0;
        connection.on('message', (c) => {
            assert.ok(c.receiver.source.filter, 'the filter is echoed');
            assert.strictEqual(c.message.body, 34.5);
            received++;
        });
        const sender = connection.open_sender('sensors/rhea/a');
        sender.once('sendable', () => [21, 34.5].forEach((celsius) => sender.send({ application_properties: { celsius }, body: celsius })));
        sender.on('accepted', () => { if (++accepted === 2) { assert.strictEqual(received, receivers.length); done(connection); } });
    },

    receive_unsettled() {
        const connection = connect();
        const receiver = connection.open_receiver({ source: 'q', snd_settle_mode: 0 });
        let received = 0;
        receiver.on('message', () => {
            assert.strictEqual(receiver.snd_settle_mode, 0);
            if (++received === batch) done(connection);
        });
    },
};

// work starts a worker, and returns what stops it. It leaves the messages that it has prefetched unsettled.
function work(source) {
    const connection = connect();
    const receiver = connection.open_receiver({ source, autoaccept: false, credit_window: 0 });
    const jobs = [];
    receiver.add_credit(50);
    receiver.on('message', (c) => jobs.push(c));
    const working = setInterval(() => {
        const job = jobs.shift();
        if (!job) return;
        console.log(job.message.body);
        job.delivery.accept();
        receiver.add_credit(1);
    }, 2);
    return () => {
        clearInterval(working);
        connection.removeAllListeners('disconnected').on('disconnected', () => {});
        connection.once('connection_close', () => console.log('closed'));
        receiver.close();
        connection.close();
    };
}

function exchange(connection) {
    const receiver = connection.open_receiver('rhea.secure');
    receiver.on('receiver_open', () => {
        const sender = connection.open_sender('rhea.secure');
        let sent = false;
        sender.on('sendable', () => { if (!sent) { sent = true; sender.send({ body: 'secret' }); } });
        sender.on('accepted', () => done(connection));
    });
    receiver.on('message', (c) => assert.strictEqual(c.message.body, 'secret'));
}

scenarios[name]();
