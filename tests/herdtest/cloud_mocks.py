"""Stand-ins for services of the clouds, as far as pgBackRest uses them. They are no evidence of how the real ones behave."""
import base64
import datetime
import hashlib
import json
import re
import subprocess
import urllib.parse

from .servers import Mock


def _json(value):
    return 200, {}, json.dumps(value).encode()


class Gcs(Mock):
    """Google Cloud Storage with one bucket in memory, and the server that issues its tokens."""
    TOKEN = "for the service account"

    def __init__(self, folder):
        super().__init__(folder)
        self.objects, self.uploads = {}, []

    def repository(self):
        key = subprocess.run(["openssl", "genrsa", "2048"], capture_output=True, text=True, check=True).stdout
        account = {"client_email": "backups@example.invalid", "private_key": key, "token_uri": f"https://localhost:{self.port}/token"}
        return {"type": "gcs", "bucket": "backups", "endpoint": f"localhost:{self.port}", "ca_file": self.ca_file,
                "secret_file": self.write("account.json", json.dumps(account, indent=1))}

    def answer(self, request, body):
        url = urllib.parse.urlsplit(request.path)
        query = dict(urllib.parse.parse_qsl(url.query))
        if url.path == "/token":
            return _json({"access_token": self.TOKEN, "token_type": "Bearer", "expires_in": 3600})
        if "upload_id" in query:
            return self._continue_upload(int(query["upload_id"]), request.headers["content-range"], body)
        if request.headers["authorization"] != f"Bearer {self.TOKEN}":
            return 401, {}, b""
        if url.path.startswith("/batch/"):
            return self._remove_all(body.decode())
        if query.get("uploadType") == "resumable":
            self.uploads.append((query["name"], bytearray()))
            return 200, {"x-guploader-uploadid": len(self.uploads) - 1}, b""
        if "uploadType" in query:
            return self._store(query["name"], body)
        name = urllib.parse.unquote(url.path.partition("/o/")[2])
        return self._object(request, name, query) if name else self._list(query.get("prefix", ""), "delimiter" in query)

    def _describe(self, name, content):
        return {"name": name, "size": str(len(content)), "updated": "2026-01-01T00:00:00.000Z",
                "md5Hash": base64.b64encode(hashlib.md5(content).digest()).decode()}

    def _store(self, name, content):
        self.objects[name] = bytes(content)
        return _json(self._describe(name, content))

    def _continue_upload(self, number, part, body):
        name, content = self.uploads[number]
        content += body
        return (308, {}, b"") if part.endswith("/*") else self._store(name, content)

    def _object(self, request, name, query):
        content = self.objects.pop(name, None) if request.command == "DELETE" else self.objects.get(name)
        if content is None:
            return 404, {}, b""
        if query.get("alt") != "media":
            return _json(self._describe(name, content))
        first, last = request.headers.get("range", "bytes=0-").removeprefix("bytes=").split("-")
        return 200, {}, content[int(first):int(last) + 1 if last else None]

    def _list(self, prefix, flat):
        found = {name: content for name, content in sorted(self.objects.copy().items()) if name.startswith(prefix)}
        folders = {name: prefix + name[len(prefix):].split("/")[0] + "/" for name in found if flat and "/" in name[len(prefix):]}
        return _json({"prefixes": sorted(set(folders.values())),
                      "items": [self._describe(name, content) for name, content in found.items() if name not in folders]})

    def _remove_all(self, requests):
        parts = ""
        for number, name in enumerate(re.findall(r"DELETE \S*?/o/(\S+)", requests)):
            self.objects.pop(urllib.parse.unquote(name), None)
            parts += (f"--part\r\ncontent-type: application/http\r\ncontent-id: response-{number}\r\n\r\n"
                      "HTTP/1.1 204 No Content\r\n\r\n\r\n")
        return 200, {"content-type": "multipart/mixed; boundary=part"}, f"{parts}--part--\r\n".encode()


class AwsIdentity(Mock):
    """Exchanges a pod's token for temporary keys of an S3Server: as STS does, or without TLS as the agent of EKS Pod Identity."""
    TOKEN = "token-of-the-pod"

    def __init__(self, s3, tls):
        super().__init__(s3.path("identity"))
        self.tls, self.ca_file, self.certificate, self.key = tls, s3.ca_file, s3.path("tls/public.crt"), s3.path("tls/private.key")
        issued = s3.curl("/", "--cacert", s3.ca_file, "--user", "backup:the-right-secret", "--aws-sigv4", "aws:amz:us-east-1:sts",
                         "--data", "Action=AssumeRole&Version=2011-06-15")
        self.keys = {name: re.search(f"<{name}>(.*?)<", issued)[1] for name in ("AccessKeyId", "SecretAccessKey", "SessionToken")}
        self.keys["Expiration"] = (datetime.datetime.now(datetime.UTC) + datetime.timedelta(minutes=50)).strftime("%Y-%m-%dT%H:%M:%SZ")

    def variables(self):
        """What EKS gives a pod."""
        token = self.folder / "token"
        token.write_text(self.TOKEN)
        if self.tls:
            return {"AWS_ROLE_ARN": "arn:aws:iam::000000000000:role/backups", "AWS_WEB_IDENTITY_TOKEN_FILE": str(token)}
        return {"AWS_CONTAINER_CREDENTIALS_FULL_URI": f"http://127.0.0.1:{self.port}/v1/credentials",
                "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(token)}

    def answer(self, request, body):
        if self.TOKEN not in (request.path if self.tls else request.headers["authorization"]):
            return 403, {}, b""
        if not self.tls:
            return _json({**self.keys, "Token": self.keys["SessionToken"]})
        keys = "".join(f"<{name}>{value}</{name}>" for name, value in self.keys.items())
        result = f"<AssumeRoleWithWebIdentityResult><Credentials>{keys}</Credentials></AssumeRoleWithWebIdentityResult>"
        return 200, {}, f"<AssumeRoleWithWebIdentityResponse>{result}</AssumeRoleWithWebIdentityResponse>".encode()
