#define _GNU_SOURCE
#include "shim.h"

#include <errno.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <signal.h>
#include <stddef.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

int linux_memory_file(void) { return memfd_create("conclave", MFD_CLOEXEC); }

void linux_kill_process(int directory) { syscall(SYS_pidfd_send_signal, directory, SIGKILL, NULL, 0); }

#if defined(__x86_64__)
#define ARCHITECTURE AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define ARCHITECTURE AUDIT_ARCH_AARCH64
#else
#error "the sandbox's filter knows x86-64 and AArch64"
#endif

// Denied system calls return ENOSYS, since libraries have fallbacks for calls that the kernel does not implement.
#define UNKNOWN BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS)
#define DENY(call) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_##call, 0, 1), UNKNOWN

static const struct sock_filter filter[] = {
    // Reject other architectures and x32, which use different system call numbers (seccomp(2)).
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ARCHITECTURE, 1, 0), UNKNOWN,
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
    BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, 0x40000000, 0, 1), UNKNOWN,
    // The session keyring is inherited regardless of namespaces.
    DENY(add_key), DENY(keyctl), DENY(request_key),
    // These calls allocate memory that is not charged to any process.
    DENY(memfd_create), DENY(msgget), DENY(semget), DENY(shmget),
    // These calls expose a large part of the kernel, and functions do not need them.
    DENY(bpf), DENY(io_uring_setup), DENY(perf_event_open), DENY(process_vm_writev), DENY(ptrace), DENY(syslog), DENY(userfaultfd),
    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
};

const void *linux_sandbox_filter(size_t *byte_count) {
    *byte_count = sizeof filter;
    return filter;
}
