"""Layers as people name, write and save them."""
import yaml

LAYER = "services:\n  a: {override: replace, command: sleep 1}\n"


def services(daemon):
    return yaml.safe_load(daemon.get("/v1/plan?format=yaml").result).get("services", {})


def test_files_that_are_not_read_as_meant_get_a_warning(make):
    daemon = make(start=False)
    daemon.write_layer("001-web.yml", LAYER)
    daemon.write_layer("002-two.yaml", "summary: one\n---\n" + LAYER)
    daemon.write_layer("003-open.yaml", "summary: 'one\n" + LAYER)
    daemon.write_layer("004-old.yaml.bak", LAYER)
    daemon.start()
    said = daemon.said("stdout") + daemon.said("stderr")
    assert services(daemon) == {}
    assert all(name in said for name in ("001-web.yml", "002-two.yaml", "003-open.yaml")) and "004-old" not in said


def test_a_layer_from_windows_with_merges_in_merges_is_read(daemon):
    with open(daemon.path("layer.yaml"), "w", encoding="utf-16", newline="\r\n") as file:
        file.write("services:\n  a: &a {override: replace, command: sleep 1}\n  b: &b {<<: *a}\n  c: {<<: *b}\n")
    daemon.run("add", "more", daemon.path("layer.yaml"), check=0)
    assert services(daemon)["c"]["command"] == "sleep 1"


def test_a_new_layer_is_refused_with_the_cause(daemon):
    large = f"summary: &s {'x' * 100_000}\nservices: {{a: {{override: replace, command: x, after: [{'*s,' * 100}]}}}}"
    for layer, cause in [("summary: 'one\n" + LAYER, "unterminated quoted string"), (large, "too large"),
                         (LAYER.replace("  ", "\t"), "a tab")]:
        answer = daemon.post("/v1/layers", {"action": "add", "label": "a", "format": "yaml", "layer": layer})
        assert answer.status == 400 and cause in answer.result["message"]
