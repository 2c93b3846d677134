/*
 * The child process of isolated.h and walk.h. Its standard input is a socket, and its standard output the
 * directory. Both sides are the same binary, so messages are in the host's byte order. The first is the job:
 *
 *     PACK    child: DATA and FILE in any order, DONE
 *     WALK    child: FILE for each entry, DONE
 *     UNPACK  parent: a pack without notes, not in messages; child: DONE
 *
 * After the FILE of a regular file, the parent sends requests until NEXT. A child that works without having
 * anything to send sends ALIVE, and waits for NEXT unless it unpacks. It may end with DONE at any time.
 */
#ifndef KATENA_PACK_PROCESS_INTERNAL_H
#define KATENA_PACK_PROCESS_INTERNAL_H

#include "pack/isolated.h"

#include <sys/types.h>

#define PROCESS_NAME "katena-volume"

enum process_task { PROCESS_PACK, PROCESS_WALK, PROCESS_UNPACK };

struct process_job {
    uint64_t task, memory_bytes;
    uint64_t compress, has_large, large_from, wants_descriptors;
    int64_t still_since_us;
};

enum message_kind {
    MESSAGE_JOB,        /* body: struct process_job */
    MESSAGE_READ,       /* a: from, b: to. The response is PIECE for each piece, and RESULT */
    MESSAGE_WRITE_BACK, /* the response is RESULT */
    MESSAGE_NEXT,       /* body: the file's note */

    MESSAGE_ALIVE,
    MESSAGE_UNCONFINED, /* body: why */
    MESSAGE_DATA,       /* body: a part of the pack */
    MESSAGE_FILE,       /* body: struct stat; in a walk also a path of a bytes, a NUL, and a link's target */
    MESSAGE_PIECE,      /* a: offset */
    MESSAGE_RESULT,     /* a: whether it has succeeded */
    MESSAGE_DONE,       /* a: the negated error code, b: the slack; body: the error */
};

struct message {
    uint32_t kind, len; /* len bytes follow, from the child at most PACK_PIECE */
    uint64_t a, b;
};

/* ---- the parent (process.c) ---- */

struct pack_process {
    pid_t pid; /* 0: none, or it has been waited for */
    int dir, socket;
    int passed; /* the descriptor that has come last; -1: none */
    struct stat dir_st;
    enum process_task task;
    struct pack_heartbeat heartbeat;
    int64_t heartbeat_due_us;
    bool broken;        /* an exchange has failed, so no other can follow */
    struct message got; /* the last message, with its body */
    struct buf body;
};

/* process_end follows, whatever it returns. */
int process_start(struct pack_process *p, const char *folder, struct process_job job,
                  struct pack_heartbeat heartbeat, struct err *err);
int process_send(struct pack_process *p, struct message message, const void *body, struct err *err);
int process_write(struct pack_process *p, const void *data, size_t len, struct err *err);
/* The next message that is not about the child itself. A DONE with an error returns that error. */
int process_receive(struct pack_process *p, struct err *err);
/* Calls the heartbeat if it is due. */
int process_check(struct pack_process *p, struct err *err);
/* The error for a message that is malformed or out of place. */
int process_refuse(struct pack_process *p, struct err *err);
/* Kills the child. It waits a second at most, since one in uninterruptible I/O cannot exit. */
void process_end(struct pack_process *p);
#define process_auto __attribute__((cleanup(process_end)))

/* ---- the child ---- */

_Noreturn void process_main(const char *folder);

/* Afterwards the directory is its root, and it has only the capabilities and system calls that the job needs.
 * After an error, all other steps have still been taken. */
int process_confine(int dir, const struct process_job *job, struct err *err);

#endif
