"""The Proton producer of TestApplications_WorkQueue in tests/java. It ignores outcomes, which is the default."""
import os
import sys
import threading

from proton import Message
from proton.handlers import MessagingHandler
from proton.reactor import ApplicationEvent, Container, EventInjector

TARGET = os.environ["APP_TARGET"]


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


Container(Producer()).run()
