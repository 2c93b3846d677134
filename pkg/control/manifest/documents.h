/* Splits a manifest file into its documents, as kubectl does. Pure. */
#ifndef KATENA_MANIFEST_DOCUMENTS_H
#define KATENA_MANIFEST_DOCUMENTS_H

#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>

/* bytes: JSON objects in a row, YAML documents, or the one and then the other; in UTF-8, or in UTF-16 with a
 * byte order mark. Returns the objects, those of Lists in their place, as an array that is the caller's; NULL
 * on error.
 */
json_t *manifest_documents(const struct buf *bytes, struct err *err);

#endif
