/*
 * Holds the current kind set. A request, a watch or a controller's work takes it when it begins and keeps it
 * until it ends, so that it sees the same kinds throughout, even if another set is published meanwhile.
 */
#ifndef KATENA_OBJECT_KINDS_H
#define KATENA_OBJECT_KINDS_H

#include "object/kind_set.h"

struct kinds;

/* Begins with the built-in kinds alone. */
struct kinds *kinds_new(void);
void kinds_free(struct kinds *kinds); /* nobody uses it any more; sets that were taken stay */

/* A reference to the present set, which the caller releases. One atomic step, whoever publishes. Any thread.
 */
const struct kind_set *kinds_now(struct kinds *kinds);

/* From now on this set is the present one; the caller's reference to it goes over. Any thread. */
void kinds_publish(struct kinds *kinds, const struct kind_set *set);

/* Who hears that there is another set. fn is called on the thread that publishes, and must only wake
 * somebody. The struct is the caller's, and stays as it is until kinds_leave has returned: then fn is not
 * called again. */
struct kinds_follower {
    void (*fn)(void *arg);
    void *arg;
    struct kinds_follower *next;
};
void kinds_follow(struct kinds *kinds, struct kinds_follower *follower);
void kinds_leave(struct kinds *kinds, struct kinds_follower *follower);

#endif
