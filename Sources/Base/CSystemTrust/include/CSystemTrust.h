/// Finds the system's certificate authorities, which each distribution keeps in another place.
#ifndef CSYSTEMTRUST_H
#define CSYSTEMTRUST_H

/// Returns the path of the first CA bundle that exists, or else Debian's.
const char *_Nonnull system_ca_file(void);

#endif
