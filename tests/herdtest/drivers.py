"""Commands that run the applications in tests/real/drivers, each with its maker's driver. All are fetched into the cache."""
import os
import pathlib
import shutil
import subprocess

from . import cache, conda, debian, paths, pypi

SOURCES = pathlib.Path(paths.ROOT, "tests/real/drivers")


def program(name):
    """The machine's own, or else that of conda-forge."""
    package = {"java": "openjdk=25", "go": "go-nocgo=1.27", "node": "nodejs=26"}[name]
    return shutil.which(name) or os.path.join(conda.environment(f"drivers/{name}", package), "bin", name)


def python():
    return os.path.join(pypi.environment("drivers", "psycopg[binary]==3.3.11", "asyncpg==0.32.0"), "bin", "python")


def jdbc():
    folder = cache.folder("drivers/jdbc", cache.digest("jdbc"), lambda into: debian.unpack(into, ["libpostgresql-jdbc-java"]))
    return [program("java"), "-cp", f"{folder}/usr/share/java/postgresql.jar", str(SOURCES / "Jdbc.java")]


def pgx():
    source, module = SOURCES / "pgx.go", "github.com/jackc/pgx/v5@v5.14.1"

    def build(folder):
        shutil.copy(source, folder)
        for words in (["mod", "init", "client"], ["get", module], ["mod", "tidy"], ["build", "-o", "client"]):
            subprocess.run([program("go"), *words], cwd=folder, check=True)
    return [os.path.join(cache.folder("drivers/pgx", cache.digest(module, source.read_text()), build), "client")]


def node_postgres(source=SOURCES / "node_postgres.js"):
    package = "pg@8.23.1"
    node = program("node")
    with_node = {**os.environ, "PATH": os.pathsep.join([os.path.dirname(node), os.environ["PATH"]])}
    folder = cache.folder("drivers/pg", cache.digest(package),
                          lambda into: subprocess.run(["npm", "install", "--silent", "--prefix", into, package], env=with_node, check=True))
    return ["env", f"NODE_PATH={folder}/node_modules", node, str(source)]


IN_PYTHON = {"psycopg": lambda: [python(), str(SOURCES / "with_psycopg.py")],
             "asyncpg": lambda: [python(), str(SOURCES / "with_asyncpg.py")]}
OTHERS = {"JDBC": jdbc, "pgx": pgx, "node-postgres": node_postgres}
