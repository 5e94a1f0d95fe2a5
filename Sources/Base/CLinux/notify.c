#define _GNU_SOURCE
#include "notify.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

union control {
    struct cmsghdr first;
    char bytes[CMSG_SPACE(sizeof(struct ucred)) + CMSG_SPACE(linux_notify_descriptors_max * sizeof(int))];
};

// Returns a socket that `attach` has bound or connected, or -1.
static int open_socket(const char *name, __typeof__(bind) attach) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t length = strlen(name);
    if (!strchr("/@", name[0]) || length > sizeof address.sun_path) return errno = EAFNOSUPPORT, -1;
    memcpy(address.sun_path, name, length);
    // An abstract address starts with NUL, and its length counts no terminator.
    if (name[0] == '@') address.sun_path[0] = 0;
    int result = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (result < 0 || attach(result, (struct sockaddr *)&address, sizeof address.sun_family + length) == 0) return result;
    close(result);
    return -1;
}

int linux_notify_send(const char *name, const void *bytes, size_t size, const int *descriptors, int count, int wait_seconds) {
    int socket = open_socket(name, connect), error;
    if (socket < 0) return errno;
    union control control = {{CMSG_LEN(count * sizeof(int)), SOL_SOCKET, SCM_RIGHTS}};
    struct msghdr message = {.msg_iov = &(struct iovec){(void *)bytes, size}, .msg_iovlen = 1, .msg_control = &control};
    if (count > 0) {
        memcpy(CMSG_DATA(&control.first), descriptors, count * sizeof(int));
        message.msg_controllen = CMSG_SPACE(count * sizeof(int));
    }
    setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &(struct timeval){wait_seconds, 0}, sizeof(struct timeval));
    do error = sendmsg(socket, &message, MSG_NOSIGNAL | (wait_seconds ? 0 : MSG_DONTWAIT)) < 0 ? errno : 0;
    while (error == EINTR);
    close(socket);
    return error;
}

int linux_notify_bind(const char *name) {
    int socket = open_socket(name, bind);
    if (socket >= 0) setsockopt(socket, SOL_SOCKET, SO_PASSCRED, &(int){1}, sizeof(int));
    if (socket >= 0 && name[0] == '/') chmod(name, 0666);
    return socket;
}

ssize_t linux_notify_receive(int socket, void *bytes, size_t size, int *descriptors, int *count, pid_t *sender) {
    union control control;
    struct msghdr message = {
        .msg_iov = &(struct iovec){bytes, size}, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
    ssize_t result = recvmsg(socket, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC | MSG_TRUNC);
    for (struct cmsghdr *part = CMSG_FIRSTHDR(&message); result >= 0 && part; part = CMSG_NXTHDR(&message, part)) {
        if (part->cmsg_type == SCM_CREDENTIALS) *sender = ((struct ucred *)CMSG_DATA(part))->pid;
        if (part->cmsg_type != SCM_RIGHTS) continue;
        *count = (part->cmsg_len - CMSG_LEN(0)) / sizeof(int);
        memcpy(descriptors, CMSG_DATA(part), *count * sizeof(int));
    }
    return result;
}
