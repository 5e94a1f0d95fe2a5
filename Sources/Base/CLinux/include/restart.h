/// Runs the program again in the same process, so that its supervisor sees no exit.
#ifndef CLINUX_RESTART_H
#define CLINUX_RESTART_H

/// Stores what `linux_restart` executes. The strings and the array, which ends with NULL, must stay valid.
void linux_prepare_restart(const char *program, char *const *arguments);

/// Replaces the process image. Async-signal-safe. Returns an error number if it fails.
int linux_restart(void);

/// From now on, a crash of a thread that is inside a guarded section creates the file `marker` and calls `linux_restart`. Other
/// crashes end the process as before. The string must stay valid.
void linux_restart_on_guarded_crash(const char *marker);

/// Marks code that follows pointers read from a file, which damage to that file can crash. Sections nest.
void linux_enter_guarded_section(void);
void linux_leave_guarded_section(void);

#endif
