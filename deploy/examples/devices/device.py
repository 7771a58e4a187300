"""Publishes a reading every second, and prints the commands that it gets. Usage: device.py NAME"""
import sys

from proton import ConnectionException, Message, SSLDomain, Timeout
from proton.reactor import AtMostOnce
from proton.utils import BlockingConnection

name = sys.argv[1]
tls = SSLDomain(SSLDomain.MODE_CLIENT)
tls.set_trusted_ca_db(f"{name}/ca.pem")
tls.set_peer_authentication(SSLDomain.VERIFY_PEER_NAME)
tls.set_credentials(f"{name}/client.pem", f"{name}/client.key", None)
connection = BlockingConnection("amqps://localhost:5671", ssl_domain=tls, allowed_mechs="EXTERNAL")
readings = connection.create_sender(f"telemetry/{name}/pressure", options=AtMostOnce())
commands = connection.create_receiver(f"commands/{name}")
while True:
    try:
        readings.send(Message(body="2.4 bar"))
        command = commands.receive(timeout=1)
        print(f"{name} got the command: {command.body}", flush=True)
        commands.accept()
    except Timeout:
        continue
    except ConnectionException:
        sys.exit(f"{name} is disconnected")
