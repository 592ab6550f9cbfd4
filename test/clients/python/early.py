"""Makes a client that knows only one member. It writes once for each line of its input, and prints "ok".

    early.py URL

The program prints "ready" when it has loaded. It connects at the first line.
"""
import logging
import sys
from urllib.parse import urlparse

import etcd

logging.disable(logging.CRITICAL)
first, client = urlparse(sys.argv[1]), None
print('ready', flush=True)
for line in sys.stdin:
    client = client or etcd.Client(host=first.hostname, port=first.port, allow_reconnect=True)
    client.write('/early', line)
    print('ok', flush=True)
