/*
 * Watches, and the watch dispatcher that feeds them from the ledger. A watch belongs to the thread that reads
 * it.
 */
#ifndef KATENA_WATCH_H
#define KATENA_WATCH_H

#include "context/call.h"

/* A watch that is being read. Events come in order and none is lost; a watch that falls behind the kept
 * window ends with an ERROR event of reason Expired. */
struct api_watch;
struct api_watch_event {
    const char *type; /* ADDED, MODIFIED, DELETED, BOOKMARK, ERROR */
    const char *json; /* the object's (or Status') text, shared by all watchers; valid until the next call */
    size_t json_len;
    bool initial_end; /* a bookmark that carries k8s.io/initial-events-end */
};
/* The next event without waiting; false when there is none now. */
bool api_watch_next(struct api_watch *watch, struct api_watch_event *event);
/* From here on _next looks at a part of what there is and returns false, though more may be there: then the
 * watch is paused, and is asked again when others have had their turn. Without it, _next looks until it finds
 * one. */
void api_watch_bound(struct api_watch *watch);
bool api_watch_paused(const struct api_watch *watch);
/* Its initial objects are those of list_only_tied, and of such objects that one block makes in a namespace it
 * may get only the first. Before the first _next. */
void api_watch_only_tied(struct api_watch *watch);
/* No event will come: there was an error, or the definition of its custom kind is another one by now. */
bool api_watch_ended(const struct api_watch *watch);
/* wake is called (on any thread, must not block) whenever events may have come since the last _next that
 * returned false. Set once, before the first _next. */
void api_watch_on_ready(struct api_watch *watch, void (*wake)(void *arg), void *arg);
void api_watch_close(struct api_watch *watch); /* wake is not called after this returns */

/* The value of the event that the last api_watch_next gave, for in-process readers; valid until the next. */
const json_t *api_watch_value(struct api_watch *watch, const struct api_watch_event *event);
/* The same of its kind, apiVersion and metadata, without managedFields: read out of the text for each watch,
 * which is a fraction of the work. */
const json_t *api_watch_metadata(struct api_watch *watch, const struct api_watch_event *event);

int dispatcher_start(struct api_server *server, struct err *err);
void dispatcher_stop(struct api_server *server);
/* Wakes the watches of a kind, for which there are renewals (context/renewed.h). Any thread. */
void dispatcher_wake_kind(struct api_server *server, const struct schema_kind *kind);
/* Waits for a moment in which no switch of branches is held. False: until_us (monotonic; INT64_MAX: never) or
 * the end of waits came first. Any thread. */
bool dispatcher_await_published(struct api_server *server, int64_t until_us);
/* Those who wait there return, and nobody waits again. */
void dispatcher_end_waits(struct api_server *server);
/* fn is called before watches hear of a block that may revoke access: one that changes or deletes a role or a
 * binding, deletes something that tokens are bound to, or switches branches. It must not block or call the
 * hub. There is one; NULL removes it, and returns when no call is under way. */
void dispatcher_on_revocation(struct api_server *server, void (*fn)(void *arg), void *arg);
/* Opens a watch for a request that is authorized. */
int dispatcher_watch(struct api_call *call, struct api_watch **out);

#endif
