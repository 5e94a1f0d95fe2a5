#define _GNU_SOURCE
#include "restart.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

// CLOSE_RANGE_CLOEXEC of close_range(2), which older headers lack.
#define RANGE_CLOEXEC 4

static const char *restart_program;
static char *const *restart_arguments;
static const char *crash_marker;
static _Thread_local volatile sig_atomic_t guard_depth;

static const int crash_signals[] = {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGTRAP};
static struct sigaction previous_actions[NSIG];

void linux_prepare_restart(const char *program, char *const *arguments) {
    restart_program = program;
    restart_arguments = arguments;
}

static void close_descriptors_on_exec(void) {
    if (syscall(SYS_close_range, STDERR_FILENO + 1, ~0U, RANGE_CLOEXEC) == 0) return;
    // Fallback for kernels before 5.11.
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
    for (rlim_t descriptor = STDERR_FILENO + 1; descriptor < limit.rlim_cur && descriptor < 1 << 20; descriptor++) {
        fcntl((int)descriptor, F_SETFD, FD_CLOEXEC);
    }
}

int linux_restart(void) {
    if (restart_program == NULL) return EINVAL;
    close_descriptors_on_exec();
    // The new program would inherit blocked and ignored signals and miss a stop request during startup, so reset them.
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    signal(SIGTERM, SIG_DFL);
    signal(SIGINT, SIG_DFL);
    // Try the path first, which preserves the process name. /proc/self/exe still works if the file has been deleted.
    execv(restart_program, restart_arguments);
    execv("/proc/self/exe", restart_arguments);
    return errno;
}

static void handle_crash(int number, siginfo_t *info, void *context) {
    (void)context;
    int is_own = info->si_code > 0 || info->si_pid == getpid();
    if (is_own && guard_depth > 0 && open(crash_marker, O_WRONLY | O_CREAT | O_CLOEXEC, 0600) >= 0) {
        static const char line[] = "{\"level\":\"critical\",\"message\":\"the node crashed while it used its state file, and restarts to verify it\"}\n";
        ssize_t written = write(STDERR_FILENO, line, sizeof line - 1);
        (void)written;
        linux_restart();
    }
    sigaction(number, &previous_actions[number], NULL);
    raise(number);
}

void linux_restart_on_guarded_crash(const char *marker) {
    crash_marker = marker;
    struct sigaction action = {.sa_sigaction = handle_crash, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    for (size_t i = 0; i < sizeof crash_signals / sizeof *crash_signals; i++) {
        sigaction(crash_signals[i], &action, &previous_actions[crash_signals[i]]);
    }
}

void linux_enter_guarded_section(void) { guard_depth++; }

void linux_leave_guarded_section(void) { guard_depth--; }
