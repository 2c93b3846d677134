/*
 * Coalesces the changes of one object in a block: watches see the result of a block, not its steps. A merge
 * puts several changes of one object into a block (merge/replayer_pass.c), and a client that acted on the
 * intermediate ones would repeat work that is long done.
 */
#include "watch/dispatcher_internal.h"

#include "base/mem.h"

/* The changes of a block have consecutive versions. */
static bool replaces_own(const struct state_change *changes, size_t index)
{
    return changes[index].has_old && changes[index].old.rv >= changes[0].object.rv &&
           changes[index].old.rv - changes[0].object.rv < index;
}

struct state_change *dispatcher_fold_block(const struct state_change *changes, size_t *count)
{
    size_t first = 0, kept = 0;
    while (first < *count && !replaces_own(changes, first))
        first++;
    if (first == *count)
        return NULL;
    struct state_change *folded = mem_dup(changes, *count * sizeof(*changes));
    mem_auto bool *hidden = mem_calloc(*count, sizeof(*hidden));
    for (size_t i = first; i < *count; i++) {
        if (!replaces_own(changes, i))
            continue;
        size_t before = changes[i].old.rv - changes[0].object.rv;
        folded[i].has_old = folded[before].has_old;
        folded[i].old = folded[before].old;
        hidden[before] = true;
        hidden[i] = !folded[i].has_old && folded[i].type == STATE_DELETED;
        if (!folded[i].has_old)
            folded[i].type = STATE_ADDED;
    }
    for (size_t i = 0; i < *count; i++)
        if (!hidden[i])
            folded[kept++] = folded[i];
    *count = kept;
    return folded;
}
