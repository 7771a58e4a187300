"""Usage: scenario.py HOST:PORT QUEUE. Prints what a Proton client observes."""
import sys

from proton import Delivery, Message
from proton.utils import BlockingConnection

server, queue = sys.argv[1:]
connection = BlockingConnection(server, timeout=60, allowed_mechs="ANONYMOUS")
sender = connection.create_sender(queue)
receiver = connection.create_receiver(queue, credit=0)


def send(body):
    print(sender.send(Message(body=body, durable=True, inferred=True, properties={"n": 1})).remote_state)


def receive(outcome):
    m = receiver.receive()
    print(bytes(m.body), m.delivery_count, m.first_acquirer, m.properties)
    receiver.settle(outcome)


send(b"retried")
for outcome in Delivery.RELEASED, Delivery.MODIFIED, Delivery.ACCEPTED:
    receive(outcome)
send(b"rejected")
receive(Delivery.REJECTED)
send(b"stays")
connection.close()
del receiver  # its finalizer fails at exit
