/*
 * The watch dispatcher (`hub` in identifiers): turns the changes of each block into the events of each watch.
 *
 *     ledger thread ── hub_publish ──► channel (one per kind) ── window of events ──► api_watch_next
 *                                            │                                            ▲
 *                                            └ wakes the watches that found nothing       │
 *                       chain ── ledger_history ── what is older than the window ─────────┘
 *
 * A channel exists only while its kind is watched. Its window is complete for all positions after
 * complete_since; a watch at an earlier position reads the gap from the chain. So the transition between a
 * list, the history and the live events is a comparison of positions: an event is delivered exactly when it
 * is greater than the watch's position.
 *
 * A position is a branch (ledger_branch) and a resourceVersion on it. After a reorg, the changes that lead
 * from the old state to the new one are in the window between the two branches: at (the new branch - 1, their
 * index). So a watch that follows the window crosses over without reading the chain. One that reads the chain
 * begins after them, at switch_rv or later: that is its entry, and until it gets there it cannot use the
 * window, however many reorgs follow. Between a reorg and its publication by the ledger no watch reads the
 * chain, which does not match the window then. A client's watch reads neither beyond hub->confirmed_rv.
 *
 * Locks: hub->lock guards channels, windows and the list of watches. A watch's own state belongs to the
 * thread that reads it. event->lock guards the lazily parsed values and is taken last.
 */
#ifndef KATENA_WATCH_DISPATCHER_INTERNAL_H
#define KATENA_WATCH_DISPATCHER_INTERNAL_H

#include "ledger/read_barrier.h"
#include "watch/list.h"
#include "watch/watch.h"

#define DISPATCHER_WINDOW_BYTES (4u << 20)
#define DISPATCHER_WINDOW_KEPT (256u << 10) /* not trimmed below this */
#define DISPATCHER_SWITCH_BYTES \
    (64u << 20) /* more for the changes of switches, which the chain cannot give */
#define DISPATCHER_TRIM_US (50 * 1000)
#define DISPATCHER_PARSED_EVENTS \
    16 /* the newest of a channel keep their parsed values, nine times the text */
#define DISPATCHER_WINDOW_EVENTS 16384
#define DISPATCHER_BOOKMARK_US (60 * 1000 * 1000)

struct dispatcher_position {
    uint64_t branch; /* even; odd: among the changes that lead to the next one */
    uint64_t rv;
};

static inline bool dispatcher_before(struct dispatcher_position a, struct dispatcher_position b)
{
    return a.branch < b.branch || (a.branch == b.branch && a.rv < b.rv);
}

/* One change of one object, shared by all watches: counted references, immutable but for the parsed values.
 */
struct dispatcher_event {
    atomic_uint references;
    enum state_change_type type;
    struct dispatcher_position at; /* its place in the window */
    uint64_t rv;                   /* of the object */
    const char *namespace, *name;  /* behind the event */
    struct buf text;               /* the object after the change; of a deletion, as it was last */
    bool has_old;
    struct buf old; /* as it was before, when has_old */
    uint32_t old_rv_offset;
    pthread_mutex_t lock;
    json_t *value, *old_value; /* parsed on demand, kept while fresh or borrowed */
    unsigned borrowers;
    bool stale;
};

/* with_old: for watches with selectors. */
struct dispatcher_event *dispatcher_event_new(struct api_server *server, const struct state_change *change,
                                              bool with_old);
struct dispatcher_event *dispatcher_event_retain(struct dispatcher_event *event);
void dispatcher_event_release(struct dispatcher_event *event);
/* The parsed object, shared and not to be changed; NULL when it is no JSON. It is borrowed until
 * dispatcher_event_return: not counted by jansson, whose counter is read without synchronization. */
const json_t *dispatcher_event_value(struct dispatcher_event *event);
const json_t *dispatcher_event_old_value(struct dispatcher_event *event);
void dispatcher_event_return(struct dispatcher_event *event);
/* From now on values are kept no longer than they are borrowed. */
void dispatcher_event_forget(struct dispatcher_event *event);
size_t dispatcher_event_size(const struct dispatcher_event *event);

struct dispatcher_channel {
    struct dispatcher_channel *next;
    char *group, *resource;
    struct api_watch *watches; /* doubly linked */
    size_t watch_count;
    size_t selecting;                          /* watches with selectors: they need the old versions */
    struct dispatcher_position complete_since; /* all changes after this position are in the window */
    struct dispatcher_position old_since;      /* and after this one with their old versions */
    size_t tied; /* watches that need not hear of each new object: api_watch_only_tied */
    struct dispatcher_position thinned; /* of the last event that was left out since there were no others */
    struct dispatcher_event **window;   /* ring */
    size_t cap, first, count;
    uint64_t awaited_rv; /* the least position of the watches that wait for the head; 0: none does */
    bool unconfirmed;    /* some watch waits for confirmed_rv to rise */
    bool touched;        /* by the block that is being published */
};

struct dispatcher {
    struct api_server *server;
    pthread_mutex_t lock;
    pthread_cond_t woken; /* a round of wake calls, or the barrier, has ended */
    pthread_cond_t told;  /* of a switch, or stopping is set */
    struct dispatcher_channel *channels;
    uint64_t branch;       /* that the windows are of */
    uint64_t head_rv;      /* on it */
    uint64_t switch_rv;    /* of the head when it was told: what is older is not in a window of this branch */
    uint64_t confirmed_rv; /* up to here clients get the events of this branch (dispatcher_confirm.c) */
    struct dispatcher_position confirming; /* the head when the barrier began */
    struct ledger_barrier barrier;
    bool is_confirming;
    size_t window_bytes, window_events; /* over all channels */
    size_t switch_bytes, switch_events; /* those of them that lead from one branch to another */
    struct buf listed;     /* versions that lists have shown in the switch under way (dispatcher_listed.c) */
    uint64_t listed_stale; /* the newest switch (odd) that told nothing of one of them; 0: none */
    int64_t bookmarked_us, trimmed_us;
    struct api_watch **waking; /* of the round under way */
    size_t waking_cap;
    void (*on_revocation)(void *arg); /* NULL: nobody listens */
    void *on_revocation_arg;
    bool in_round;
    bool stopping; /* dispatcher_end_waits */
};

/* What a watch of a kind that is renewed has besides. */
struct dispatcher_renewed {
    uint64_t rv;                 /* every renewal up to here is delivered, outdated or none of ours */
    bool holds;                  /* an event of the chain waits for the renewals before it: … */
    struct api_watch_event held; /* … this one */
    json_t *value;               /* the renewal that is given out; NULL: none */
    struct buf text;
};

struct api_watch {
    struct dispatcher *hub; /* NULL once the hub has stopped */
    struct dispatcher_channel *channel;
    struct api_watch *previous, *next;
    struct crd *crd; /* a reference, for a kind that is not built in and what the selectors have of it */
    const struct schema_kind *kind;
    char *namespace, *only_name;
    struct selector *labels, *fields;
    bool selects; /* some selector has to look at the objects */
    bool tied;    /* counts among its channel's */

    struct dispatcher_custom *custom;   /* NULL: events are given as they are stored */
    struct dispatcher_renewed *renewed; /* NULL: the chain has all events */
    struct api_list *initial;           /* still to be delivered as ADDED */
    bool initial_end;                   /* and then a bookmark that says so */
    bool bookmarks;
    bool in_process;
    bool ordered;      /* the client goes by the versions that it is given, so they must increase */
    bool exact;        /* a program's: it gets every version or 410, not the difference that a reorg makes */
    uint64_t given_rv; /* the greatest of them */
    struct dispatcher_position position; /* every change up to here is delivered or none of ours */
    struct dispatcher_position entry;    /* from here on the window leads on */
    bool untold;    /* position is of a branch that the hub had not been told of when it began */
    bool ahead;     /* position is a client's, and beyond the head: still to be looked at */
    bool listed;    /* position may be that of a list which was read during the switch that follows it */
    bool abandoned; /* position is of a branch that this node left, or hidden (incarnation.h) */
    struct dispatcher_event **past; /* from the chain, in order; references */
    size_t past_count, past_at, past_cap;
    struct dispatcher_position past_reached; /* the position after the last of them */
    struct dispatcher_position announced;    /* the newest position that the client knows */
    struct dispatcher_event *current;
    bool current_shared; /* the event given out is current's text */
    struct buf text;     /* the event given out, otherwise */
    bool borrowed;       /* current's value is given out */
    json_t *value;       /* or a value of our own */
    bool ended;
    bool bounded, paused; /* api_watch_bound */

    /* Guarded by hub->lock. */
    void (*wake)(void *arg);
    void *wake_arg;
    bool armed;  /* the last _next found nothing */
    bool waking; /* its wake is being called */
    bool bookmark_due;
    struct dispatcher_position passed; /* the position that it has reached in the window */
    uint64_t fork_rv; /* the oldest fork of the reorgs since position's branch; 0: not all were short forks */
};

/* dispatcher.c. There is one round of wake calls at a time; the second releases the lock meanwhile. */
void dispatcher_lock_for_round(struct dispatcher *hub);
void dispatcher_wake_touched(struct dispatcher *hub);

/* dispatcher_confirm.c; hub->lock is held, except for the last two. Up to where a watch may read the hub's
 * branch. */
uint64_t dispatcher_confirmed_rv(const struct api_watch *watch);
/* When the hub has gone over to a new branch. */
void dispatcher_note_fork(struct dispatcher *hub);
/* Moves a watch to the hub's branch if only short forks lie between, and it has given nothing beyond them. */
void dispatcher_skip_fork(struct api_watch *watch);
/* A watch has more to read than is confirmed, and will be woken. True: the caller must call the next one. */
bool dispatcher_confirm_prepare(struct api_watch *watch);
void dispatcher_confirm(struct dispatcher *hub);
/* Waits until the barrier has passed. */
void dispatcher_confirm_end(struct dispatcher *hub);

/* dispatcher_window.c: the window of a channel; hub->lock is held. */
void dispatcher_window_push(struct dispatcher *hub, struct dispatcher_channel *channel,
                            struct dispatcher_event *event);
void dispatcher_window_clear(struct dispatcher *hub, struct dispatcher_channel *channel);
/* Drops what all watches have passed, now and then. */
void dispatcher_window_trim(struct dispatcher *hub, int64_t now_us);
/* The first event after position; NULL when there is none. Borrowed. */
struct dispatcher_event *dispatcher_window_after(const struct dispatcher_channel *channel,
                                                 struct dispatcher_position position);

/* dispatcher_listed.c. A list at told_rv, the position before a switch, gives an object of version rv, which
 * is newer than the fork. Takes the lock. */
void dispatcher_listed_note(struct dispatcher *hub, uint64_t told_rv, uint64_t rv);
/* With the changes of that switch, before the hub goes over to the new branch; the lock is held. */
void dispatcher_listed_compare(struct dispatcher *hub, const struct state_change *changes, size_t count);

/* api_watch_next for what is stored, and (dispatcher_custom.c) for a client's watch of custom objects. That
 * takes over a field selector that is about more than metadata. */
bool dispatcher_watch_next(struct api_watch *watch, struct api_watch_event *event);
void dispatcher_custom_begin(struct api_call *call, struct api_watch *watch);
bool dispatcher_custom_next(struct api_watch *watch, struct api_watch_event *out);
void dispatcher_custom_end(struct api_watch *watch);

/* dispatcher_renewed.c: the same with renewals. It begins when the watch has its position; named: by the
 * client. */
void dispatcher_renewed_begin(struct api_watch *watch, uint64_t named);
bool dispatcher_renewed_next(struct api_watch *watch, struct api_watch_event *out);
void dispatcher_renewed_end(struct api_watch *watch);

/* Whether an object is one of this watch, by its name and by the selectors. value may be NULL. */
bool dispatcher_key_matches(const struct api_watch *watch, const char *namespace, const char *name);
bool dispatcher_value_matches(const struct api_watch *watch, const json_t *value);

/* Puts a watch into the channel of its kind. Returns the branch that the hub knows. */
uint64_t dispatcher_attach(struct dispatcher *hub, struct api_watch *watch);
/* After this the watch is not woken any more. */
void dispatcher_watch_detach(struct api_watch *watch);

/* dispatcher_fold.c. The changes of one block with each object once, and none that it created and deleted;
 * the caller frees them, and they borrow from the others. NULL: no object changes twice. */
struct state_change *dispatcher_fold_block(const struct state_change *changes, size_t *count);

#endif
