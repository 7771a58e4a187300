"""Prints orders. It knows nothing of the broker, and never reconnects."""
from proton.utils import BlockingConnection

connection = BlockingConnection("amqp://127.0.0.1:5673")
receiver = connection.create_receiver("orders", credit=10)
while True:
    order = receiver.receive(timeout=None)
    print(f"shipping {order.body}", flush=True)
    receiver.accept()
