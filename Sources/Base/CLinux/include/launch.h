/// Starts a program with the process state that this process inherited from its parent. Written in C, since Swift can
/// neither fork nor handle signals safely.
#ifndef CLINUX_LAUNCH_H
#define CLINUX_LAUNCH_H

#include <stdbool.h>
#include <sys/types.h>

/// Records the ignored and blocked signals, the umask and the core dump limit. Call it at startup, before anything
/// else, from the main thread.
void linux_remember_start(void);

/// Records which descriptors are open. A started program inherits these, but none that are opened later.
void linux_remember_descriptors(void);

/// Whether this process was started with the signal ignored.
bool linux_was_ignored(int number);

/// Replaces this process with a program, which is looked up in PATH and inherits the recorded state. Returns an errno
/// value on failure.
int linux_become(char *const arguments[], char *const environment[]);

/// Like `linux_become`, but runs the program in a child process, which the kernel kills when the calling thread exits.
/// `output` and `error_output` become its standard output and standard error.
/// Where systemd's variables name this process, they name the child. `notify_socket`, unless null, replaces the value
/// of `NOTIFY_SOCKET`. Returns an errno value, or 0 on success.
int linux_launch(
    char *const arguments[], char *const environment[], int output, int error_output, const char *notify_socket, pid_t *process);

/// Makes this process a subreaper: orphaned descendants become its children.
void linux_adopt_orphans(void);

struct linux_signal {
    int number;
    /// The sender's PID; 0 if the sender is the kernel or is outside this process's PID namespace.
    pid_t sender;
    /// Whether the kernel generated the signal, as it does for signals from a terminal.
    bool is_from_kernel;
    /// Whether the witness got the signal, rather than this process.
    bool is_witnessed;
};

/// Catches all signals except faults, SIGTTIN and SIGTTOU. Returns the read end of a non-blocking pipe that receives a
/// `linux_signal` for each signal, or -1 on failure.
int linux_catch_signals(void);

/// Starts a child that only reports its own signals to that pipe, until the calling thread exits. Returns its PID, or -1.
pid_t linux_start_witness(size_t command_line_size);

/// Raises a signal with its default action. The calling thread must not block the signal. Returns only if the process
/// survives.
void linux_raise_default(int number);

#endif
