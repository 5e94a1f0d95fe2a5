// For LD_PRELOAD: while the file $FAILING_SYNC_TRIGGER exists, fdatasync fails for each path that contains $FAILING_SYNC_PATH.
// With $FAILING_SYNC_SECONDS it waits that long instead, or until the file is gone, and then succeeds.
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int is_triggered(void) { return access(getenv("FAILING_SYNC_TRIGGER"), F_OK) == 0; }

int fdatasync(int descriptor) {
    char link[32], path[PATH_MAX] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    if (readlink(link, path, sizeof path - 1) > 0 && strstr(path, getenv("FAILING_SYNC_PATH")) && is_triggered()) {
        const char *seconds = getenv("FAILING_SYNC_SECONDS");
        if (!seconds) {
            errno = EIO;
            return -1;
        }
        for (int tenths = atoi(seconds) * 10; tenths > 0 && is_triggered(); tenths--) usleep(100000);
    }
    return syscall(SYS_fdatasync, descriptor);
}
