#define _GNU_SOURCE
#include "launch.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

// Number of descriptors tracked. New descriptors get the lowest free number, so those that this process opens stay far
// below this limit.
enum { descriptor_count = 4096 };

static struct {
    sigset_t ignored, blocked;
    mode_t umask;
    struct rlimit core;
    int parent_death_signal;
    bool is_open[descriptor_count];
} start;

void linux_remember_start(void) {
    for (int number = 1; number < NSIG; number++) {
        struct sigaction action;
        if (sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN) sigaddset(&start.ignored, number);
    }
    pthread_sigmask(SIG_SETMASK, NULL, &start.blocked);
    start.umask = umask(0077);
    umask(start.umask);
    getrlimit(RLIMIT_CORE, &start.core);
    prctl(PR_GET_PDEATHSIG, &start.parent_death_signal);
}

void linux_remember_descriptors(void) {
    for (int number = 0; number < descriptor_count; number++) start.is_open[number] = fcntl(number, F_GETFD) >= 0;
}

bool linux_was_ignored(int number) { return sigismember(&start.ignored, number) == 1; }

// Also runs between fork and exec, so it must not take locks or allocate.
static int execute(char *const arguments[], char *const environment[]) {
    for (int number = 0; number < descriptor_count; number++) {
        if (!start.is_open[number]) fcntl(number, F_SETFD, FD_CLOEXEC);
    }
    umask(start.umask);
    setrlimit(RLIMIT_CORE, &start.core);
    for (int number = 1; number < NSIG; number++) signal(number, linux_was_ignored(number) ? SIG_IGN : SIG_DFL);
    pthread_sigmask(SIG_SETMASK, &start.blocked, NULL);
    execvpe(arguments[0], arguments, environment);
    return errno;
}

int linux_become(char *const arguments[], char *const environment[]) {
    // The parent-death signal is per thread and was set on the main thread, but the caller may be on another thread.
    prctl(PR_SET_PDEATHSIG, start.parent_death_signal);
    return execute(arguments, environment);
}

static bool redirect(int source, int target) { return source == target || dup2(source, target) == target; }

// Redirects what systemd has addressed to the parent to this child. Runs between fork and exec.
static void readdress(char **environment, pid_t parent, const char *notify_socket) {
    static const char *const names[] = {"LISTEN_PID", "WATCHDOG_PID", "SYSTEMD_EXEC_PID"};
    static char entries[3][32], pidfd_entry[40], notify_entry[128];
    char **pidfd_slot = NULL;
    for (char **slot = environment; *slot; slot++) {
        for (int index = 0; index < 3; index++) {
            char old[32];
            sprintf(old, "%s=%d", names[index], parent);
            if (strcmp(*slot, old) == 0) sprintf(*slot = entries[index], "%s=%d", names[index], getpid());
        }
        if (strncmp(*slot, "LISTEN_PIDFDID=", 15) == 0) pidfd_slot = slot;
        if (notify_socket && strncmp(*slot, "NOTIFY_SOCKET=", 14) == 0) {
            snprintf(*slot = notify_entry, sizeof notify_entry, "NOTIFY_SOCKET=%s", notify_socket);
        }
    }
    struct stat status;
    if (pidfd_slot && entries[0][0] && fstat(syscall(SYS_pidfd_open, getpid(), 0), &status) == 0) {
        sprintf(*pidfd_slot = pidfd_entry, "LISTEN_PIDFDID=%llu", (unsigned long long)status.st_ino);
    }
}

int linux_launch(
    char *const arguments[], char *const environment[], int output, int error_output, const char *notify_socket, pid_t *process) {
    // A successful exec closes this pipe; otherwise the child writes its errno value to it.
    int report[2];
    if (pipe2(report, O_CLOEXEC) != 0) return errno;
    // Block all signals, so that the child cannot run this process's signal handlers.
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pid_t parent = getpid(), child = fork();
    int error = child < 0 ? errno : 0;
    if (child == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        readdress((char **)environment, parent, notify_socket);
        if (!redirect(output, STDOUT_FILENO) || !redirect(error_output, STDERR_FILENO)) error = errno;
        else error = getppid() == parent ? execute(arguments, environment) : ESRCH;
        (void)!write(report[1], &error, sizeof error);
        _exit(127);
    }
    close(report[1]);
    if (child > 0 && read(report[0], &error, sizeof error) > 0) waitpid(child, NULL, 0);
    close(report[0]);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    *process = child;
    return error;
}

void linux_adopt_orphans(void) { prctl(PR_SET_CHILD_SUBREAPER, 1); }

static int caught[2];
static bool is_witness;

static void note(int number, siginfo_t *information, void *context) {
    (void)context;
    int error = errno;
    // For timer and I/O signals, the memory of `si_pid` holds other data.
    bool has_sender = information->si_code == SI_USER || information->si_code == SI_QUEUE || information->si_code == SI_TKILL;
    struct linux_signal record = {number, has_sender ? information->si_pid : 0, information->si_code == SI_KERNEL, is_witness};
    // If the pipe is full the signal is dropped, but the reader still wakes up.
    (void)!write(caught[1], &record, sizeof record);
    errno = error;
}

int linux_catch_signals(void) {
    if (pipe2(caught, O_CLOEXEC | O_NONBLOCK) != 0) return -1;
    struct sigaction action = {.sa_sigaction = note, .sa_flags = SA_SIGINFO | SA_RESTART};
    sigfillset(&action.sa_mask);
    for (int number = 1; number < NSIG; number++) {
        switch (number) {
        case SIGILL: case SIGTRAP: case SIGBUS: case SIGFPE: case SIGSEGV: case SIGSYS: case SIGTTIN: case SIGTTOU: break;
        default: sigaction(number, &action, NULL);
        }
    }
    return caught[0];
}

pid_t linux_start_witness(size_t command_line_size) {
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pid_t parent = getpid(), child = fork();
    if (child == 0) {
        is_witness = true;
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        // Under its parent's name, it would make the signal of `pkill conclave` look as if the program had got it.
        prctl(PR_SET_NAME, "signal-witness");
        strncpy(program_invocation_name, "signal-witness", command_line_size - 1);
        for (int number = 0; number < descriptor_count; number++) if (number != caught[1]) close(number);
        for (siginfo_t information; getppid() == parent;) {
            if (sigwaitinfo(&all, &information) > 0) note(information.si_signo, &information, NULL);
        }
        _exit(0);
    }
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return child;
}

void linux_raise_default(int number) {
    struct sigaction before, plain = {.sa_handler = SIG_DFL};
    bool is_replaced = sigaction(number, &plain, &before) == 0;
    raise(number);
    if (is_replaced) sigaction(number, &before, NULL);
}
