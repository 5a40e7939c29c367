"""`kubectl pgherd` as on an administrator's machine: the real kubectl, outside of the pods' network."""
import json
import os
import pathlib
import subprocess

from herdtest import paths


class Plugin:
    def __init__(self, pg, folder):
        self.pg, self.folder = pg, folder
        (folder / "kubectl").symlink_to(pg.kube.programs["kubectl"])
        (folder / "kubectl-pgherd").symlink_to(paths.PGHERD)
        self.environment = os.environ | {"PATH": f"{folder}:{os.environ['PATH']}", "KUBECONFIG": pg.kube.kubeconfig}

    def start(self, verb, *words, **options):
        return subprocess.Popen([self.folder / "kubectl", "pgherd", verb, "-n", self.pg.namespace, *words], env=self.environment,
                                text=True, **options)

    def run(self, *words, code=0):
        """What it prints, and what it complains of."""
        with self.start(*words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
            try:
                printed, complaint = process.communicate(timeout=90)
            finally:
                process.kill()
        assert process.returncode == code, printed + complaint
        return printed, complaint

    def processes(self):
        """The command lines of all that runs for the plugin, which is known by its PATH."""
        found = []
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            try:
                if f"PATH={self.folder}:".encode() in (process / "environ").read_bytes():
                    found.append((process / "cmdline").read_text().replace("\0", " "))
            except OSError:
                continue  # it has ended meanwhile
        return found

    def user(self, name, *rules):
        """The option for a user who has only these rights, and whose credentials come from a program, as on EKS and GKE."""
        self.pg.kubectl("create", "serviceaccount", name)
        for number, rule in enumerate(rules):
            self.pg.kubectl("create", "role", f"{name}-{number}", *rule.split())
            self.pg.kubectl("create", "rolebinding", f"{name}-{number}", f"--role={name}-{number}",
                            f"--serviceaccount={self.pg.namespace}:{name}")
        version = "client.authentication.k8s.io/v1"
        credentials, path = self.folder / f"{name}.json", self.folder / f"{name}.kubeconfig"
        token = self.pg.kubectl("create", "token", name).strip()
        credentials.write_text(json.dumps({"apiVersion": version, "kind": "ExecCredential", "status": {"token": token}}))
        config = json.loads(self.pg.kubectl("config", "view", "--raw", "--flatten", "--minify", "--output=json"))
        program = {"apiVersion": version, "command": "cat", "args": [str(credentials)], "interactiveMode": "Never"}
        config["users"][0]["user"] = {"exec": program}
        path.write_text(json.dumps(config))
        return f"--kubeconfig={path}"
