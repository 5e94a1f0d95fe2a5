"""A real single-node Kubernetes cluster, with pods, Services and DNS.

It runs in its own namespaces: its root user is not the host's, its network is isolated, and it creates no cgroups.
Network policies are stored but not enforced.
"""

from __future__ import annotations

import json
import os
import secrets
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

from support.certificates import Authority, openssl
from support.node import REPOSITORY
from support.programs import conda
from support.waiting import wait_for

PROGRAMS = ("kubernetes-server=1.34", "kubernetes-node=1.34", "kubernetes-client=1.34", "etcd", "coredns", "runc")
HELM = "kubernetes-helm=4"
# These are unpacked rather than installed, since installing containerd would start a service.
DEBIAN_PROGRAMS = ("containerd", "containernetworking-plugins")
# The host user ID that root inside the namespaces maps to.
ROOT_ID = 200000
ADDRESS = "10.88.0.1"
PODS = "10.88.0.0/24"
SERVICES = "10.96.0.0/24"
START_SECONDS = 240
SYSTEM_PATH = "/usr/sbin:/usr/bin:/sbin:/bin"


def run(*command: object, typed: str = "", **options: object) -> str:
    done = subprocess.run([*map(str, command)], input=typed, capture_output=True, text=True, **options)
    assert done.returncode == 0, f"{' '.join(map(str, command))}: status {done.returncode}\n{done.stderr[-3000:]}"
    return done.stdout


class Kubernetes:
    def __init__(self, folder: Path, programs: Path, helm: Path) -> None:
        """`folder` must be accessible to every user. It receives the logs of all components."""
        self.folder = folder
        self._programs = programs
        self._helm = helm
        self._processes: dict[str, subprocess.Popen] = {}
        self._init = 0
        self._volumes = 0

    def shell(self, script: str, cwd: Path | None = None, **variables: str) -> str:
        """Runs a script as a cluster administrator, and returns its output.

        The script has kubectl, helm and the AWS CLI, and uses the pods' network and name server.
        """
        return run(*self._as_administrator(script), cwd=cwd, env=self._environment | variables)

    @contextmanager
    def background(
        self, name: str, script: str, cwd: Path | None = None, **variables: str
    ) -> Iterator[subprocess.Popen]:
        """Like `shell`, but runs in the background with its output in NAME.log. On exit, kills the script and its
        children.
        """
        with (self.folder / f"{name}.log").open("ab") as log:
            process = subprocess.Popen(
                self._as_administrator(script),
                cwd=cwd,
                env=self._environment | variables,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        try:
            yield process
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()

    def get(self, what: str) -> dict:
        return json.loads(self.shell(f"kubectl get {what} --output=json"))

    def load_image(self, archive: Path) -> None:
        with archive.open("rb") as content:
            subprocess.run(
                self._inside("ctr", "--namespace=k8s.io", "images", "import", "-"),
                stdin=content,
                stdout=subprocess.DEVNULL,
                check=True,
            )

    def add_volumes(self, count: int) -> None:
        """Adds empty 10 GiB volumes for claims without a storage class. Each volume serves one claim."""
        here = {
            "required": {
                "nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]
            }
        }
        paths = [self.folder / f"volume-{self._volumes + number}" for number in range(count)]
        self._volumes += count
        run(*self._inside("mkdir", *paths))
        spec = {"capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"], "nodeAffinity": here}
        volumes = [
            {
                "apiVersion": "v1",
                "kind": "PersistentVolume",
                "metadata": {"name": path.name},
                "spec": {**spec, "local": {"path": str(path)}},
            }
            for path in paths
        ]
        self.shell(
            "kubectl create "
            f"--filename={self._write('volumes.json', {'apiVersion': 'v1', 'kind': 'List', 'items': volumes})}"
        )

    def start(self) -> None:
        run("apt-get", "download", "--quiet", *DEBIAN_PROGRAMS, cwd=self.folder)
        for package in self.folder.glob("*.deb"):
            run("dpkg-deb", "--extract", package, self.folder / "debian")
        self._make_credentials()
        self._make_namespaces()
        self._start_control_plane()
        self._start_node()
        self._wait("kubectl wait --for=condition=ready --timeout=5s node/machine", "the node")

    def end(self) -> None:
        # Killing the init process of the namespaces ends all other processes in them.
        if "namespaces" in self._processes:
            self._processes["namespaces"].kill()
        for process in self._processes.values():
            process.wait(60)

    @property
    def _environment(self) -> dict[str, str]:
        return {
            "PATH": f"{Path(sys.executable).parent}:{self._programs}/bin:{self._helm}/bin:{SYSTEM_PATH}",
            "HOME": str(self.folder / "home"),
            "KUBECONFIG": str(self.folder / "home/kubeconfig"),
            "AWS_EC2_METADATA_DISABLED": "true",
        }

    def _as_administrator(self, script: str) -> list[str]:
        script = f"mount --bind {self.folder}/resolv.conf /etc/resolv.conf\n{script}"
        return [
            "nsenter",
            f"--target={self._init}",
            "--net",
            "unshare",
            "--mount",
            "bash",
            "-eo",
            "pipefail",
            "-c",
            script,
        ]

    def _write(self, name: str, content: str | dict) -> Path:
        (self.folder / name).write_text(content if isinstance(content, str) else json.dumps(content))
        return self.folder / name

    def _inside(self, *command: object) -> list[str]:
        path = f"{self.folder}/debian/usr/bin:{self.folder}/programs/bin:{SYSTEM_PATH}"
        return [
            "nsenter",
            f"--target={self._init}",
            "--all",
            "env",
            "--ignore-environment",
            f"PATH={path}",
            *map(str, command),
        ]

    def _spawn(self, name: str, command: list[str]) -> None:
        with (self.folder / f"{name}.log").open("wb") as log:
            self._processes[name] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def _serve(self, program: str, *arguments: object) -> None:
        self._spawn(program, self._inside(program, *arguments))

    def _wait(self, command: str, what: str) -> None:
        def succeeds() -> bool:
            for name, process in self._processes.items():
                assert process.poll() is None, f"{name} has ended:\n{(self.folder / f'{name}.log').read_text()[-3000:]}"
            return self.shell(f"if {command} >/dev/null; then echo yes; fi") != ""

        wait_for(succeeds, START_SECONDS, what, every=1)

    def _make_credentials(self) -> None:
        """Creates one token with full access, shared by the administrator and the components."""
        authority = Authority(self.folder)
        token = secrets.token_hex(16)
        authority.issue(hosts=f"IP:{ADDRESS},DNS:kubernetes.default.svc")
        openssl("genrsa", "-out", self.folder / "accounts.key", 2048)
        self._write("tokens.csv", f"{token},admin,admin,system:masters\n")
        configuration = {
            "apiVersion": "v1",
            "kind": "Config",
            "current-context": "test",
            "clusters": [
                {
                    "name": "test",
                    "cluster": {"server": f"https://{ADDRESS}:6443", "certificate-authority": str(authority.file)},
                }
            ],
            "users": [{"name": "admin", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}],
        }
        (self.folder / "home").mkdir()
        for name in ("kubeconfig", "home/kubeconfig"):
            self._write(name, configuration)
        self._write("resolv.conf", f"nameserver {ADDRESS}\nsearch cluster.local\noptions ndots:5\n")

    def _make_namespaces(self) -> None:
        (self.folder / "programs").mkdir()
        run("chown", "--recursive", f"{ROOT_ID}:{ROOT_ID}", self.folder)
        # Bind-mount the programs, since the namespace's root may be unable to reach their directory. An init process
        # that ignores SIGCHLD leaves no zombies.
        first = (
            "unshare --user --net --mount --uts --ipc --pid --fork --kill-child env --ignore-signal=CHLD sleep infinity"
        )
        script = f'mount --bind -o ro "$0" "$1" && exec {first}'
        self._spawn(
            "namespaces", ["unshare", "--mount", "sh", "-c", script, str(self._programs), str(self.folder / "programs")]
        )
        parent = self._processes["namespaces"].pid

        def sleeper() -> int:
            children = Path(f"/proc/{parent}/task/{parent}/children").read_text().split()
            return int(children[0]) if children and Path(f"/proc/{parent}/comm").read_text() == "unshare\n" else 0

        self._init = wait_for(sleeper, 30, "the namespaces")
        for name in ("uid_map", "gid_map"):
            Path(f"/proc/{self._init}/{name}").write_text(f"0 {ROOT_ID} {ROOT_ID}\n")
        run(
            *self._inside(
                "sh",
                "-ec",
                f"""
            mount -t proc proc /proc
            for folder in /run /var/lib /var/log; do mount -t tmpfs tmpfs $folder; done
            mount --make-rshared /
            hostname machine
            ip link set lo up
            ip link add cni0 type bridge
            ip address add {ADDRESS}/24 dev cni0
            ip link set cni0 up
            ip route add {SERVICES} dev cni0
        """,
            )
        )

    def _start_control_plane(self) -> None:
        folder = self.folder
        self._serve("etcd", "--data-dir=/var/lib/etcd")
        self._serve(
            "kube-apiserver",
            "--etcd-servers=http://127.0.0.1:2379",
            f"--bind-address={ADDRESS}",
            f"--advertise-address={ADDRESS}",
            f"--tls-cert-file={folder}/server.pem",
            f"--tls-private-key-file={folder}/server.key",
            f"--token-auth-file={folder}/tokens.csv",
            "--authorization-mode=RBAC",
            f"--service-cluster-ip-range={SERVICES}",
            (
                "--api-audiences=https://kubernetes.default.svc.cluster.local,k3s"
            ),  # Two audiences, as on k3s, RKE2 and AKS.
            "--service-account-issuer=https://kubernetes.default.svc.cluster.local",
            f"--service-account-key-file={folder}/accounts.key",
            f"--service-account-signing-key-file={folder}/accounts.key",
            "--kubelet-preferred-address-types=InternalIP",
        )
        self._wait("kubectl get --raw /readyz", "the API server")
        common = (f"--kubeconfig={folder}/kubeconfig", "--secure-port=0", "--leader-elect=false")
        self._serve(
            "kube-controller-manager",
            *common,
            f"--root-ca-file={folder}/authority.pem",
            f"--flex-volume-plugin-dir={folder}/plugins",
        )
        self._serve("kube-scheduler", *common)

    def _start_node(self) -> None:
        folder = self.folder
        (folder / "cni").mkdir()
        addresses = {"type": "host-local", "subnet": PODS, "routes": [{"dst": "0.0.0.0/0"}]}
        bridge = {"type": "bridge", "bridge": "cni0", "isGateway": True, "hairpinMode": True, "ipam": addresses}
        self._write("cni/pods.conflist", {"cniVersion": "0.4.0", "name": "pods", "plugins": [bridge]})
        self._serve(
            "containerd",
            "--config",
            self._write(
                "containerd.toml",
                f"""
            version = 2
            root = "{folder}/containerd"
            [plugins."io.containerd.grpc.v1.cri"]
            sandbox_image = "pause:1"
            disable_cgroup = true
            disable_apparmor = true
            restrict_oom_score_adj = true
            disable_hugetlb_controller = true
            cni = {{bin_dir = "{folder}/debian/usr/lib/cni", conf_dir = "{folder}/cni"}}
        """,
            ),
        )
        self._wait(" ".join(self._inside("ctr", "version")), "containerd")
        self.load_image(self._make_pause_image())
        self._serve(
            "kubelet",
            f"--kubeconfig={folder}/kubeconfig",
            f"--node-ip={ADDRESS}",
            "--config",
            self._write(
                "kubelet.json",
                {
                    "apiVersion": "kubelet.config.k8s.io/v1beta1",
                    "kind": "KubeletConfiguration",
                    "featureGates": {"KubeletInUserNamespace": True},
                    "cgroupsPerQOS": False,
                    "enforceNodeAllocatable": [],
                    "failSwapOn": False,
                    "localStorageCapacityIsolation": False,
                    "resolvConf": "",
                    "clusterDNS": [ADDRESS],
                    "clusterDomain": "cluster.local",
                    "volumePluginDir": f"{folder}/plugins",
                    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
                    "authorization": {"mode": "AlwaysAllow"},
                    # Keep images and pods, however full the host's disk is.
                    "imageGCHighThresholdPercent": 100,
                    "evictionHard": {"memory.available": "1Mi"},
                },
            ),
        )
        self._serve(
            "coredns",
            "-conf",
            self._write(
                "Corefile",
                f".:53 {{\nbind {ADDRESS}\nkubernetes cluster.local {{\nkubeconfig {folder}/kubeconfig test\n}}\n}}\n",
            ),
        )
        self._serve(
            "kube-proxy",
            f"--kubeconfig={folder}/kubeconfig",
            "--proxy-mode=iptables",
            "--masquerade-all",
            "--conntrack-max-per-core=0",
            "--conntrack-tcp-timeout-established=0",
            "--conntrack-tcp-timeout-close-wait=0",
            "--feature-gates=KubeletInUserNamespace=true",
        )

    def _make_pause_image(self) -> Path:
        """Builds the pause image, which holds a pod's namespaces. Its program sits at the entry point that
        Deploy/image.py sets.
        """
        program, layer, layout, archive = (
            self.folder / name for name in ("pause", "pause-layer.tar", "pause-layout", "pause.tar")
        )
        run(
            "gcc",
            "-static",
            "-o",
            program,
            "-x",
            "c",
            "-",
            typed="#include <unistd.h>\nint main(void) { for (;;) pause(); }\n",
        )
        with tarfile.open(layer, "w") as content:
            content.add(program, "usr/bin/conclave")
        run(
            sys.executable,
            REPOSITORY / "Deploy/image.py",
            "pause",
            65535,
            "/tmp",
            layer,
            1,
            run("dpkg", "--print-architecture").strip(),
            0,
            layout,
        )
        run("tar", "--create", "--file", archive, "--directory", layout, *os.listdir(layout))
        return archive


@contextmanager
def running_cluster() -> Iterator[Kubernetes]:
    """Starts a cluster, or skips the test if this machine cannot run one."""
    if os.geteuid() != 0:
        pytest.skip("only root can give Kubernetes its range of users")
    if missing := [name for name in ("apt-get", "gcc", "ip", "iptables") if not shutil.which(name, path=SYSTEM_PATH)]:
        pytest.skip(f"not installed: {', '.join(missing)}")
    # The namespace's root cannot enter pytest's folders.
    with tempfile.TemporaryDirectory(prefix="kubernetes-", dir="/tmp") as folder:
        os.chmod(folder, 0o755)
        kubernetes = Kubernetes(Path(folder), conda(*PROGRAMS), conda(HELM))
        try:
            kubernetes.start()
            yield kubernetes
        finally:
            kubernetes.end()
