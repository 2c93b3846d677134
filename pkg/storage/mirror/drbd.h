/*
 * The kernel's DRBD 8.4, through drbdsetup and drbdmeta. katena writes no configuration for drbdadm, so that
 * nothing on the host starts or stops these resources. Any thread; the calls block.
 */
#ifndef KATENA_MIRROR_DRBD_H
#define KATENA_MIRROR_DRBD_H

#include "base/err.h"
#include "mirror/drbd_status.h"

/* A resource has one volume. */
struct drbd_resource {
    char name[32], minor[12], device[32];
};

/* Whether the host has the tools and the module, without loading it. */
bool drbd_is_installed(void);
/* Loads the module, and checks that katena can use it. ERR_UNAVAILABLE, with the remedy. */
int drbd_load(struct err *err);

int drbd_read(const struct drbd_resource *r, struct drbd_status *out, struct err *err);

/* data and metadata are files. The disk of new metadata is inconsistent. */
int drbd_create_metadata(const struct drbd_resource *r, const char *metadata, struct err *err);
int drbd_attach(const struct drbd_resource *r, const char *data, const char *metadata, struct err *err);
/* Sets the rates of a resync again, also on the connected peer. DRBD adopts those of each peer that connects,
 * and a peer without a disk sends the defaults. */
int drbd_set_rates(const struct drbd_resource *r, struct err *err);
int drbd_down(const struct drbd_resource *r, struct err *err);
/* Whether the disk, attached or not, has taken writes without the peer's since the two were last in sync.
 * With damaged metadata it may have, so *out is true. */
int drbd_has_written_alone(const char *metadata, bool *out, struct err *err);

/* The ends are "ADDRESS:PORT". Only peers with the same secret, and the same value of verifies, connect. */
int drbd_connect(const struct drbd_resource *r, const char *local, const char *remote, const char *secret,
                 bool discards, bool verifies, struct err *err);
/* Without telling the peer, which would otherwise go on writing alone. */
int drbd_disconnect(const char *local, const char *remote, struct err *err);

int drbd_promote(const struct drbd_resource *r, struct err *err); /* whatever the state of its disk */
int drbd_demote(const struct drbd_resource *r, struct err *err);  /* fails while the device is open */
int drbd_resume(const struct drbd_resource *r, struct err *err);
int drbd_detach(const struct drbd_resource *r, struct err *err); /* later I/O fails */
/* Begins to compare a range of bytes with the connected peer. The status shows the progress and the result.
 */
int drbd_verify(const struct drbd_resource *r, const char *local, const char *remote, uint64_t start,
                uint64_t end, struct err *err);
/* On the secondary: it is inconsistent until all of it has been resynchronized. */
int drbd_invalidate(const struct drbd_resource *r, struct err *err);
/* On the primary, after the files have grown. */
int drbd_resize(const struct drbd_resource *r, bool is_alone, struct err *err);

/* Calls changed, on a thread of its own, after any resource has changed its state. NULL: it cannot start. */
struct drbd_events;
struct drbd_events *drbd_events_start(void (*changed)(void *arg), void *arg);
void drbd_events_stop(struct drbd_events *events); /* takes NULL */

#endif
