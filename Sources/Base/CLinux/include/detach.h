/// A process that accompanies a program without being part of it.
#ifndef CLINUX_DETACH_H
#define CLINUX_DETACH_H

#include <sys/types.h>

/// Starts a program that is no child of this process, in a session of its own, with all signals blocked. Its only open
/// file is `file`, as descriptors 0 to 2. Returns an errno value, or 0 on success.
int linux_detach(char *const arguments[], char *const environment[], int file);

/// Whether a process, which need not be a child, ends within a wait of up to `milliseconds`.
_Bool linux_has_ended(pid_t process, int milliseconds);

#endif
