"""Three Postgres nodes under Patroni, with etcd and HAProxy, all on the loopback address."""

import contextlib
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import sysconfig
import time
from pathlib import Path

import httpx
import psutil
import psycopg
from failovers import query

ROOT = Path(__file__).parents[4]
GUIDE = ROOT / "docs/databases/high-availability.md"
TOOLS = ROOT / ".tox/.tools/cluster"
NODES = ("db-1", "db-2", "db-3")
TIMEOUT = 180


def wait_for(what, condition):
    """Poll a function, also through an outage, and return its first true result."""
    deadline, last_error = time.monotonic() + TIMEOUT, None
    while time.monotonic() < deadline:
        try:
            if result := condition():
                return result
        except (psycopg.OperationalError, httpx.HTTPError) as error:
            last_error = error
        time.sleep(0.25)
    raise TimeoutError(f"waited {TIMEOUT} s for {what}") from last_error


def free_addresses(count):
    """Return distinct loopback addresses with unused ports."""
    with contextlib.ExitStack() as stack:
        bound = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [f"127.0.0.1:{each.getsockname()[1]}" for each in bound]


def url_of(address, name="postgres"):
    """Return the URL of a database, for the role with the same name."""
    return f"postgresql://{name}@{address}/{name}?connect_timeout=5&target_session_attrs=read-write"


@contextlib.contextmanager
def running(log, *command, **options):
    """Run a program for as long as the block runs."""
    with log.open("ab") as output:
        process = subprocess.Popen(command, stdout=output, stderr=output, **options)
    try:
        yield process
    finally:
        process.terminate()
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(30)
        process.kill()
        process.wait()


class Patroni(contextlib.ExitStack):
    """The servers, which use the binaries and the user of a `server.Cluster`."""

    def __init__(self, cluster, logs):
        super().__init__()
        self._cluster, self._logs, self._home = cluster, logs, cluster.directory()
        self.proxy, self._etcd, self._peer, *others = free_addresses(9)
        self._postgres = dict(zip(NODES, others[:3], strict=True))
        self._apis = dict(zip(NODES, others[3:], strict=True))
        self._agents = {}
        self._http = self.enter_context(httpx.Client(trust_env=False, timeout=60))

    def start(self):
        """Start etcd, and HAProxy with the guide's configuration. `prepare` starts the nodes."""
        self._start_tool(
            "etcd",
            f"--listen-client-urls=http://{self._etcd}",
            f"--advertise-client-urls=http://{self._etcd}",
            f"--listen-peer-urls=http://{self._peer}",
            f"--initial-advertise-peer-urls=http://{self._peer}",
            f"--initial-cluster=default=http://{self._peer}",
        )
        wait_for("etcd", lambda: self._http.get(f"http://{self._etcd}/health").is_success)
        example = re.search(r"^global\n[^`]*", GUIDE.read_text(), re.MULTILINE)[0]
        lines = [re.sub(r"\n +server .*", "", example).replace("bind :5432", f"bind {self.proxy}")]
        assert f"bind {self.proxy}" in lines[0]
        for node, api in self._apis.items():
            lines.append(f"server {node} {self._postgres[node]} check port {api.split(':')[1]}")
            self.callback(self._kill_postgres, node)
        (self._home / "haproxy.cfg").write_text("\n".join([*lines, ""]))
        self._start_tool("haproxy", "-db", "-f", "haproxy.cfg")

    def prepare(self, *, synchronous):
        """Start the nodes that are down, and wait for two standbys that replicate in this mode."""
        for node in NODES:
            if node not in self._agents:
                self._start_node(node)
        wait_for("Patroni", lambda: self._ask("PATCH", "config", synchronous_mode=synchronous))
        standby = "sync_standby" if synchronous else "replica"

        def roles():
            members = self._ask("GET", "cluster").json()["members"]
            streaming = sorted(each["role"] for each in members if each["state"] == "streaming")
            return ["replica", standby] == streaming and {m["role"]: m["name"] for m in members}

        found = wait_for("two standbys", roles)
        self._leader, self._candidate = found["leader"], found[standby]
        wait_for("HAProxy", lambda: self._primary() == self._postgres[self._leader])

    def stop_replication(self):
        """Let the standbys receive the commits so far, and no later ones."""
        url = url_of(self._postgres[self._leader])
        ((position,),) = query(url, "SELECT pg_current_wal_flush_lsn()")
        senders = "SELECT pid FROM pg_stat_replication WHERE flush_lsn >= %s"
        wait_for("the standbys", lambda: len(query(url, senders, position)) == 2)
        for (pid,) in query(url, senders, position):
            psutil.Process(pid).suspend()

    def switch_over(self):
        """Have Patroni shut the primary down and promote a standby."""
        self._ask("POST", "switchover", leader=self._leader, candidate=self._candidate)

    def crash(self):
        """Kill the primary and its Patroni."""
        self._agents.pop(self._leader).kill()
        self._kill_postgres(self._leader)

    def has_failed_over(self):
        """Return whether HAProxy leads to another primary than after `prepare`."""
        return self._primary() != self._postgres[self._leader]

    def _primary(self):
        ((port,),) = query(url_of(self.proxy), "SELECT inet_server_port()")
        return f"127.0.0.1:{port}"

    def _ask(self, method, path, **body):
        url = f"http://{self._apis[next(iter(self._agents))]}/{path}"
        return self._http.request(method, url, json=body or None).raise_for_status()

    def _kill_postgres(self, node):
        """Kill a node's server, which Patroni has detached from itself."""
        with contextlib.suppress(FileNotFoundError, psutil.NoSuchProcess):
            data = self._home / node
            server = psutil.Process(int((data / "postmaster.pid").read_text().split()[0]))
            if str(data) in server.cmdline():  # The file outlives a crash.
                server.suspend()
                for process in [*server.children(), server]:
                    with contextlib.suppress(psutil.NoSuchProcess):
                        process.kill()

    def _run(self, name, *command, **options):
        log = self._logs / f"{name}.log"
        return self.enter_context(running(log, *command, cwd=self._home, **options))

    def _start_tool(self, name, *arguments):
        program = shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin:{TOOLS}")
        assert program, f"{name} is missing: run `.ci/tools cluster`"
        self._run(name, program, *arguments, env={"LD_LIBRARY_PATH": TOOLS})

    def _readable(self, directory):
        """Return a directory, or a copy if it is closed to the servers' user, as in root's home."""
        if subprocess.call(["test", "-r", directory], **self._cluster.user) == 0:
            return directory
        copy = self._home / directory.name
        if not copy.exists():
            unused = shutil.ignore_patterns("__pycache__", "site-packages", "test", "*.a")
            shutil.copytree(directory, copy, symlinks=True, ignore=unused)
        return copy

    def _start_node(self, node):
        settings = {
            "scope": "shop",
            "name": node,
            "etcd3": {"host": self._etcd},
            "restapi": {"listen": self._apis[node], "connect_address": self._apis[node]},
            "watchdog": {"mode": "off"},
            "bootstrap": {
                "dcs": {"ttl": 30, "loop_wait": 3, "postgresql": {"use_pg_rewind": True}},
                "initdb": [{"encoding": "UTF8"}, "no-locale"],
            },
            "postgresql": {
                "listen": self._postgres[node],
                "connect_address": self._postgres[node],
                "bin_dir": str(self._cluster.bin),
                "data_dir": str(self._home / node),
                "pgpass": str(self._home / f"{node}.pgpass"),
                "basebackup": {"checkpoint": "fast"},
                "pg_hba": ["host all,replication all 127.0.0.1/32 trust"],
                "parameters": {
                    "unix_socket_directories": "",
                    # A killed server would leave its files in /dev/shm.
                    "dynamic_shared_memory_type": "mmap",
                },
                "authentication": {
                    "superuser": {"username": "postgres"},
                    "replication": {"username": "replicator"},
                },
            },
        }
        (self._home / f"{node}.yml").write_text(json.dumps(settings))
        prefix = self._readable(Path(sys.base_prefix))
        environment = {
            "PATH": os.defpath,
            "LD_LIBRARY_PATH": prefix / "lib",
            "PYTHONPATH": self._readable(Path(sysconfig.get_path("purelib"))),
        }
        command = (prefix / f"bin/python{sysconfig.get_python_version()}", "-m", "patroni")
        self._agents[node] = self._run(
            node, *command, f"{node}.yml", env=environment, **self._cluster.user
        )
