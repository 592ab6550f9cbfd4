"""A reader that knows no transactions watches a directory, and reads it after each event.

It must never see half of what a transaction has written. Usage: txn.py ENDPOINT
"""
import json
import sys
import threading
import urllib.parse
import urllib.request

import etcd

ENDPOINT, VERSIONS = sys.argv[1], 150


def configuration(version):
    return {f"/conf/{name}": str(version) for name in ("host", "port", f"only-{version}")}


def publish(version):
    ops = [{"method": "DELETE", "key": "/conf", "recursive": True}] if version else []
    ops += [{"method": "PUT", "key": k, "value": v} for k, v in configuration(version).items()]
    with urllib.request.urlopen(ENDPOINT + "/v2/txn", json.dumps({"ops": ops}).encode()) as answer:
        return int(answer.headers["X-Etcd-Index"])


def publish_all():
    for version in range(1, VERSIONS + 1):
        turn.acquire()
        publish(version)


address = urllib.parse.urlparse(ENDPOINT)
client = etcd.Client(host=address.hostname, port=address.port)
index, seen = publish(0), 0
turn = threading.Semaphore(2)  # the writer stays busy, and close ahead of the reader
threading.Thread(target=publish_all, daemon=True).start()
while seen < VERSIONS:
    client.watch("/conf", index=index + 1, recursive=True, timeout=60)
    directory = client.read("/conf", recursive=True)
    found = {node.key: node.value for node in directory.leaves}
    version = int(found["/conf/host"])
    assert version > seen and found == configuration(version), (seen, found)
    turn.release(version - seen)
    index, seen = directory.etcd_index, version
