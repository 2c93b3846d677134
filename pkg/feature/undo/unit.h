/*
 * Selects the writes that are undone together, by setting `selected` in a log. Errors are those of reading
 * contents (write_log.h).
 */
#ifndef KATENA_UNDO_UNIT_H
#define KATENA_UNDO_UNIT_H

#include "undo/write_log.h"

/* The request of a write, with the other requests of its kubectl run, undo or Helm revision. */
int unit_select(struct write_log *log, const struct write *anchor, struct err *err);

/* Only those of its Helm revision; none if Helm did not make the write. */
int unit_select_helm(struct write_log *log, const struct write *anchor, struct err *err);
/* The release of which an object is a record; the caller's. NULL: it is no record. */
char *unit_release_of_record(const struct resource_key *key);

/* All writes in a namespace, and of the Namespace itself, except those of controllers. */
void unit_select_namespace(struct write_log *log, const char *namespace);

/* Adds the deletions that followed from the selected writes. */
int unit_select_cascade(struct write_log *log, struct err *err);

/* Whether the first write is of the Namespace or the CustomResourceDefinition of the second. */
bool unit_contains(const struct write *container, const struct write *write);
bool unit_is_container(const struct write *write);

#endif
