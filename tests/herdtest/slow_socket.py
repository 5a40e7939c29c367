"""Takes the place of a Unix-domain socket, and passes each new connection on after a delay.

usage: python3 slow_socket.py PATH SECONDS    prints a line when it listens, and restores the socket when its input ends"""
import asyncio
import os
import sys


async def copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    try:
        while data := await reader.read(65536):
            writer.write(data)
    finally:
        writer.close()


async def serve(path: str, delay: float) -> None:
    async def relay(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await asyncio.sleep(delay)
        answers, requests = await asyncio.open_unix_connection(f"{path}.real")
        await asyncio.gather(copy(reader, requests), copy(answers, writer), return_exceptions=True)
    os.rename(path, f"{path}.real")
    try:
        await asyncio.start_unix_server(relay, path)
        print("listening", flush=True)
        await asyncio.to_thread(sys.stdin.read)
    finally:
        os.rename(f"{path}.real", path)


if __name__ == "__main__":
    asyncio.run(serve(sys.argv[1], float(sys.argv[2])))
