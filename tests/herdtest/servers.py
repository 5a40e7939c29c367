"""What the servers that tests run beside a cluster have in common: a folder, a free port, and a certificate from a CA of their own."""
import http.server
import os
import pathlib
import socket
import ssl
import subprocess
import threading

from . import processes
from .cluster import free_ports
from .waiting import wait_for


def certify(ca_file, certificate, key, host="localhost"):
    """Makes a CA, and with it a certificate for the host."""
    ca_key = f"{ca_file}.key"
    new_key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "30"]
    authority = ["-x509", *new_key, "-keyout", ca_key, "-out", ca_file, "-subj", "/CN=test authority",
                 "-addext", "keyUsage=critical,keyCertSign,cRLSign"]
    server = ["-x509", "-CA", ca_file, "-CAkey", ca_key, *new_key, "-keyout", key, "-out", certificate, "-subj", f"/CN={host}",
              "-addext", f"subjectAltName=DNS:{host},IP:{host.replace('localhost', '127.0.0.1')}",
              "-addext", "basicConstraints=critical,CA:FALSE"]
    for words in (authority, server):
        subprocess.run(["openssl", "req", *words], check=True, capture_output=True)


class Server:
    """A program that listens on loopback while a `with` block lasts. Members must be able to read `folder`."""

    def __init__(self, folder):
        self.folder, self.port, self.process = pathlib.Path(folder), free_ports(1)[0], None
        self.folder.mkdir(exist_ok=True)
        self.ca_file, self.certificate, self.key = (str(self.folder / name) for name in ("ca.crt", "server.crt", "server.key"))
        certify(self.ca_file, self.certificate, self.key)

    def write(self, name, text):
        (self.folder / name).write_text(text + "\n")
        return str(self.folder / name)

    def command(self):
        raise NotImplementedError

    def listens(self):
        assert self.process.poll() is None, (self.folder / "log").read_text()
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def __enter__(self):
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(self.command(), stdout=log, stderr=log, stdin=subprocess.DEVNULL, env=os.environ)
        wait_for(f"{type(self).__name__} to listen", self.listens, 60)
        return self

    def __exit__(self, *_):
        processes.end(self.process, 10)


class Mock(Server):
    """An HTTP server in a thread. answer(request, body) gives the status, the headers and the body."""
    tls = True

    def answer(self, request, body):
        raise NotImplementedError

    def __enter__(self):
        mock = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def serve(self):
                status, headers, body = mock.answer(self, self.rfile.read(int(self.headers.get("content-length", 0))))
                self.send_response_only(status)
                for name, value in {**headers, "content-length": len(body)}.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(body)
            do_GET = do_POST = do_PUT = do_DELETE = serve

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", self.port), Handler)
        if self.tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(self.certificate, self.key)
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()
