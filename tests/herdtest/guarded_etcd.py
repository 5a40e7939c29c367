"""An etcd that requires a client certificate and a login."""
import subprocess

ETCD_PASSWORD = "of-etcd"
FILES = ("etcd.crt", "etcd.key", "etcd-password")


def start_guarded(etcd, folder):
    """Writes FILES into the folder, and returns the options with which pgherd uses them from there.

    One certificate is the CA, the server's and the client's. etcd's gateway refuses clients with a common name."""
    certificate, key = folder / "etcd.crt", folder / "etcd.key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2",
                    "-subj", "/O=test", "-addext", f"subjectAltName=IP:{etcd.host.address}", "-keyout", key, "-out", certificate],
                   check=True, capture_output=True)
    url = f"https://{etcd.host.address}:2479"
    etcd.flags = ["--listen-client-urls", f"http://{etcd.endpoint},{url}", "--client-cert-auth", f"--cert-file={certificate}",
                  f"--key-file={key}", f"--trusted-ca-file={certificate}"]
    etcd.start()
    etcd.ctl("user", "add", f"root:{ETCD_PASSWORD}")
    etcd.ctl("auth", "enable")
    (folder / "etcd-password").write_text(ETCD_PASSWORD + "\n")
    return ["--etcd", url, "--etcd-cacert", "etcd.crt", "--etcd-cert", "etcd.crt", "--etcd-key", "etcd.key", "--etcd-user", "root",
            "--etcd-password-file", "etcd-password"]
