/*
 * Counts the allocations, syncs and file writes of a cluster's nodes, and can slow down their syncs. Built by
 * measure/preload.py and loaded with LD_PRELOAD. All nodes and the benchmark map the file $NODE_COUNTERS_FILE.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { DESTINATIONS_MAX = 128 };

/* Must match `SharedCounters` in measure/preload.py. */
struct counters {
    _Atomic uint64_t allocations, syncs, bytes_written, own_system_calls, sync_nanoseconds_min;
    _Atomic uint64_t counts_destinations, is_locked;
    /* The bytes written to each kind of file and to each table, while `counts_destinations` is set. */
    struct destination {
        char name[56];
        uint64_t bytes;
    } destinations[DESTINATIONS_MAX];
};

/* Other libraries allocate before this one's constructor runs. */
static struct counters early, *counters = &early;

#define COUNT_ALLOCATION() counters->allocations++
#include "malloc_count.c"
#include "written_bytes.c"

__attribute__((constructor)) static void map_counters(void) {
    const char *path = getenv("NODE_COUNTERS_FILE");
    int file = path ? open(path, O_RDWR) : -1;
    void *shared = mmap(NULL, sizeof *counters, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (shared == MAP_FAILED) {
        perror("cannot map NODE_COUNTERS_FILE");
        _exit(1);
    }
    close(file);
    counters = shared;
}

static int count_sync(long call, int file) {
    uint64_t minimum = counters->sync_nanoseconds_min;
    struct timespec deadline;
    clock_gettime(CLOCK_MONOTONIC, &deadline);
    deadline.tv_sec += (deadline.tv_nsec + minimum) / 1000000000;
    deadline.tv_nsec = (deadline.tv_nsec + minimum) % 1000000000;
    counters->syncs++;
    int result = syscall(call, file);
    while (minimum && clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &deadline, NULL) == EINTR) {}
    return result;
}

int fsync(int file) { return count_sync(SYS_fsync, file); }
int fdatasync(int file) { return count_sync(SYS_fdatasync, file); }

/* Counts only regular files, since sockets are written with the same calls. */
static ssize_t count_write(int file, off_t offset, ssize_t written) {
    struct stat status;
    if (written <= 0) return written;
    counters->own_system_calls++;
    if (fstat(file, &status) != 0 || !S_ISREG(status.st_mode)) return written;
    counters->bytes_written += written;
    if (counters->counts_destinations) count_by_destination(file, offset, written);
    return written;
}

ssize_t write(int file, const void *bytes, size_t count) {
    return count_write(file, -1, syscall(SYS_write, file, bytes, count));
}

ssize_t writev(int file, const struct iovec *parts, int count) {
    return count_write(file, -1, syscall(SYS_writev, file, parts, count));
}

ssize_t pwrite(int file, const void *bytes, size_t count, off_t offset) {
    return count_write(file, offset, syscall(SYS_pwrite64, file, bytes, count, offset));
}

ssize_t pwritev(int file, const struct iovec *parts, int count, off_t offset) {
    return count_write(file, offset, syscall(SYS_pwritev, file, parts, count, offset, 0L));
}

ssize_t pwrite64(int, const void *, size_t, off_t) __attribute__((alias("pwrite")));
ssize_t pwritev64(int, const struct iovec *, int, off_t) __attribute__((alias("pwritev")));
