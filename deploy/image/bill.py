"""The image's bill of materials, in CycloneDX."""
import json
import re
import urllib.parse
from collections.abc import Iterable

Component = dict[str, str | dict[str, str]]
_DISTRIBUTIONS = {"bookworm": "debian-12", "trixie": "debian-13"}


def _component(kind: str, name: str, version: str, qualifiers: str) -> Component:
    return {"type": "library", "name": name, "version": version,
            "purl": f"pkg:{kind}/{urllib.parse.quote(name, safe='+')}@{urllib.parse.quote(version)}{qualifiers}"}


def debian(name: str, version: str, architecture: str, supplier: str, release: str) -> Component:
    qualifiers = f"?arch={architecture}&distro={_DISTRIBUTIONS.get(release, release)}"
    return {**_component("deb/debian", name, version, qualifiers), "supplier": {"name": supplier}}


def conda(name: str, version: str, build: str, platform: str) -> Component:
    qualifiers = f"?build={build}&channel=conda-forge&subdir={platform}"
    return {**_component("conda", name, version, qualifiers), "supplier": {"name": "conda-forge"}}


def own(name: str, version: str) -> Component:
    """What comes from no distribution."""
    return _component("generic", name, version, "")


def installed(status: str, release: str) -> list[Component]:
    """Each installed package of dpkg's status file."""
    paragraphs = (dict(re.findall(r"^([A-Za-z-]+): (.*)$", paragraph, re.M)) for paragraph in status.split("\n\n"))
    return [debian(fields["Package"], fields["Version"], fields["Architecture"], fields["Maintainer"], release)
            for fields in paragraphs if fields.get("Status") == "install ok installed"]


def document(components: Iterable[Component], version: str) -> bytes:
    """`version`: pgherd's. Something that several layers have is listed once."""
    program: Component = {**own("pgherd", version), "type": "application"}
    found = {str(each["purl"]): {**each, "bom-ref": each["purl"]} for each in [program, *components]}
    whole = {"bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1,
             "metadata": {"component": {"type": "container", "name": "pgherd", "version": version}}, "components": list(found.values())}
    return json.dumps(whole, indent=1).encode() + b"\n"
