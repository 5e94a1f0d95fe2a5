/// Runs the program again in the same process, so that its supervisor sees no exit.
#ifndef CLINUX_RESTART_H
#define CLINUX_RESTART_H

/// Stores the command that `linux_restart` executes. The strings and the NULL-terminated array must stay valid.
void linux_prepare_restart(const char *program, char *const *arguments);

/// Replaces the process image. Async-signal-safe. Returns an error number if it fails.
int linux_restart(void);

/// Installs a crash handler: a crash inside a guarded section creates the file `marker` and calls `linux_restart`.
/// Other crashes still terminate the process. The string must stay valid.
void linux_restart_on_guarded_crash(const char *marker);

/// Begins a guarded section: code that follows pointers read from a file, and so can crash if the file is corrupt.
/// Sections nest.
void linux_enter_guarded_section(void);
void linux_leave_guarded_section(void);

#endif
