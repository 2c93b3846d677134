/* Finds out whether a directory's disk takes writes. The calls block for as long as it stalls. Any thread. */
#ifndef KATENA_BASE_DISK_PROBE_H
#define KATENA_BASE_DISK_PROBE_H

enum disk_probe_depth {
    DISK_PROBE_MOUNT, /* costs no I/O: finds a file system that is read-only or frozen */
    DISK_PROBE_FLUSH, /* writes nothing: also finds a device that stalls, and a file system that has shut down
                       */
    DISK_PROBE_WRITE, /* writes a page */
};

/* Returns 0 or an errno. */
int disk_probe(const char *dir, enum disk_probe_depth depth);

#endif
