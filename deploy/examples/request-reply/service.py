"""Answers requests to "upper" with their text in upper case. Usage: service.py URL NAME"""
import sys
import time

from proton import Delivery, Message
from proton.handlers import MessagingHandler
from proton.reactor import Container

url, name = sys.argv[1:]


class Service(MessagingHandler):
    def on_start(self, event):
        connection = event.container.connect(url)
        self.replies = event.container.create_sender(connection, None)  # each reply names its address
        event.container.create_receiver(connection, "upper")

    def on_message(self, event):
        request = event.message
        if not request.reply_to or not isinstance(request.body, (str, bytes)):
            self.reject(event.delivery)
            return
        time.sleep(0.02)  # the work
        correlation_id = request.id if request.correlation_id is None else request.correlation_id
        reply = Message(address=request.reply_to, correlation_id=correlation_id, subject=name, body=request.body.upper())
        self.replies.send(reply).request = event.delivery

    def on_settled(self, event):
        # Accept a request only when the caller has the reply. Until then, a crash loses nothing.
        if event.link.is_sender:
            if event.delivery.remote_state == Delivery.ACCEPTED:
                self.accept(event.delivery.request)
            else:
                self.release(event.delivery.request)


Container(Service(prefetch=2, auto_accept=False)).run()
