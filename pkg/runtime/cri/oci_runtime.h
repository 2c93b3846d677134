/*
 * An OCI runtime wrapper around runc: containerd calls it as it calls runc. It ensures that a command with a
 * piped stdin can read it to the end (oci_hold.h). If a container's configuration holds encrypted strings
 * (encrypted_env.h), the process specification that `create` and `exec` read is decrypted in memory.
 * Live-migrated containers are restored from their checkpoint (checkpoint_restore.h). An `exec` and a freeze
 * wait for each other (cgroup/exec_lock.h). Everything else is left to runc.
 */
#ifndef KATENA_CRI_OCI_RUNTIME_H
#define KATENA_CRI_OCI_RUNTIME_H

#include "base/buf.h"
#include "base/err.h"
#include "cri/encrypted_env.h"

/* The name of the runtime for sealed texts in containerd's configuration, and of the pods' runtime handler.
 */
#define OCI_RUNTIME_HANDLER "katena-sealed"
/* That of the usual one, which is the same but for the sealed texts. */
#define OCI_RUNTIME_USUAL "runc"
/* Sandboxes of these two share a shim if they have the same value of this annotation. */
#define OCI_RUNTIME_SHIM_GROUP "io.containerd.runc.v2.group"

/* Opens what is sealed in `env` and `args` of a process, either the whole document (exec) or its member
 * "process" (create, with bundle, on which a relative root.path is made to stand). Replaces *json by the
 * text. */
int oci_runtime_open(struct buf *json, const uint8_t key[ENCRYPTED_ENV_KEY_SIZE], const char *bundle,
                     struct err *err);

/* Becomes runc with these arguments (NULL-terminated, the first one a placeholder for runc's name). Returns
 * only when that fails. keys: those to try, concatenated; empty where nothing is encrypted. */
int oci_runtime_exec(const char *runc, const struct buf *keys, char **argv, struct err *err);

/* Appends an error to the file of the option --log, as runc does. containerd takes its message from there. */
void oci_runtime_log_error(char **argv, const char *message);

#endif
