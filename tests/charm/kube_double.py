"""As much of the Kubernetes API as the charm itself uses: objects by their path. usage: kube_double.py PORT

It stands in for the real one where there is a single unit; tests/kube runs the charm on a real Kubernetes."""
import http.server
import json
import sys

SET = "/apis/apps/v1/namespaces/m/statefulsets/pgherd"
OBJECTS = {SET: {"metadata": {"name": "pgherd", "uid": "u"}}}


class Api(http.server.BaseHTTPRequestHandler):
    def _answer(self, status, body):
        text = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def do_GET(self):
        path = self.path.split("?")[0]
        if path in OBJECTS:
            return self._answer(200, OBJECTS[path])
        return self._answer(200, {"items": [entry for name, entry in OBJECTS.items() if name.startswith(path + "/")]})

    def do_PATCH(self):
        entry = OBJECTS.setdefault(self.path.split("?")[0], {})
        entry.update(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self._answer(200, entry)

    def log_message(self, *_):
        pass


http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Api).serve_forever()
