"""The Proton producer of TestApplications_WorkQueue in tests/java. It ignores outcomes, which is the default.

TestDefaultsKeepMessages also runs it as a consumer.
"""
import os
import signal
import sys
import threading

from proton import Message
from proton.handlers import MessagingHandler
from proton.reactor import ApplicationEvent, Container, EventInjector

SOURCE = os.environ.get("APP_SOURCE")
TARGET = os.environ.get("APP_TARGET")


class Producer(MessagingHandler):
    def on_start(self, event):
        container = event.container
        connection = container.connect(os.environ["APP_URL"])
        self.senders = {
            "named": container.create_sender(connection, TARGET),
            "anonymous": container.create_sender(connection, None),
        }
        self.jobs = EventInjector()
        container.selectable(self.jobs)
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        for line in sys.stdin:
            self.jobs.trigger(ApplicationEvent("job", subject=line))

    def on_job(self, event):
        link, body = event.subject.split()
        self.senders[link].send(Message(address=TARGET, body=body))


class Consumer(MessagingHandler):
    def on_start(self, event):
        self.connection = event.container.connect(os.environ["APP_URL"])
        event.container.create_receiver(self.connection, SOURCE)
        self.signals = EventInjector()
        event.container.selectable(self.signals)
        signal.signal(signal.SIGTERM, lambda *_: self.signals.trigger(ApplicationEvent("stop")))

    def on_message(self, event):
        print(f"received {event.message.body}", flush=True)

    def on_stop(self, event):
        self.connection.close()
        self.signals.close()


Container(Consumer() if SOURCE else Producer()).run()
