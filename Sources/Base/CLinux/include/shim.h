/// What Linux has and Swift's Glibc leaves out.
#ifndef CLINUX_SHIM_H
#define CLINUX_SHIM_H

#include <pthread.h>
#include <spawn.h>
#include <stdint.h>
#include <sys/types.h>
#include <time.h>

#include "launch.h"
#include "restart.h"

/// Has the disk begin with a stretch of a file that was just written, and does not wait for it. A hint: whether the bytes are there, and
/// whether there was an error, only a sync tells.
void linux_start_writing(int descriptor, int64_t offset, int64_t count);

/// Names the calling thread, as `top -H` and `perf` show it: at most 15 bytes.
void linux_name_thread(const char *name);

/// Threads are numbered from 1 in the order in which they first ask.
unsigned linux_thread_number(void);

/// From now on the calling thread pushes no other off its core when it is woken, and keeps its fair share: SCHED_BATCH of sched(7). A hint:
/// where the system refuses, or has given the thread another policy than the usual one, nothing changes.
void linux_wake_politely(void);

/// `pthread_cond_timedwait` with a deadline of `CLOCK_MONOTONIC`, which nobody can set, whatever clock the variable was made with.
int linux_wait_until(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *deadline);

/// Has a process that is about to be made close every descriptor from this one on. Returns an error number, or 0.
int linux_close_from(posix_spawn_file_actions_t *actions, int first);

/// Has the kernel send a signal to a process when nobody can write to a pipe any more. The process must have the reader open.
void linux_signal_when_closed(int reader, pid_t process, int signal);

/// An empty file that has no name and lies in memory, closed on exec. Returns its descriptor, or -1.
int linux_memory_file(void);

/// 1 if the path is on a file system in memory (tmpfs or ramfs), else 0.
int linux_is_in_memory(const char *path);

/// Kills the process whose directory in /proc is open, and never another one that has its id by now.
void linux_kill_process(int directory);

/// The seccomp program of a sandbox, as `bwrap --seccomp` reads it.
const void *linux_sandbox_filter(size_t *byte_count);

#endif
