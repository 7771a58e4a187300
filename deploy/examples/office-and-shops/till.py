"""Puts ten receipts a second into an outbox. Usage: till.py DIRECTORY COUNT TEXT"""
import os
import sys
import time
import uuid
from pathlib import Path

directory, count, text = sys.argv[1:]
outbox = os.open(directory, os.O_RDONLY)
for _ in range(int(count)):
    draft = Path(directory, f"{time.time_ns()}-{uuid.uuid4()}.tmp")
    with draft.open("w", encoding="utf-8") as file:
        file.write(text)
        file.flush()
        os.fsync(file)
    draft.rename(draft.with_suffix(".msg"))  # so the sender never reads half a file
    os.fsync(outbox)
    time.sleep(0.1)
