"""Stores each receipt and dead letter once, in books.db. Usage: books.py URL..."""
import itertools
import logging
import sqlite3
import sys

from proton import Event, SSLDomain
from proton.handlers import MessagingHandler
from proton.reactor import Container

db = sqlite3.connect("books.db", timeout=0.1)
db.execute("create table if not exists books (address, id, body, primary key (address, id))")
tls = SSLDomain(SSLDomain.MODE_CLIENT)
tls.set_trusted_ca_db("books/ca.pem")
tls.set_peer_authentication(SSLDomain.VERIFY_PEER_NAME)
tls.set_credentials("books/client.pem", "books/client.key", None)


class Books(MessagingHandler):
    def on_start(self, event: Event) -> None:
        self.urls = itertools.cycle(sys.argv[1:])
        self.on_timer_task(event)

    def on_timer_task(self, event: Event) -> None:
        connection = container.connect(next(self.urls), ssl_domain=tls, allowed_mechs="EXTERNAL", reconnect=False, heartbeat=30)
        for shop in "north", "south":
            container.create_receiver(connection, f"receipts/{shop}")
            container.create_receiver(connection, f"failed/{shop}")

    def on_message(self, event: Event) -> None:
        address, receipt = event.link.source.address, event.message  # the address proves which shop has sent it
        if address.startswith("receipts/") and not (receipt.id and receipt.body):
            self.reject(event.delivery)  # it can never succeed
            return
        try:
            with db:
                db.execute("insert or ignore into books values (?, ?, ?)", (address, receipt.id and str(receipt.id), str(receipt.body)))
            self.accept(event.delivery)
        except sqlite3.OperationalError:
            self.release(event.delivery)  # the shop's router tries it again

    def on_transport_closed(self, event: Event) -> None:
        event.connection.close()  # or Proton never frees it
        container.schedule(1, self)  # connects to the next router


logging.basicConfig()  # shows Proton's errors
container = Container(Books(auto_accept=False, peer_close_is_error=True))
container.run()
