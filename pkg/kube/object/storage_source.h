/* The names that protect the data source of a claim (controller/storage/source_plan.h). */
#ifndef KATENA_OBJECT_STORAGE_SOURCE_H
#define KATENA_OBJECT_STORAGE_SOURCE_H

/* Holds a ClaimSnapshot from which a claim is still to be filled. No earlier release would remove it. */
#define SOURCE_FINALIZER "katena.io/source-protection"
#define SOURCE_FINALIZER_LEVEL 9

/* The beginnings of the messages of a ClaimSnapshot that no node has tried yet, and of one that is not tried
 * again. */
#define SOURCE_NOT_TAKEN "not taken yet"
#define SOURCE_TOO_SLOW "the copy takes longer than the pods may stand still"

#endif
