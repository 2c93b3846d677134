/*
 * A FIFO queue that buffers some megabytes for a short time. The bytes are never moved, and their memory is
 * returned to the system as they are taken.
 *
 * A zeroed queue is empty. It belongs to one thread at a time. Running out of memory ends the process
 * (mem.h).
 */
#ifndef KATENA_BASE_BYTE_QUEUE_H
#define KATENA_BASE_BYTE_QUEUE_H

#include <stddef.h>

struct byte_queue {
    struct byte_slab *first, *last;
    size_t size; /* of the memory that it has: some 4 MiB more than its bytes at most */
};

void byte_queue_put(struct byte_queue *queue, const char *bytes, size_t len);

/* So many have to be there. */
void byte_queue_take(struct byte_queue *queue, char *out, size_t len);

void byte_queue_free(struct byte_queue *queue);

#endif
