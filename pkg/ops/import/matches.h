/* The patterns by which the tables of an import name resources, objects and labels. */
#ifndef KATENA_IMPORT_MATCHES_H
#define KATENA_IMPORT_MATCHES_H

#include <fnmatch.h>
#include <stdbool.h>

/* As in a shell with extglob. text may be NULL. */
static inline bool matches(const char *text, const char *pattern)
{
    return text && !fnmatch(pattern, text, FNM_EXTMATCH);
}

#endif
