/*
 * Works around two faults of containerd's exec and attach when a command has a stdin (`kubectl exec -i`):
 *
 *   - It stops reading the client's input as soon as the command's output has ended, although the command may
 *     still read: `sh -c 'cat > FILE'` would lose the end of its input.
 *   - It waits until all input is written, and the shim, which keeps the pipe open, never reports that the
 *     reader is gone: `head -c 1` with a large input would never return.
 *
 * So a helper process keeps the output open until the command has exited, and then drains the remaining
 * input.
 */
#ifndef KATENA_CRI_OCI_HOLD_H
#define KATENA_CRI_OCI_HOLD_H

#include "base/err.h"

/* To be called by a process that is about to become runc, whose stdin, stdout and stderr the program will
 * inherit. Does nothing where stdin is no pipe. pid_file: where runc writes the program's process id. */
int oci_hold_streams(const char *pid_file, struct err *err);

#endif
