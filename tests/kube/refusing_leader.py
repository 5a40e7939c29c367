"""The REST API of a member that says it leads, and refuses every order. It stands in for a pod that has no node to run on."""
import contextlib
import http.server
import json
import threading

ADDRESS = "127.0.0.77"


@contextlib.contextmanager
def refusing_leader(place, pod, config):
    bodies = {"/patroni": {"state": "running", "role": "primary", "patroni": {"name": pod}}, "/config": config,
              "/cluster": {"members": [{"name": pod, "role": "leader", "state": "running"}]}}

    class Handler(http.server.BaseHTTPRequestHandler):
        def answer(self, status, text):
            self.send_response_only(status)
            self.end_headers()
            self.wfile.write(text.encode())

        def do_GET(self):
            self.answer(200 if self.path in bodies else 404, json.dumps(bodies.get(self.path, {})))

        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.answer(401, "wrong password")

    with http.server.ThreadingHTTPServer((ADDRESS, 8008), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            place.merge("pods", pod, metadata={"annotations": {"status": json.dumps({"api_url": f"http://{ADDRESS}:8008/patroni"})}})
            place.merge("pods", f"{pod}/status", status={"podIP": ADDRESS})
            yield
        finally:
            server.shutdown()
