"""A mounted directory that can fail or hang, as a network share does. Mounting needs root and /dev/fuse.

A child process serves the FUSE protocol (fuse(4), linux/fuse.h), and passes every request to a backing directory.
"""

from __future__ import annotations

import ctypes
import errno
import os
import select
import stat
import struct
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

MNT_DETACH = 2
WRITE_BYTES_MAX = 128 << 10


def can_mount_shares() -> bool:
    if os.geteuid() != 0 or not os.access("/dev/fuse", os.R_OK | os.W_OK):
        return False
    return subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode == 0


class FailingShare:
    """Shows `backing` at `path`, to all users, with the usual checks of owners and modes. Creates both directories.

    Nothing is cached, so a fault applies at once. Bind mounts of `path` share its faults.
    """

    def __init__(self, path: Path, backing: Path) -> None:
        self.path = path
        self.backing = backing
        for directory in (path, backing):
            directory.mkdir(parents=True, exist_ok=True)
        command = [sys.executable, "-I", __file__, str(path.absolute()), str(backing.absolute())]
        self._server = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.heal()
        # Teaches the kernel that closing a file needs no request. A killed process would wait for that one.
        (path / ".mounted").touch()
        (path / ".mounted").unlink()

    def fail(self, code: int) -> None:
        """Fails every system call with this errno."""
        self._send(str(code))

    def hang(self) -> None:
        """Blocks every system call until the share heals or its caller is killed, as a hard NFS mount does."""
        self._send("hang")

    def heal(self) -> None:
        self._send("0")

    def close(self) -> None:
        """Unmounts the share. Blocked calls fail."""
        self._server.communicate()

    def __enter__(self) -> FailingShare:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _send(self, mode: str) -> None:
        assert self._server.stdin and self._server.stdout
        print(mode, file=self._server.stdin, flush=True)
        assert self._server.stdout.readline(), "the share's server has ended"


class _FileSystem:
    """Answers requests. A node ID stands for a path, and a file handle is a descriptor of the backing file."""

    INIT, RELEASE, RELEASEDIR = 26, 18, 29
    # FORGET, INTERRUPT and BATCH_FORGET.
    UNANSWERED = (2, 36, 42)

    def __init__(self, backing: bytes) -> None:
        self._paths = {1: backing}
        self._nodes = {backing: 1}
        self._listings: dict[int, list[bytes]] = {}
        self._last_id = 1
        self._caller = (0, 0)
        self._handlers: dict[int, Callable[[bytes, bytes], bytes | None]] = {
            1: lambda path, body: self._entry(self._child(path, body)),
            3: lambda path, body: struct.pack("QII", 0, 0, 0) + self._attributes(path),
            4: self._set_attributes,
            9: self._make_directory,
            10: lambda path, body: self._remove(os.unlink, self._child(path, body)),
            11: lambda path, body: self._remove(os.rmdir, self._child(path, body)),
            12: self._rename,
            13: self._link,
            14: lambda path, body: self._open(path, struct.unpack_from("I", body)[0]),
            15: self._read,
            16: self._write,
            17: self._usage,
            self.RELEASE: lambda path, body: os.close(struct.unpack_from("Q", body)[0]),
            self.INIT: lambda path, body: struct.pack("IIIIHHI40x", 7, 26, 0, 1 << 5, 64, 48, WRITE_BYTES_MAX),
            27: self._open_directory,
            28: self._read_directory,
            self.RELEASEDIR: self._close_directory,
            35: self._create,
        }

    def answer(self, request: bytes, fault: int) -> bytes | None:
        _, opcode, unique, node, uid, gid = struct.unpack_from("IIQQII", request)
        if opcode in self.UNANSWERED:
            return None
        self._caller = (uid, gid)
        code, body = 0, b""
        if opcode not in self._handlers:
            # The kernel then does without the request: FLUSH and FSYNC succeed, and O_TMPFILE is unsupported.
            code = errno.ENOSYS
        elif fault and opcode not in (self.INIT, self.RELEASE, self.RELEASEDIR):
            code = fault
        else:
            try:
                body = self._handlers[opcode](self._paths.get(node, b""), request[40:]) or b""
            except OSError as error:
                code = error.errno or errno.EIO
        return struct.pack("IiQ", 16 + len(body), -code, unique) + body

    @staticmethod
    def _child(path: bytes, names: bytes) -> bytes:
        return path + b"/" + names.partition(b"\0")[0]

    @staticmethod
    def _attributes(path: bytes) -> bytes:
        of = os.lstat(path)
        seconds, nanoseconds = zip(*(divmod(time, 10**9) for time in (of.st_atime_ns, of.st_mtime_ns, of.st_ctime_ns)))
        rest = (of.st_mode, of.st_nlink, of.st_uid, of.st_gid, 0, 4096, 0)
        return struct.pack("6Q10I", of.st_ino, of.st_size, of.st_blocks, *seconds, *nanoseconds, *rest)

    def _new_id(self) -> int:
        self._last_id += 1
        return self._last_id

    def _entry(self, path: bytes) -> bytes:
        attributes = self._attributes(path)
        node = self._nodes.setdefault(path, self._new_id())
        self._paths[node] = path
        return struct.pack("QQQQII", node, 0, 0, 0, 0, 0) + attributes

    def _set_attributes(self, path: bytes, body: bytes) -> bytes:
        valid, size, mode, uid, gid = struct.unpack_from("I12xQ44xI4xII", body)
        if valid & 0b110:
            os.chown(path, uid if valid & 0b10 else -1, gid if valid & 0b100 else -1)
        if valid & 0b1:
            os.chmod(path, stat.S_IMODE(mode))
        if valid & 0b1000:
            os.truncate(path, size)
        return struct.pack("QII", 0, 0, 0) + self._attributes(path)

    def _make_directory(self, path: bytes, body: bytes) -> bytes:
        child = self._child(path, body[8:])
        os.mkdir(child, struct.unpack_from("I", body)[0])
        os.chown(child, *self._caller)
        return self._entry(child)

    def _create(self, path: bytes, body: bytes) -> bytes:
        child = self._child(path, body[16:])
        flags, mode = struct.unpack_from("II", body)
        opened = self._open(child, flags, mode)
        os.chown(child, *self._caller)
        return self._entry(child) + opened

    @staticmethod
    def _open(path: bytes, flags: int, mode: int = 0) -> bytes:
        direct_io = 1
        return struct.pack("QII", os.open(path, flags & ~os.O_DIRECT, mode), direct_io, 0)

    def _remove(self, remove: Callable[[bytes], None], path: bytes) -> None:
        remove(path)
        self._nodes.pop(path, None)

    def _rename(self, path: bytes, body: bytes) -> None:
        old_name, new_name = body[8:].split(b"\0")[:2]
        old = self._child(path, old_name)
        new = self._child(self._paths[struct.unpack_from("Q", body)[0]], new_name)
        os.rename(old, new)
        for moved in [known for known in self._nodes if known == old or known.startswith(old + b"/")]:
            node = self._nodes.pop(moved)
            self._paths[node] = new + moved[len(old) :]
            self._nodes[self._paths[node]] = node

    def _link(self, path: bytes, body: bytes) -> bytes:
        child = self._child(path, body[8:])
        os.link(self._paths[struct.unpack_from("Q", body)[0]], child)
        return self._entry(child)

    @staticmethod
    def _read(path: bytes, body: bytes) -> bytes:
        handle, offset, size = struct.unpack_from("QQI", body)
        return os.pread(handle, size, offset)

    @staticmethod
    def _write(path: bytes, body: bytes) -> bytes:
        handle, offset = struct.unpack_from("QQ", body)
        return struct.pack("II", os.pwrite(handle, body[40:], offset), 0)

    def _usage(self, path: bytes, body: bytes) -> bytes:
        of = os.statvfs(self._paths[1])
        counts = (of.f_blocks, of.f_bfree, of.f_bavail, of.f_files, of.f_ffree)
        return struct.pack("5Q3I28x", *counts, of.f_bsize, of.f_namemax, of.f_frsize)

    def _open_directory(self, path: bytes, body: bytes) -> bytes:
        handle = self._new_id()
        self._listings[handle] = os.listdir(path)
        return struct.pack("QII", handle, 0, 0)

    def _read_directory(self, path: bytes, body: bytes) -> bytes:
        handle, offset, size = struct.unpack_from("QQI", body)
        page = b""
        for position, name in enumerate(self._listings[handle][offset:], offset + 1):
            entry = struct.pack("QQII", position, position, len(name), 0) + name + bytes(-len(name) % 8)
            if len(page) + len(entry) > size:
                break
            page += entry
        return page

    def _close_directory(self, path: bytes, body: bytes) -> None:
        del self._listings[struct.unpack_from("Q", body)[0]]


def _serve(path: bytes, backing: bytes) -> None:
    """Serves until standard input ends. Each line of it is "hang", or the errno of all answers."""
    libc = ctypes.CDLL(None, use_errno=True)
    device = os.open("/dev/fuse", os.O_RDWR | os.O_NONBLOCK)
    options = b"fd=%d,rootmode=40000,user_id=0,group_id=0,allow_other,default_permissions" % device
    if libc.mount(b"share", path, b"fuse", ctypes.c_ulong(0), options) != 0:
        raise OSError(ctypes.get_errno(), "cannot mount the share", path)
    os.umask(0)
    file_system = _FileSystem(backing)
    mode = "0"
    try:
        while True:
            # A request that is left unread blocks its caller, yet lets a fatal signal through.
            if 0 in select.select([0] if mode == "hang" else [0, device], [], [])[0]:
                if not (mode := sys.stdin.readline().strip()):
                    return
                print(flush=True)
                continue
            try:
                if reply := file_system.answer(os.read(device, WRITE_BYTES_MAX + 4096), int(mode)):
                    os.write(device, reply)
            except (BlockingIOError, FileNotFoundError):
                # The caller was killed.
                continue
    finally:
        os.close(device)
        libc.umount2(path, MNT_DETACH)


if __name__ == "__main__":
    _serve(*map(os.fsencode, sys.argv[1:]))
