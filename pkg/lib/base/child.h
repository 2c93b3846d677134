/*
 * Runs this same binary as a child process. It shares only the files with us: a long read occupies none of
 * our threads, corrupted data cannot crash us, and LMDB is never opened twice in one process.
 */
#ifndef KATENA_BASE_CHILD_H
#define KATENA_BASE_CHILD_H

#include "base/err.h"

#include <sys/types.h>

/* With --served, a command that fails ends with this status less its error's code. */
#define CHILD_CODE_STATUS 64

/* The names of the processes that a server with pods forks. */
#define CHILD_CONTROL_PLANE "katena-control"
#define CHILD_KUBELET "katena-kubelet"

/* The path of this program. Another one may take its place there: so a process that lives long asks first of
 * all, and is given the same later. */
const char *child_program(void);

/* The same for the program that is installed. That is another one when it has started this one, an update
 * (autoupgrade/binaries.h), and has told so by this variable. */
#define CHILD_INSTALLED "KATENA_INSTALLED_PROGRAM"
const char *child_installed(void);

/* Starts it with a low priority and these arguments (argv[0] first, NULL-terminated). What it prints goes to
 * the descriptors output and errors, which stay the caller's; it has no others, and reads nothing. */
int child_start(pid_t *out, const char *const argv[], int output, int errors, struct err *err);

/* Starts it to outlive us: in a session of its own and with all signals blocked, so that none that is meant
 * for us or our group ends it. input and output stay the caller's; output -1: none. It shares our standard
 * error. Returns 0 or an errno. */
int child_start_detached(pid_t *out, const char *const argv[], int input, int output);

/* Why it failed: the code of its exit status, and what it has written to errors, which is a file. */
int child_error(int exit_status, int errors, struct err *err);

#endif
