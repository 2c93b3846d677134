/* An incremental parser for HTTP/1 responses (RFC 9112): the headers, and where the body ends. Pure. */
#ifndef KATENA_HTTP_FRAMING_H
#define KATENA_HTTP_FRAMING_H

#include "base/buf.h"

/* Moves the head from in to head, passing over interim answers, and returns its status. 0: it is not whole
 * yet; -1: it is no HTTP, or too long. */
int framing_take_head(struct buf *in, struct buf *head);

/* The next header of a head; *at is 0 at first. False behind the last. */
bool framing_next_header(const struct buf *head, size_t *at, struct buf *name, struct buf *value);
/* The first value of a header, the caller's; "" when there is none. */
char *framing_header(const struct buf *head, const char *name);
/* The length of the body; -1: the head does not say. */
int64_t framing_length(const struct buf *head);
/* Whether a list with commas, which may be NULL, has a word, in whichever case. */
bool framing_lists(const char *list, const char *word);

struct framing_body {
    enum {
        FRAMING_UNTIL_CLOSED,
        FRAMING_COUNTED,
        FRAMING_CHUNK_SIZE,
        FRAMING_CHUNK,
        FRAMING_CHUNK_END,
        FRAMING_END,
        FRAMING_BROKEN
    } state;
    uint64_t left; /* of the body or the chunk */
};

void framing_body_init(struct framing_body *body, const struct buf *head, int status, bool head_only);
/* Moves what in has of the body to out, without the framing. */
void framing_body_take(struct framing_body *body, struct buf *in, struct buf *out);

#endif
