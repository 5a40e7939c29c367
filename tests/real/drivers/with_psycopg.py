import itertools
import os
import time

import psycopg

statement = os.environ["STATEMENT"].replace("$1", "%s")
with psycopg.connect() as connection:
    for number in itertools.count():
        connection.autocommit = number % 2 == 0
        assert connection.execute(statement, [number]).fetchone() == (number,)
        connection.commit()
        print(number, flush=True)
        time.sleep(0.03)
