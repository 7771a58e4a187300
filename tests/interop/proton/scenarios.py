#!/usr/bin/python3
"""Scenarios of Qpid Proton against a router.

    scenarios.py NAME URL [KEY=VALUE ...]

Exit status 0 if what should happen has happened; otherwise the exception says
what did not.
"""

import hashlib
import os
import sys
import threading
import time

from proton import Condition, ConnectionException, Delivery, Described, Handler, Message, SSLDomain, symbol
from proton.handlers import IncomingMessageHandler, MessagingHandler, TransactionHandler
from proton.reactor import AtLeastOnce, AtMostOnce, Container, Filter, Selector
from proton.utils import BlockingConnection, LinkDetached

TIMEOUT = 30


def check(what, got, want):
    if got != want:
        raise AssertionError("%s: %r, want %r" % (what, got, want))


def through(sender, message, receiver):
    """Sends a message, receives and accepts it, and waits until the sender knows.

    BlockingSender.send would wait for an outcome that only this thread gives.
    """
    delivery = sender.link.send(message)
    got = receiver.receive(timeout=TIMEOUT)
    receiver.accept()
    sender.connection.wait(lambda: delivery.settled, timeout=TIMEOUT)
    check("outcome", delivery.remote_state, Delivery.ACCEPTED)
    delivery.settle()
    return got


class Scenario(MessagingHandler):
    """A handler that ends with done() and fails when time is over."""

    def __init__(self, url, options, **kwargs):
        super().__init__(**kwargs)
        self.url, self.options, self.finished = url, options, False

    def on_start(self, event):
        self.timer = event.container.schedule(TIMEOUT, self)
        self.conn = event.container.connect(self.url, reconnect=False)
        self.begin(event.container)

    def done(self):
        self.finished = True
        self.timer.cancel()
        self.conn.close()

    def on_timer_task(self, event):
        event.container.stop()
        raise AssertionError("timed out")

    def on_transport_error(self, event):
        raise AssertionError("transport: %s" % event.transport.condition)


def send_receive(url, options):
    conn = BlockingConnection(url, timeout=TIMEOUT)
    receiver = conn.create_receiver("proton.queue", credit=10)
    sender = conn.create_sender("proton.queue")
    for i in range(100):
        m = Message(id="m%d" % i, subject="s", body={"n": i, "text": "äöü"}, properties={"k": i},
                    annotations={symbol("x-opt-a"): "b"}, priority=7, durable=True)
        got = through(sender, m, receiver)
        check("body", got.body, {"n": i, "text": "äöü"})
        check("id", got.id, "m%d" % i)
        check("properties", got.properties, {"k": i})
        check("annotations", got.annotations, {symbol("x-opt-a"): "b"})
        check("priority", got.priority, 7)
        check("durable", got.durable, True)
    conn.close()


def anonymous(url, options):
    conn = BlockingConnection(url, timeout=TIMEOUT)
    receivers = {a: conn.create_receiver(a, credit=10) for a in ("proton.x", "proton.y")}
    sender = conn.create_sender(None)
    for i in range(10):
        for address, receiver in receivers.items():
            got = through(sender, Message(address=address, body="%s %d" % (address, i)), receiver)
            check("body", got.body, "%s %d" % (address, i))
    try:
        sender.send(Message(address="proton.nobody", body="lost"))
        raise AssertionError("a message for nobody was accepted")
    except Exception as e:
        check("outcome", getattr(e, "state", e), Delivery.RELEASED)
    conn.close()


def request_response(url, options):
    conn = BlockingConnection(url, timeout=TIMEOUT)
    service = conn.create_receiver("proton.service", credit=10)
    answers = conn.create_sender(None)
    replies = conn.create_receiver(None, dynamic=True, credit=10)
    reply_to = replies.link.remote_source.address
    if not reply_to:
        raise AssertionError("no address for the dynamic source")
    requests = conn.create_sender("proton.service")
    for i in range(10):
        request = through(requests, Message(reply_to=reply_to, correlation_id=i, body="request"), service)
        m = Message(address=request.reply_to, correlation_id=request.correlation_id, body="answer")
        answer = through(answers, m, replies)
        check("answer", (answer.correlation_id, answer.body), (i, "answer"))
    conn.close()


class Drain(Scenario):
    """One message waits; a drain of ten brings it and ends with no credit."""

    def __init__(self, url, options):
        super().__init__(url, options, prefetch=0)
        self.received, self.sent, self.draining = 0, False, False

    def begin(self, container):
        self.receiver = container.create_receiver(self.conn, "proton.drain")
        self.sender = None

    def on_link_opened(self, event):
        if event.link.is_receiver:
            self.sender = event.container.create_sender(self.conn, "proton.drain")
        elif event.link.name == "barrier":
            self.draining = True
            self.receiver.drain(10)

    def on_sendable(self, event):
        # The answer to another attach shows that the message has left. Without it
        # Proton would write the flow first.
        if not self.sent:
            self.sent = True
            self.sender.send(Message(body="waiting"))
            event.container.create_sender(self.conn, "proton.drain", name="barrier")

    def on_message(self, event):
        self.received += 1
        self.look()

    def on_link_flow(self, event):
        self.look()

    def look(self):
        # Proton may tell of the flow before the message that came first.
        if self.draining and self.received == 1 and self.receiver.credit == 0 and not self.receiver.draining():
            if not self.finished:
                self.done()


def drain(url, options):
    run(Drain(url, options))


class Transactions(Scenario, TransactionHandler):
    """Sends one message in a transaction that is rolled back, and one in a transaction that commits."""

    def begin(self, container):
        self.container, self.bodies, self.got = container, ["rolled back", "committed"], []
        container.create_receiver(self.conn, "proton.transactions")
        self.sender = container.create_sender(self.conn, "proton.transactions")
        self.declared = False

    def on_sendable(self, event):
        if event.sender == self.sender and not self.declared:
            self.declared = True
            self.container.declare_transaction(self.conn, handler=self)

    def on_transaction_declared(self, event):
        event.transaction.send(self.sender, Message(body=self.bodies.pop(0)))
        if self.bodies:
            event.transaction.abort()
        else:
            event.transaction.commit()

    def on_transaction_aborted(self, event):
        self.container.declare_transaction(self.conn, handler=self)

    def on_message(self, event):
        self.got.append(event.message.body)

    def on_transaction_committed(self, event):
        check("messages", self.got, ["committed"])
        self.done()


def transactions(url, options):
    run(Transactions(url, options))


class Presettled(Scenario):
    COUNT = 5000

    def __init__(self, url, options):
        super().__init__(url, options, prefetch=100)
        self.sent = self.received = 0

    def begin(self, container):
        self.receiver = container.create_receiver(self.conn, "proton.presettled", options=AtMostOnce())

    def on_link_opened(self, event):
        if event.link.is_receiver:
            self.sender = event.container.create_sender(self.conn, "proton.presettled", options=AtMostOnce())

    def on_sendable(self, event):
        while event.sender.credit and self.sent < self.COUNT:
            event.sender.send(Message(body=self.sent))
            self.sent += 1

    def on_message(self, event):
        check("order", event.message.body, self.received)
        check("settled", event.delivery.settled, True)
        self.received += 1
        if self.received == self.COUNT:
            self.done()


def presettled(url, options):
    run(Presettled(url, options))


class Large(Scenario):
    """64 MiB, written and read in pieces.

    Proton moves all bytes that it holds for each frame: in one piece this takes
    it a minute.
    """

    PIECE = 512 << 10

    def __init__(self, url, options):
        super().__init__(url, options, prefetch=1)
        self.handlers[:] = [h for h in self.handlers if not isinstance(h, IncomingMessageHandler)]
        self.body = os.urandom(1 << 20) * 64
        self.wire = memoryview(Message(body=self.body).encode())
        self.at, self.sender, self.received = 0, None, bytearray()

    def begin(self, container):
        self.receiver = container.create_receiver(self.conn, "proton.large")

    def on_link_opened(self, event):
        if event.link.is_receiver:
            self.sender = event.container.create_sender(self.conn, "proton.large")

    def on_sendable(self, event):
        if self.at == 0:
            self.outgoing = self.sender.delivery("one")
            self.write(event.container)

    def write(self, container):
        while self.at < len(self.wire) and self.sender.session.outgoing_bytes < self.PIECE:
            self.at += self.sender.stream(bytes(self.wire[self.at:self.at + self.PIECE]))
        if self.at < len(self.wire):
            container.schedule(0.001, Again(self.write))
        else:
            self.sender.advance()

    def on_delivery(self, event):
        d = event.delivery
        if d.link.is_receiver:
            if d.readable and d.pending:
                self.received += d.link.recv(d.pending)
            if not d.partial:
                m = Message()
                m.decode(bytes(self.received))
                check("size", len(m.body), len(self.body))
                check("checksum", hashlib.sha256(m.body).digest(), hashlib.sha256(self.body).digest())
                d.update(Delivery.ACCEPTED)
                d.settle()
                self.received = None
        elif d.remote_state == Delivery.ACCEPTED:
            check("received before accepted", self.received, None)
            self.done()


class Again(Handler):
    def __init__(self, call):
        super().__init__()
        self.call = call

    def on_timer_task(self, event):
        self.call(event.container)


def large(url, options):
    run(Large(url, options))


class Outcomes(Scenario):
    NAMES = ("accepted", "rejected", "released", "modified")

    def __init__(self, url, options):
        super().__init__(url, options, prefetch=10, auto_accept=False, auto_settle=True)
        self.seen, self.sent = {}, False

    def begin(self, container):
        self.receiver = container.create_receiver(self.conn, "proton.outcomes")

    def on_link_opened(self, event):
        if event.link.is_receiver:
            self.sender = event.container.create_sender(self.conn, "proton.outcomes", options=AtLeastOnce())

    def on_sendable(self, event):
        while event.sender.credit and len(self.seen) < len(self.NAMES):
            name = self.NAMES[len(self.seen)]
            if name in self.seen:
                return
            self.seen[name] = None
            self.names = getattr(self, "names", {})
            self.names[event.sender.send(Message(body=name)).tag] = name

    def on_message(self, event):
        d = event.delivery
        if event.message.body == "accepted":
            d.update(Delivery.ACCEPTED)
        elif event.message.body == "rejected":
            d.local.condition = Condition("test:unwanted", "not this one", {symbol("line"): 7})
            d.update(Delivery.REJECTED)
        elif event.message.body == "released":
            d.update(Delivery.RELEASED)
        else:
            d.local.failed = True
            d.local.undeliverable = True
            d.local.annotations = {symbol("x-opt-why"): "busy"}
            d.update(Delivery.MODIFIED)
        d.settle()

    def on_delivery(self, event):
        d = event.delivery
        if d.link.is_sender and d.updated and d.remote_state:
            name = self.names[d.tag]
            want = {"accepted": Delivery.ACCEPTED, "rejected": Delivery.REJECTED,
                    "released": Delivery.RELEASED, "modified": Delivery.MODIFIED}[name]
            check(name, d.remote_state, want)
            if name == "rejected":
                c = d.remote.condition
                check("error", (c.name, c.description, c.info), ("test:unwanted", "not this one", {symbol("line"): 7}))
            if name == "modified":
                check("failed", d.remote.failed, True)
                check("undeliverable", d.remote.undeliverable, True)
                check("annotations", d.remote.annotations, {symbol("x-opt-why"): "busy"})
            self.seen[name] = True
            d.settle()
            if all(self.seen.get(n) for n in self.NAMES):
                self.done()


def outcomes(url, options):
    run(Outcomes(url, options))


def tls_external(url, options):
    domain = SSLDomain(SSLDomain.MODE_CLIENT)
    domain.set_trusted_ca_db(options["ca"])
    domain.set_credentials(options["cert"], options["key"], None)
    domain.set_peer_authentication(SSLDomain.VERIFY_PEER_NAME)
    conn = BlockingConnection(url, timeout=TIMEOUT, ssl_domain=domain, allowed_mechs="EXTERNAL")
    exchange(conn)


def plain(url, options):
    conn = BlockingConnection(url, timeout=TIMEOUT, user=options["user"], password=options["password"],
                              allowed_mechs="PLAIN", allow_insecure_mechs=True)
    exchange(conn)


def plain_wrong(url, options):
    try:
        BlockingConnection(url, timeout=TIMEOUT, user=options["user"], password="wrong",
                           allowed_mechs="PLAIN", allow_insecure_mechs=True)
    except ConnectionException as e:
        if "unauthorized-access" not in str(e):
            raise
        return
    raise AssertionError("a wrong password was accepted")


def exchange(conn):
    receiver = conn.create_receiver("proton.secure", credit=1)
    check("body", through(conn.create_sender("proton.secure"), Message(body="secret"), receiver).body, "secret")
    conn.close()


class Steady(MessagingHandler):
    """Sends a message each 2 ms to one router and receives them from another, until standard input ends.

    It reconnects by itself. What it was told is accepted must have arrived.
    """

    def __init__(self, url, options):
        super().__init__(prefetch=100)
        self.url, self.other, self.address = url, options["from"], "steady.proton"
        self.sent, self.accepted, self.got, self.ending, self.finished = 0, set(), set(), 0, False
        self.last, self.silence = None, 0

    def on_start(self, event):
        self.container = event.container
        self.receiver = event.container.create_receiver(event.container.connect(self.other), self.address)
        self.sender = event.container.create_sender(event.container.connect(self.url), self.address)
        self.open = {}
        threading.Thread(target=self.wait, daemon=True).start()
        event.container.schedule(0.002, self)

    def wait(self):
        sys.stdin.read()
        self.ending = time.monotonic()

    def on_timer_task(self, event):
        if not self.ending:
            if self.sender.credit > 0:
                self.sent += 1
                self.open[self.sender.send(Message(body=self.sent))] = self.sent
        elif self.accepted <= self.got or time.monotonic() - self.ending > TIMEOUT:
            self.finished = True
            event.container.stop()
            return
        event.container.schedule(0.002, self)

    def on_accepted(self, event):
        self.accepted.add(self.open.pop(event.delivery))

    def on_message(self, event):
        now = time.monotonic()
        if self.last:
            self.silence = max(self.silence, now - self.last)
        self.last = now
        self.got.add(event.message.body)


def steady(url, options):
    handler = Steady(url, options)
    run(handler)
    check("accepted, but not received", handler.accepted - handler.got, set())
    print("%d sent, %d accepted, longest silence %.2f s" % (handler.sent, len(handler.accepted), handler.silence))


BATCH = 20
DRAIN_DEADLINE = 0.5  # seconds for which a drain waits for other routers


def send_and_close(url, options):
    conn = BlockingConnection(url, timeout=TIMEOUT)
    sender = conn.create_sender("q", options=AtMostOnce())
    conn.wait(lambda: sender.link.credit > 0)
    for i in range(BATCH):
        sender.link.send(Message(body=i))
    conn.close()


def burst_after_large(url, options):
    conn = BlockingConnection(url, timeout=TIMEOUT)
    sender = conn.create_sender("q")
    sender.send(Message(body=bytes(1_000_000)))
    check("credit for the burst", min(sender.link.credit, BATCH), BATCH)
    burst = [sender.link.send(Message(body=i)) for i in range(BATCH)]
    conn.wait(lambda: all(d.remote_state == Delivery.ACCEPTED for d in burst))
    conn.close()


def steady_presettled(url, options):
    conn = BlockingConnection(url, timeout=TIMEOUT)
    sender = conn.create_sender("q", options=AtMostOnce())
    for i in range(int(options["count"])):
        conn.wait(lambda: sender.link.credit != 0)
        check("negative credit", sender.link.credit < 0, False)
        sender.link.send(Message(body=i))
        conn.wait(lambda: sender.link.queued == 0 and conn.conn.transport.pending() == 0)
        time.sleep(0.002)
    conn.close()


class Poll(Scenario):
    """Polls with a credit of 1 and drain.

    The first message shows that the edge router knows of the backlog. After that,
    a poll may come back empty only at the deadline, as on an overloaded machine.
    """

    def begin(self, container):
        self.got = 0
        self.receiver = container.create_receiver(self.conn, "q")
        self.poll()

    def poll(self):
        self.began = time.monotonic()
        self.receiver.drain(1)

    def on_link_flow(self, event):
        if self.receiver.credit == 0 and not self.finished:
            early = time.monotonic() - self.began < DRAIN_DEADLINE
            check("poll %d is empty" % self.got, self.got > 0 and early, False)
            self.poll()

    def on_message(self, event):
        self.got += 1
        if self.got > BATCH:
            self.done()
        else:
            self.poll()


def poll(url, options):
    run(Poll(url, options, prefetch=0))


def early_rejection(url, options):
    conn = BlockingConnection(url, timeout=TIMEOUT)
    sender = conn.create_sender("q")
    large = sender.link.send(Message(body=bytes(8 << 20)))
    conn.wait(lambda: large.settled)
    check("outcome", large.remote_state, Delivery.REJECTED)
    check("condition", large.remote.condition.name, "amqp:link:message-size-exceeded")
    check("next outcome", sender.send(Message(body="small")).remote_state, Delivery.ACCEPTED)
    conn.close()


class ReceiveUnsettled(Scenario):
    def begin(self, container):
        self.got = 0
        container.create_receiver(self.conn, "q", options=AtLeastOnce())

    def on_message(self, event):
        check("snd-settle-mode", event.link.remote_snd_settle_mode, event.link.SND_UNSETTLED)
        self.got += 1
        if self.got == BATCH:
            self.done()


def receive_unsettled(url, options):
    run(ReceiveUnsettled(url, options))


def subscriptions(url, options):
    conn = BlockingConnection(url, timeout=TIMEOUT)
    try:
        conn.create_receiver("sensors/proton/a", name="malformed", options=Selector("celsius > > 1"))
        raise AssertionError("a malformed selector was accepted")
    except LinkDetached as e:
        check("condition", e.condition, "amqp:invalid-field")
    receivers = []
    for source in "sensors/proton/a", "sensors/proton/*", "$share/s/sensors/proton/#":
        for option in (
            Selector("celsius > 30"),
            Filter({symbol("f"): Described(symbol("amqp:sql-filter"), "p.subject != 'mild'")}),
            Filter({symbol("f"): Described(symbol("amqp:properties-filter"), {symbol("subject"): "&s:ot"})}),
        ):
            receivers.append(conn.create_receiver(source, name=str(len(receivers)), credit=10, options=option))
    sender = conn.create_sender("sensors/proton/a")
    sender.send(Message(subject="mild", properties={"celsius": 21}))  # accepted, although nobody wants it
    delivery = sender.link.send(Message(subject="hot", properties={"celsius": 34.5}))
    for receiver in receivers:
        check("subject", receiver.receive(timeout=TIMEOUT).subject, "hot")
        receiver.accept()
    conn.wait(lambda: delivery.settled, timeout=TIMEOUT)
    check("outcome", delivery.remote_state, Delivery.ACCEPTED)
    conn.close()


def freed_link(url, options):
    """A worker finishes the first of five jobs, and closes and frees its link. Proton then settles the others without an outcome."""
    conn = BlockingConnection(url, timeout=TIMEOUT)
    first = conn.create_receiver("jobs", name="first", credit=10)
    sender = conn.create_sender("jobs")
    jobs = [sender.link.send(Message(body=n)) for n in range(5)]
    conn.wait(lambda: first.fetcher.has_message == len(jobs))
    check("finished job", first.receive().body, 0)
    first.accept()
    first.link.close()
    first.link.free()

    second = conn.create_receiver("jobs", name="second", credit=10)
    conn.wait(lambda: second.fetcher.has_message == 4 or all(job.settled for job in jobs))
    check("unprocessed jobs with an outcome", [n for n in range(1, 5) if jobs[n].settled], [])
    check("jobs of the next worker", sorted(second.receive().body for _ in range(4)), [1, 2, 3, 4])
    conn.close()


def worker(url, options):
    """A line of input with a source starts a worker that prints each message, and the next line stops it."""
    while source := sys.stdin.readline().strip():
        work(url, source)
        print("closed", flush=True)


def work(url, source):
    """Proton releases what it has buffered when the link closes."""
    stop = threading.Event()
    threading.Thread(target=lambda: (sys.stdin.readline(), stop.set()), daemon=True).start()

    class Worker(MessagingHandler):
        finished = False

        def on_start(self, event):
            self.receiver = event.container.create_receiver(event.container.connect(url, reconnect=False), source)
            self.on_timer_task(event)

        def on_timer_task(self, event):
            if not stop.is_set():
                event.container.schedule(0.05, self)
            else:
                self.receiver.close()

        def on_message(self, event):
            time.sleep(0.002)
            print(event.message.body, flush=True)
            if stop.is_set():
                self.receiver.close()

        def on_link_closed(self, event):
            self.finished = True
            event.connection.close()

    run(Worker())


def run(handler):
    Container(handler).run()
    check("finished", handler.finished, True)


if __name__ == "__main__":
    scenario, url = globals()[sys.argv[1]], sys.argv[2]
    scenario(url, dict(o.split("=", 1) for o in sys.argv[3:]))
    print("ok")
