/*
 * Has a confined process of this binary compute replies to untrusted input. The process starts at the first
 * request, and lives until sandbox_helper_end. One thread.
 */
#ifndef KATENA_SANDBOX_HELPER_H
#define KATENA_SANDBOX_HELPER_H

#include "base/buf.h"
#include "base/err.h"

#include <sys/types.h>

#define SANDBOX_MESSAGE_MAX 4096 /* of a request, and of a reply */

/* Zeroed but for the command, it has no process. */
struct sandbox_helper {
    const char *command; /* of katena, which calls sandbox_helper_serve */
    pid_t pid;
    int fd;
};

/* Does not wait for the reply, which makes helper->fd readable. An error ends the process. */
int sandbox_helper_send(struct sandbox_helper *helper, const void *request, size_t len, struct err *err);
/* Waits for the next reply and appends it. It may be empty, and is as untrusted as the input. An error ends
 * the process. */
int sandbox_helper_receive(struct sandbox_helper *helper, struct buf *reply, struct err *err);
/* Both of them. */
int sandbox_helper_call(struct sandbox_helper *helper, const void *request, size_t len, struct buf *reply,
                        struct err *err);
void sandbox_helper_end(struct sandbox_helper *helper);

/* In the process: confines it, and serves its standard input. */
_Noreturn void sandbox_helper_serve(void (*compute)(struct buf *reply, const void *request, size_t len));

#endif
