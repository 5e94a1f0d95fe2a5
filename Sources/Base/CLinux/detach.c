#define _GNU_SOURCE
#include "detach.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

int linux_detach(char *const arguments[], char *const environment[], int file) {
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pid_t child = fork();
    if (child == 0) {
        setsid();
        for (int number = 0; number <= STDERR_FILENO; number++) dup2(file, number);
        closefrom(STDERR_FILENO + 1);
        // The grandchild shares this memory until its exec.
        static volatile int error;
        pid_t grandchild = vfork();
        if (grandchild == 0) {
            execvpe(arguments[0], arguments, environment);
            error = errno;
            _exit(127);
        }
        _exit(grandchild < 0 ? errno : error);
    }
    int error = child < 0 ? errno : 0, status;
    // With SIGCHLD ignored, this waits too, but gets no status.
    if (child > 0 && waitpid(child, &status, 0) == child) error = WIFEXITED(status) ? WEXITSTATUS(status) : ECHILD;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return error;
}

_Bool linux_has_ended(pid_t process, int milliseconds) {
    struct pollfd watched = {.fd = (int)syscall(SYS_pidfd_open, process, 0), .events = POLLIN};
    if (watched.fd < 0) {
        // Kernels before 5.3 and some sandboxes have no pidfd, so the caller's loop polls.
        if (errno != ESRCH && milliseconds > 0) usleep(250000);
        return kill(process, 0) != 0 && errno == ESRCH;
    }
    int count = poll(&watched, 1, milliseconds);
    close(watched.fd);
    return count > 0;
}
