"""A worker with psycopg.

worker.py CONNINFO sessions COUNT   runs so many short sessions, one after the other
worker.py CONNINFO hold             keeps a session busy until it ends, or until SIGTERM
worker.py CONNINFO dump             begins a dump without end, and stops reading it
"""
import signal
import sys
import time

import psycopg

conninfo, job = sys.argv[1:3]
if job == 'sessions':
    for _ in range(int(sys.argv[3])):
        with psycopg.connect(conninfo) as connection:
            assert connection.execute('select 1').fetchone() == (1,)
elif job == 'hold':
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    with psycopg.connect(conninfo, autocommit=True) as connection:
        print('open', flush=True)
        while signal.SIGTERM not in signal.sigpending():
            connection.execute('select pg_sleep(0.5)')
else:
    with psycopg.connect(conninfo) as connection, connection.cursor().copy("copy (select generate_series(1, 1e9), repeat('x', 999)) to stdout") as rows:
        rows.read()
        print('open', flush=True)
        time.sleep(600)
