"""Checks that a watch of etcd3gw at HOST:PORT gets large events, and many small ones."""
import queue
import sys
from concurrent.futures import ThreadPoolExecutor

import etcd3gw
from etcd3gw.watch import Watcher


def connect():
    host, port = sys.argv[1].split(':')
    return etcd3gw.Etcd3Client(host=host, port=int(port), api_path='/v3/')


client, events = connect(), queue.Queue()
watcher = Watcher(client, '/gw/', events.put, range_end='/gw0')
try:
    sizes = [1] * 200 + [3_000, 50_000, 1_000_000, 1]
    with ThreadPoolExecutor(4) as writers:
        list(writers.map(lambda i: connect().put(f'/gw/{i}', 'x' * sizes[i]), range(len(sizes))))
    client.delete_prefix('/gw/')
    assert sorted(len(events.get(timeout=60)['kv']['value']) for _ in sizes) == sorted(sizes)
    assert all(events.get(timeout=60)['type'] == 'DELETE' for _ in sizes)
finally:
    watcher.stop()
