/* A quick test that spares a search from parsing most stored objects. Pure. */
#ifndef KATENA_CONTEXT_OBJECT_MENTION_H
#define KATENA_CONTEXT_OBJECT_MENTION_H

#include "state/state_store.h"

#include <string.h>

/* False: the object does not contain this name, which must be one that JSON writes without escapes. */
static inline bool object_may_mention(const struct state_object *state, const char *name)
{
    return state->encoding != TX_CONTENT_PLAIN ||
           memmem(state->content, state->content_len, name, strlen(name));
}

#endif
