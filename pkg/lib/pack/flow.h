/* Sinks and sources of byte streams: a file, memory, a blob, another node. */
#ifndef KATENA_PACK_FLOW_H
#define KATENA_PACK_FLOW_H

#include "base/buf.h"
#include "base/err.h"

/* Both take or give exactly len bytes, or fail; they may wait. Failing is how their owner ends the work. */
struct sink {
    int (*write)(void *arg, const void *data, size_t len, struct err *err);
    void *arg;
};
struct source {
    int (*read)(void *arg, void *out, size_t len, struct err *err); /* ERR_CORRUPT: there are fewer */
    void *arg;
};

/* What these are made of is borrowed for as long as they are used. */
struct sink sink_of_fd(int *fd);
struct sink sink_of_buf(struct buf *buf);
struct source source_of_fd(int *fd);
struct source_bytes {
    const char *data;
    size_t len; /* what is left */
};
struct source source_of_bytes(struct source_bytes *bytes);

int flow_copy(struct sink to, struct source from, uint64_t len, struct err *err);

/* Numbers in streams have eight bytes, the lowest first. */
void flow_put_number(struct buf *out, uint64_t number);
int flow_read_number(struct source from, uint64_t *number, struct err *err);
/* A text is its length and its bytes. It takes the place of what out has; ERR_CORRUPT: longer than max. */
void flow_put_text(struct buf *out, const void *data, size_t len);
int flow_read_text(struct source from, struct buf *out, size_t max, struct err *err);

/* Waits for the disk to have a file, or the names in a directory. False: errno says why not. */
bool flow_sync(const char *path);

/* `flow_auto_fd int fd = open(…);` is closed when the scope ends, unless it is negative. */
void flow_close(const int *fd);
#define flow_auto_fd __attribute__((cleanup(flow_close)))

#endif
