"""The Proton application of TestApplications in tests/java. Its container reconnects by default."""
import os
import sys
import threading
import uuid

from proton import Message, SSLDomain
from proton.handlers import MessagingHandler
from proton.reactor import ApplicationEvent, Container, EventInjector

SETTINGS = sys.argv[1:]
SOURCE, TARGET = os.environ["APP_SOURCE"], os.environ["APP_TARGET"]


def later(seconds, action):
    class Task:
        def on_timer_task(self, event):
            action()

    container.schedule(seconds, Task())


class Client(MessagingHandler):
    """A connection with a link to one of the application's addresses, which attach() opens."""

    def __init__(self):
        super().__init__()
        tls = SSLDomain(SSLDomain.MODE_CLIENT)
        tls.set_trusted_ca_db(os.environ["SSL_CERT_FILE"])
        tls.set_peer_authentication(SSLDomain.VERIFY_PEER_NAME)
        self.connection = container.connect("amqps://localhost:" + os.environ["APP_PORT"], ssl_domain=tls, handler=self)
        self.attach()

    def attach(self):
        self.sender = container.create_sender(self.connection, TARGET, name=str(uuid.uuid4()))

    def on_link_error(self, event):
        if "on_link_error" in SETTINGS:
            print(event.link.remote_condition)
            later(1, self.attach)
        else:
            super().on_link_error(event)


class Worker(Client):
    def __init__(self):
        super().__init__()
        self.replies = container.create_sender(self.connection, None)

    def attach(self):
        container.create_receiver(self.connection, SOURCE, name=str(uuid.uuid4()))

    def on_message(self, event):
        request = event.message
        print("received", request.body)
        if request.reply_to:
            reply = Message(address=request.reply_to, body=request.body)
            later(6 if request.body.startswith("slow") else 0, lambda: self.replies.send(reply))


class Requester(Client):
    def __init__(self):
        super().__init__()
        self.replies = container.create_receiver(self.connection, None, dynamic=True)

    def send(self, body, reply_to=None):
        if self.sender.credit > 0:
            delivery = self.sender.send(Message(body=body, reply_to=reply_to, durable="durable=True" in SETTINGS))
            delivery.body = body

    def on_accepted(self, event):
        if event.delivery.body.startswith("send"):
            print("done", event.delivery.body)

    def on_message(self, event):
        print("done", event.message.body)


class ClosingProducer(Client):
    def __init__(self, body):
        super().__init__()
        self.body = body

    def on_sendable(self, event):
        self.sender.send(Message(body=self.body))
        self.connection.close()

    def on_connection_closed(self, event):
        print("done", self.body)


class Application:
    def on_reactor_init(self, event):
        self.worker, self.requester = Worker(), Requester()
        self.commands = EventInjector()
        container.selectable(self.commands)
        threading.Thread(target=self.read_commands, daemon=True).start()

    def read_commands(self):
        for line in sys.stdin:
            self.commands.trigger(ApplicationEvent("command", subject=line.split()))

    def on_command(self, event):
        command, body = event.subject
        if command == "send":
            self.requester.send(body)
        elif command == "request":
            self.requester.send(body, self.requester.replies.remote_source.address)
        else:
            ClosingProducer(body)


container = Container(Application())
container.run()
