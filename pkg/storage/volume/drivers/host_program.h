/* Runs the host commands that volumes need: mount, mkfs. Any thread. */
#ifndef KATENA_VOLUME_HOST_PROGRAM_H
#define KATENA_VOLUME_HOST_PROGRAM_H

#include "base/buf.h"
#include "base/err.h"

/* Finds argv[0], a name or a path, whose place its path takes meanwhile, and runs it for two minutes at most;
 * cancel_fd as in base/subprocess.h. */
int host_program_run(const char **argv, int cancel_fd, struct err *err);
/* The same; appends what it printed to out. */
int host_program_read(const char **argv, int cancel_fd, struct buf *out, struct err *err);
/* Fails as those two would if there is no such program. */
int host_program_check(const char *name, struct err *err);

#endif
