"""The Proton receivers of TestBrokenUpload. They print the size of each body.

    sizes.py blocking|event URL SOURCE
"""
import sys

from proton.handlers import MessagingHandler
from proton.reactor import Container
from proton.utils import BlockingConnection

API, URL, SOURCE = sys.argv[1:]


class Receiver(MessagingHandler):
    def on_start(self, event):
        event.container.create_receiver(event.container.connect(URL, reconnect=False), SOURCE).flow(1)

    def on_message(self, event):
        print(len(event.message.body), flush=True)
        event.receiver.flow(1)


if API == "event":
    Container(Receiver(prefetch=0)).run()
else:
    receiver = BlockingConnection(URL).create_receiver(SOURCE, credit=1)
    while True:
        message = receiver.receive(timeout=None)
        receiver.accept()
        print(len(message.body), flush=True)
