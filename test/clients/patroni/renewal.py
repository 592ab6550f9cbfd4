"""Patroni renews its lease with a token that has ended, just before its other thread logs in."""
import sys

from patroni.dcs.etcd3 import Etcd3

dcs = Etcd3({'host': sys.argv[1], 'username': 'patroni', 'password': 'secret', 'scope': 'pando',
             'name': 'db0', 'ttl': 300, 'loop_wait': 10, 'retry_timeout': 60})
assert dcs.attempt_to_acquire_leader()
dcs.get_cluster()
client, lease = dcs._client, dcs._lease


def renew_before_login(*args: object) -> object:
    del client.lease_keepalive
    try:
        return client.lease_keepalive(*args)
    finally:
        client.authenticate()


for token in ('ended.1', None):
    client._token, client.lease_keepalive = token, renew_before_login
    assert dcs._update_leader(), f'Patroni would demote its primary after the token {token}'
    assert dcs._lease == lease, 'Patroni has given up its lease'
