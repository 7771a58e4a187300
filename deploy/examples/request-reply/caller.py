"""Calls "upper" until it gets SIGTERM, and then counts the replies. Usage: caller.py URL"""
import signal
import sys

from proton import Message
from proton.handlers import MessagingHandler
from proton.reactor import Container

CONCURRENCY = 16


class Caller(MessagingHandler):
    def on_start(self, event):
        self.sent = self.resent = self.duplicates = 0
        self.pending = set()
        self.services = set()
        self.reply_to = None
        self.stopping = False
        signal.signal(signal.SIGTERM, self.stop)
        signal.signal(signal.SIGALRM, self.report)
        connection = event.container.connect(sys.argv[1], reconnect=False)
        self.requests = event.container.create_sender(connection, "upper")
        event.container.create_receiver(connection, None, dynamic=True)

    def on_link_opened(self, event):
        if event.link.is_receiver:
            self.reply_to = event.link.remote_source.address
            for _ in range(CONCURRENCY):
                self.call()

    def call(self):
        self.sent += 1
        self.pending.add(str(self.sent))
        self.send(Message(id=str(self.sent), reply_to=self.reply_to, body="hello"))

    def send(self, request):
        self.requests.send(request).request = request  # Proton holds it until there is credit

    def on_released(self, event):  # the router has handed a request back, as released or modified
        if event.delivery.request.id in self.pending:
            self.resent += 1
            self.send(event.delivery.request)

    def on_message(self, event):
        reply = event.message
        if reply.correlation_id not in self.pending:
            self.duplicates += 1
            return
        self.pending.remove(reply.correlation_id)
        if reply.subject not in self.services:
            self.services.add(reply.subject)
            print(f"first reply from {reply.subject}: {reply.body}", flush=True)
        if not self.stopping:
            self.call()
        elif not self.pending:
            event.connection.close()

    def stop(self, *_):
        self.stopping = True
        signal.alarm(15)  # the longest wait for the last replies

    def report(self, *_):
        print(f"{self.sent - len(self.pending)} of {self.sent} requests answered, {len(self.pending)} unanswered")
        print(f"{self.resent} resent, {self.duplicates} answered twice")
        sys.exit(1 if self.pending else 0)


caller = Caller()
Container(caller).run()
if not caller.stopping:
    sys.exit(f"the connection to {sys.argv[1]} failed or was lost")
caller.report()
