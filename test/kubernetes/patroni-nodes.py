"""Makes the requests of a Patroni primary and standby with Patroni's own etcd client.

Usage: patroni-nodes.py ENDPOINTS CA_FILE CERT_FILE KEY_FILE USER PASSWORD SCOPE
Prints a line of JSON after each cycle. No PostgreSQL is involved.
"""
import itertools
import json
import sys

from patroni.dcs.etcd3 import Etcd3
from patroni.exceptions import DCSError

endpoints, cacert, cert, key, username, password, scope = sys.argv[1:]


def connect(name):
    return Etcd3({
        'name': name, 'scope': scope, 'ttl': 90, 'loop_wait': 10, 'retry_timeout': 40,
        'protocol': 'https', 'hosts': endpoints.replace('https://', ''),
        'cacert': cacert, 'cert': cert, 'key': key, 'username': username, 'password': password,
    })


primary, standby = connect('primary'), connect('standby')
if not primary.attempt_to_acquire_leader():
    sys.exit('the leader key is taken')

for position in itertools.count(1):
    try:
        for node in (primary, standby):
            node.get_cluster()
            node.touch_member({'state': 'running'})
        is_renewed = primary.update_leader(position)
        # The standby reads a cache that only its watch updates.
        standby.watch(None, 0.2)
        seen = standby.get_cluster()
    except DCSError:
        # Patroni, too, tries again in its next cycle.
        primary.watch(None, 0.2)
        continue
    leader = seen.leader and [seen.leader.name, seen.leader.session, seen.leader.index]
    cycle = {'written': position if is_renewed else 0, 'seen': seen.last_lsn, 'leader': leader}
    sys.stdout.write(json.dumps(cycle) + '\n')
    sys.stdout.flush()
