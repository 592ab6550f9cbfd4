"""Makes one request through a client that knows all members, and begins at the first.

    failover.py python-etcd|patroni-etcd|patroni-etcd3 write|read|watch KEY INDEX CA-FILE URL...

A read and a watch print the value.
"""
import logging
import sys
from urllib.parse import urlparse

import etcd
from patroni.dcs import etcd as patroni_v2, etcd3 as patroni_v3
from patroni.utils import Retry

logging.disable(logging.CRITICAL)
library, operation, key, index, ca_file, *urls = sys.argv[1:]
first = urlparse(urls[0])
tls = {'ca_cert': ca_file} if first.scheme == 'https' else {}


def patroni(client_class: type) -> etcd.Client:
    """Returns Patroni's own client, with its default retry_timeout."""
    config = dict(tls, hosts=urls, protocol=first.scheme, retry_timeout=10)
    client = client_class(config, patroni_v2.DnsCachingResolver())
    client._machines_cache = urls
    client.set_base_uri(urls[0])
    return client


def retried(method, *args):
    """Calls a method as Patroni's main loop does."""
    retry = Retry(deadline=10, max_delay=1, max_tries=-1,
                  retry_exceptions=(patroni_v2.EtcdRaftInternal, patroni_v3.Unavailable))
    return retry(method, *args, retry=retry)


def python_etcd() -> str:
    hosts = tuple((urlparse(url).hostname, urlparse(url).port) for url in urls)
    client = etcd.Client(host=hosts, protocol=first.scheme, allow_reconnect=True, **tls)
    if operation == 'write':
        return client.write(key, 'v').value
    return (client.read(key) if operation == 'read' else client.watch(key, int(index))).value


def patroni_etcd() -> str:
    client = patroni(patroni_v2.EtcdClient)
    if operation == 'write':
        return retried(client.write, key, 'v', 600).value
    if operation == 'read':
        return retried(client.read, key).value
    try:
        return client.watch(key, int(index), timeout=10).value
    except etcd.EtcdException:  # Patroni watches again in its next cycle
        return client.watch(key, int(index), timeout=10).value


def patroni_etcd3() -> str:
    client = patroni(patroni_v3.Etcd3Client)
    if operation == 'write':
        return str(retried(client.put, key, 'v'))
    return patroni_v3.base64_decode(retried(client.range, key)['kvs'][0]['value'])


print({'python-etcd': python_etcd, 'patroni-etcd': patroni_etcd, 'patroni-etcd3': patroni_etcd3}[library]())
