/* Lets a node run under valgrind. Built by measure/valgrind.py and loaded with LD_PRELOAD. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <signal.h>
#include <stddef.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

/*
 * Logs the instruction count so far. Cachegrind prints it only when a process exits, and a child inherits it. The raw
 * system call skips fork(3)'s handlers, which are not safe in a signal handler.
 */
static void report_count(int number) {
    if (syscall(SYS_clone, SIGCHLD, 0L, 0L, 0L, 0L) == 0) _exit(0);
}

__attribute__((constructor)) static void install_handler(void) { signal(SIGPWR, report_count); }

/*
 * Caps huge mappings at 4 GiB, since the database reserves more address space than valgrind offers. The benchmark
 * stores far less than that.
 */
void *mmap(void *address, size_t length, int protection, int flags, int file, off_t offset) {
    static void *(*next)(void *, size_t, int, int, int, off_t);
    if (!next) next = (void *(*)(void *, size_t, int, int, int, off_t))dlsym(RTLD_NEXT, "mmap");
    return next(address, length > (64UL << 30) ? 4UL << 30 : length, protection, flags, file, offset);
}

/* Passes a copy of the mask, since valgrind writes to it and libdispatch passes a read-only one. */
int sigsuspend(const sigset_t *mask) {
    static int (*next)(const sigset_t *);
    if (!next) next = (int (*)(const sigset_t *))dlsym(RTLD_NEXT, "sigsuspend");
    sigset_t copy = *mask;
    return next(&copy);
}
