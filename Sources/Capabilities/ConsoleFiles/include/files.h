#pragma once

/// A console file: its path below /console/, and its contents.
typedef struct {
    const char *path;
    const unsigned char *text;
} ConsoleFile;

/// Returns all console files as an array, terminated by an entry with a NULL path.
const ConsoleFile *console_files(void);
