/*
 * Env files (fileKeyRef), which one container writes into an emptyDir for a later one. They contain comments
 * and lines NAME='value', where the value may span lines. Any thread.
 */
#ifndef KATENA_KUBELET_ENV_FILE_H
#define KATENA_KUBELET_ENV_FILE_H

#include "base/buf.h"
#include "base/err.h"

/* Appends the first value of key in text; nothing if it has none. ERR_INVALID: a line up to it is wrong.
 * Pure. */
int env_file_find(struct buf *out, const char *text, const char *key, struct err *err);

/* The same for a file at path below dir, out of which no link leads. ERR_NOT_FOUND: there is none. */
int env_file_read(struct buf *out, const char *dir, const char *path, const char *key, struct err *err);

#endif
