"""Sends each file of a directory, and deletes it once it is accepted. Usage: outbox.py DIRECTORY ADDRESS URL..."""
import itertools
import logging
import sys
from pathlib import Path
from urllib.parse import urlsplit

from proton import Delivery, Event, Message
from proton.handlers import MessagingHandler
from proton.reactor import Container

directory, address, *urls = sys.argv[1:]
user = (urlsplit(urls[0]).username or "").encode()


class Outbox(MessagingHandler):
    def on_start(self, event: Event) -> None:
        self.urls = itertools.cycle(urls)
        self.connected = False
        self.on_timer_task(event)

    def on_timer_task(self, event: Event) -> None:
        if not self.connected:
            connection = container.connect(next(self.urls), reconnect=False, heartbeat=30)
            self.sender = container.create_sender(connection, address)
            self.in_flight: set[Path] = set()  # empty for each connection, so what had no outcome is resent
            self.connected = True
        for file in sorted(set(Path(directory).glob("*.msg")) - self.in_flight):
            if self.sender.credit > 0:
                message = Message(id=file.name, group_id=file.name.split(".")[0], user_id=user, body=file.read_text("utf-8"), durable=True)
                self.sender.send(message).file = file
                self.in_flight.add(file)
        container.schedule(1, self)

    def on_settled(self, event: Event) -> None:
        if event.delivery.remote_state == Delivery.ACCEPTED:
            event.delivery.file.unlink(missing_ok=True)
        self.in_flight.discard(event.delivery.file)

    def on_transport_closed(self, event: Event) -> None:
        event.connection.close()  # or Proton never frees it
        self.connected = False


logging.basicConfig()  # shows Proton's errors
container = Container(Outbox(peer_close_is_error=True))
container.run()
