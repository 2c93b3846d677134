/*
 * Keeps the start of a command in a container (`runc exec`) and a freeze of that container apart, since runc
 * refuses a frozen container. Each container has one byte of an empty file, with a POSIX record lock. It ends
 * with the process, survives an exec, and is not inherited by children.
 *
 * The file is in the directory of the node's own containerd. Without that there is no lock: the descriptor is
 * -1, and the other functions do nothing. Any thread; the threads of a process share their locks.
 */
#ifndef KATENA_CGROUP_EXEC_LOCK_H
#define KATENA_CGROUP_EXEC_LOCK_H

#include <stdint.h>

#define EXEC_LOCK_FILE "exec.lock"
/* Its path, if the OCI runtime wrapper is called for an exec. */
#define EXEC_LOCK_VARIABLE "KATENA_EXEC_LOCK"

/* Takes a shared lock, which the program that this process becomes holds until it exits. It waits for a
 * freeze to end, and gives up after two minutes. */
void exec_lock_for_command(const char *path, const char *container_id);

/* For a freeze. Closing the descriptor releases all locks of the process. */
int exec_lock_open(const char *data_dir);
/* Waits for the commands that are starting, and gives up at until_us, of clock_mono_us. */
void exec_lock_acquire(int fd, const char *container_id, int64_t until_us);
void exec_lock_release(int fd, const char *container_id);

#endif
