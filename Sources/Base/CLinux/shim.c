#define _GNU_SOURCE
#include "shim.h"

#include <fcntl.h>
#include <sched.h>

void linux_start_writing(int descriptor, int64_t offset, int64_t count) { sync_file_range(descriptor, offset, count, SYNC_FILE_RANGE_WRITE); }

void linux_name_thread(const char *name) { pthread_setname_np(pthread_self(), name); }

unsigned linux_thread_number(void) {
    static _Atomic unsigned count;
    static __thread unsigned own;
    return own != 0 ? own : (own = ++count);
}

void linux_wake_politely(void) {
    if (sched_getscheduler(0) == SCHED_OTHER) (void)sched_setscheduler(0, SCHED_BATCH, &(struct sched_param){0});
}

int linux_wait_until(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *deadline) {
    return pthread_cond_clockwait(condition, mutex, CLOCK_MONOTONIC, deadline);
}

int linux_close_from(posix_spawn_file_actions_t *actions, int first) {
    return posix_spawn_file_actions_addclosefrom_np(actions, first);
}

void linux_signal_when_closed(int reader, pid_t process, int signal) {
    fcntl(reader, F_SETOWN, process);
    fcntl(reader, F_SETSIG, signal);
    fcntl(reader, F_SETFL, O_ASYNC);
}
