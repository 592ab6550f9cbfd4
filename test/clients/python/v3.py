"""Drives a server through python-etcd3, which speaks gRPC:

    /usr/bin/python3 v3.py http://127.0.0.1:2379
"""
import io
import os
import sys
import time
import unittest
from urllib.parse import urlparse

import etcd3
import grpc

ENDPOINT = urlparse(sys.argv.pop(1))
WAIT = 60  # seconds that anything awaited here may take


class Program(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.client = etcd3.client(host=ENDPOINT.hostname, port=ENDPOINT.port, timeout=WAIT)

    def setUp(self):
        self.dir = '/python3-%d/%s/' % (os.getpid(), self._testMethodName)
        self.addCleanup(self.client.delete_prefix, self.dir)
        self.key = self.dir + 'key'

    def test_put_get_delete(self):
        self.assertEqual(self.client.get(self.key), (None, None))
        self.client.put(self.key, 'füß')
        self.assertEqual(self.client.put(self.key, 'two', prev_kv=True).prev_kv.value, 'füß'.encode())
        value, about = self.client.get(self.key)
        self.assertEqual((value, about.key, about.version), (b'two', self.key.encode(), 2))
        self.assertLess(about.create_revision, about.mod_revision)
        self.assertTrue(self.client.delete(self.key))
        self.assertFalse(self.client.delete(self.key))

    def test_ranges(self):
        for name in 'cab':
            self.client.put(self.dir + name, name)

        def values(**options):
            return [value for value, _ in self.client.get_prefix(self.dir, **options)]
        self.assertEqual(values(), [b'a', b'b', b'c'])
        self.assertEqual(values(sort_order='descend'), [b'c', b'b', b'a'])
        self.assertEqual(values(sort_order='ascend', sort_target='mod'), [b'c', b'a', b'b'])
        between = self.client.get_range(self.dir + 'a', self.dir + 'c')
        self.assertEqual([value for value, _ in between], [b'a', b'b'])
        self.assertEqual(self.client.delete_prefix(self.dir).deleted, 3)

    def test_transactions(self):
        tx = self.client.transactions
        self.assertTrue(self.client.put_if_not_exists(self.key, 'one'))
        self.assertFalse(self.client.put_if_not_exists(self.key, 'two'))
        self.assertFalse(self.client.replace(self.key, 'two', 'three'))
        self.assertTrue(self.client.replace(self.key, 'one', 'two'))
        done, answers = self.client.transaction(
            compare=[tx.value(self.key) == 'two', tx.version(self.key) > 1],
            success=[tx.put(self.key, 'three'), tx.get(self.key)],
            failure=[tx.delete(self.key)])
        self.assertTrue(done)
        self.assertEqual(answers[1][0][0], b'three')

    def test_watch(self):
        events, cancel = self.client.watch_prefix(self.dir)
        self.client.put(self.key, 'now')
        event = next(events)
        self.assertEqual((event.key, event.value), (self.key.encode(), b'now'))
        self.client.delete(self.key)
        self.assertIsInstance(next(events), etcd3.events.DeleteEvent)
        cancel()
        past, cancel = self.client.watch(self.key, start_revision=event.mod_revision)
        self.assertEqual(next(past).value, b'now')
        cancel()

    def test_leases(self):
        lease = self.client.lease(600)
        self.client.put(self.key, 'held', lease=lease)
        self.assertEqual(lease.keys, [self.key.encode()])
        self.assertEqual(lease.granted_ttl, 600)
        self.assertEqual(lease.refresh()[0].TTL, 600)
        lease.revoke()
        self.assertEqual(self.client.get(self.key), (None, None))
        after = self.put_briefly().header.revision + 1
        event = self.client.watch_once(self.key, timeout=WAIT, start_revision=after)
        self.assertIsInstance(event, etcd3.events.DeleteEvent)

    def put_briefly(self, ttl=2):
        """Puts the key with a short lease, or with a longer one if that has expired before the put."""
        asked = time.monotonic()
        try:
            return self.client.put(self.key, 'short', lease=self.client.lease(ttl))
        except grpc.RpcError as error:
            if error.code() != grpc.StatusCode.NOT_FOUND or time.monotonic() - asked < ttl:
                raise
        return self.put_briefly(2 * ttl)

    def test_lock(self):
        other = self.client.lock(self.dir, ttl=600)
        with self.client.lock(self.dir, ttl=600) as held:
            self.assertTrue(held.is_acquired())
            self.assertFalse(other.is_acquired())
        self.assertTrue(other.acquire())
        self.assertTrue(other.release())

    def test_maintenance(self):
        self.client.put(self.key, 'x')
        status = self.client.status()
        self.assertGreater(status.db_size, 0)
        self.assertIn(status.leader.id, [member.id for member in self.client.members])
        self.assertEqual([list(m.client_urls) for m in self.client.members], [[ENDPOINT.geturl()]])
        self.assertTrue(self.client.hash())
        self.assertEqual(list(self.client.list_alarms()), [])
        self.client.defragment()
        copy = io.BytesIO()
        self.client.snapshot(copy)
        self.assertGreater(len(copy.getvalue()), 4096)
        _, about = self.client.get(self.key)
        self.client.compact(about.mod_revision)
        with self.assertRaises(etcd3.exceptions.RevisionCompactedError):
            next(self.client.watch_response(self.key, start_revision=1)[0])


if __name__ == '__main__':
    unittest.main(verbosity=2)
