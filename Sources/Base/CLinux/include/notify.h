/// The datagrams of sd_notify(3). Written in C, since Swift lacks the macros of cmsg(3).
#ifndef CLINUX_NOTIFY_H
#define CLINUX_NOTIFY_H

#include <stdbool.h>
#include <sys/types.h>

/// The most descriptors that one datagram can carry (unix(7)).
enum { linux_notify_descriptors_max = 253 };

/// Sends a datagram to a path, or to an abstract name that begins with `@`. Returns an errno value, or 0 on success.
/// `wait_seconds` limits the wait for room in the receiver's queue.
int linux_notify_send(const char *name, const void *bytes, size_t size, const int *descriptors, int count, int wait_seconds);

/// Returns a socket with such a name that any user can send to, or -1.
int linux_notify_bind(const char *name);

/// Receives a datagram without blocking. Returns its size, or -1.
ssize_t linux_notify_receive(int socket, void *bytes, size_t size, int *descriptors, int *count, pid_t *sender);

#endif
