/* The state of one DRBD resource with one volume, as `drbdsetup events2 --now --statistics` prints it.
 * Pure. */
#ifndef KATENA_MIRROR_DRBD_STATUS_H
#define KATENA_MIRROR_DRBD_STATUS_H

#include <stdbool.h>
#include <stdint.h>

#define DRBD_READ_MODULUS (UINT64_C(1) << 41) /* the kernel counts sectors in 32 bits */

enum drbd_disk {
    DRBD_NO_DISK,  /* there is no such resource; of a peer: it is not known */
    DRBD_DISKLESS, /* detached, as after an I/O error */
    DRBD_INCONSISTENT,
    DRBD_OUTDATED,
    DRBD_CONSISTENT, /* it has not been compared with the peer since it was attached */
    DRBD_UP_TO_DATE,
};

enum drbd_link { DRBD_STANDALONE, DRBD_CONNECTING, DRBD_CONNECTED };

struct drbd_status {
    enum drbd_disk disk, peer_disk;
    enum drbd_link link;
    bool primary, peer_primary;
    bool suspended;    /* I/O waits */
    bool replicated;   /* the peer is connected and up to date, so it has each write before that completes */
    bool disk_is_busy; /* the local disk has requests */
    bool verifying, host_is_verifying; /* this resource; any */
    bool differs;                      /* it is replicated, but a verification has found unequal blocks */
    uint64_t size, read;               /* in bytes; the second is what has been read from the local disk */
};

struct drbd_status drbd_status_parse(const char *text, const char *resource);

#endif
