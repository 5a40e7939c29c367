import asyncio
import itertools
import os

import asyncpg


async def main():
    statement = os.environ["STATEMENT"]
    pool = await asyncpg.create_pool()
    for number in itertools.count():
        assert await pool.fetchval(statement, number) == number
        async with pool.acquire() as connection, connection.transaction():
            assert await connection.fetchval(statement, number) == number
        print(number, flush=True)
        await asyncio.sleep(0.03)

asyncio.run(main())
