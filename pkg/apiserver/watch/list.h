/* List iterators. Each belongs to the thread that reads it, which need not be the one that opened it. */
#ifndef KATENA_WATCH_LIST_H
#define KATENA_WATCH_LIST_H

#include "context/call.h"

/* A list that is being read: items come one by one out of a snapshot, so it is never whole in memory. */
struct api_list;
/* The next item's JSON text into out (cleared first); false at the end, or when the list is paused. */
bool api_list_next(struct api_list *list, struct buf *out);
/* From here on the list looks at no more than so many bytes of objects (but at one, after a pause), and is
 * paused then until this is called again: who waits for it has other things to do, too. Without a call it
 * looks at any number. */
void api_list_allow(struct api_list *list, size_t bytes);
bool api_list_paused(const struct api_list *list);
/* Remembers the place behind the last item: a list that has come to its end afterwards can go back there,
 * once, and gives the same items again. False: this one cannot. */
bool api_list_mark(struct api_list *list);
void api_list_return(struct api_list *list);
uint64_t api_list_rv(const struct api_list *list);
uint64_t list_chain_rv(const struct api_list *list); /* the same without renewals (context/renewed.h) */
/* After the end: the continue token ("" when nothing remains) and how many remain (-1: unknown). */
const char *api_list_continue(const struct api_list *list);
int64_t api_list_remaining(const struct api_list *list);
void api_list_free(struct api_list *list);

/* A list of the request's objects over a snapshot of its own. */
int list_open(struct api_call *call, struct api_list **out);
/* A list that was read to its end gives these items next. The array and its texts are the list's. */
void list_refill(struct api_list *list, struct buf *items, size_t count);
/* It may leave out what has no owner and is not being deleted, but for the first object of each namespace. */
void list_only_tied(struct api_list *list);
/* How long it may hold a snapshot (for tests). */
void list_set_hold(struct api_list *list, int64_t hold_us);

#endif
