/*
 * An OCI runtime in front of runc: containerd calls it as it calls runc. It sees to it that a program with a
 * piped stdin can read it to its end (oci_hold.h). In containers whose configuration holds sealed texts
 * (encrypted_env.h), what `create` and `exec` read of the container's process is opened in memory. Containers
 * that have moved here start from what they have brought along (checkpoint_restore.h). All the rest is runc's
 * own.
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

/* Opens what is sealed in `env` and `args` of a process, either the whole document (exec) or its member
 * "process" (create, with bundle, on which a relative root.path is made to stand). Replaces *json by the
 * text. */
int oci_runtime_open(struct buf *json, const uint8_t key[ENCRYPTED_ENV_KEY_SIZE], const char *bundle,
                     struct err *err);

/* Becomes runc with these arguments (NULL-terminated, the first one a placeholder for runc's name). Returns
 * only when that fails. key: NULL where nothing is sealed. */
int oci_runtime_exec(const char *runc, const uint8_t key[ENCRYPTED_ENV_KEY_SIZE], char **argv,
                     struct err *err);

#endif
