"""Takes one job at a time. Usage: worker.py NAME SECONDS_PER_JOB [SUFFIX...]"""
import sys
import time

from proton.utils import BlockingConnection

name, seconds, *suffixes = sys.argv[1:]


def make_thumbnail(file):
    time.sleep(float(seconds))  # the work, which raises ConnectionError if the database is down


connection = BlockingConnection("amqp://127.0.0.1:5672")
receiver = connection.create_receiver("thumbnails", credit=0)  # no prefetch: receive() asks for one job
while True:
    job = receiver.receive(timeout=None)
    print(f"{name} takes {job.body}, attempt {job.delivery_count + 1}", flush=True)
    if not (isinstance(job.body, str) and job.body.endswith(tuple(suffixes) or ".png")):
        receiver.reject()  # it can never succeed
        continue
    try:
        make_thumbnail(job.body)
    except ConnectionError:
        receiver.release()  # it may succeed later, so the router tries it again
    else:
        receiver.accept()
