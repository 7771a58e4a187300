"""Submits jobs, and waits until each has an outcome. Usage: producer.py FILE..."""
import sys

from proton import Message
from proton.handlers import MessagingHandler
from proton.reactor import Container


class Producer(MessagingHandler):
    def on_start(self, event):
        self.unfinished = sys.argv[1:]
        connection = event.container.connect("amqp://127.0.0.1:5672", reconnect=False)
        self.sender = event.container.create_sender(connection, "thumbnails")
        for job in self.unfinished:
            self.sender.send(Message(body=job)).job = job  # Proton holds it until there is credit

    def on_accepted(self, event):
        self.finish(event, "accepted")  # by a worker, or by the reader of the dead letters

    def on_rejected(self, event):
        self.finish(event, "rejected")

    def finish(self, event, result):
        print(f"{event.delivery.job} is {result}", flush=True)
        self.unfinished.remove(event.delivery.job)
        if not self.unfinished:
            event.connection.close()


producer = Producer()
Container(producer).run()
if producer.unfinished:
    sys.exit(f"no outcome for {producer.unfinished}")
