"""etcd3gw works with its default path, which is that of etcd 3.2. Each run adds one to a counter."""
import queue
import sys
from urllib.parse import urlsplit

import etcd3gw
from etcd3gw.watch import Watcher

url, earlier_runs = urlsplit(sys.argv[1]), int(sys.argv[2])
client = etcd3gw.client(host=url.hostname, port=url.port)
assert client.status()['leader']
assert client.members()

assert client.create('/gw/runs', '0') == (earlier_runs == 0)
events = queue.Queue()
watcher = Watcher(client, '/gw/runs', events.put)
try:
    assert client.replace('/gw/runs', str(earlier_runs), str(earlier_runs + 1))
    assert [events.get(timeout=60)['kv']['value']] == client.get('/gw/runs')
finally:
    watcher.stop()

lease = client.lease(ttl=600)
client.put('/gw/leased', 'v', lease=lease)
assert lease.refresh() == 600
assert lease.keys() == [b'/gw/leased']
lease.revoke()
assert client.get('/gw/leased') == []

with client.lock('gw', ttl=600) as lock:
    assert lock.is_acquired()
    assert not client.lock('gw').acquire()
