/*
 * This node's replica of a mirrored volume. It is the image of a copy-on-write volume (volume/cow/cow.h) that
 * is mounted through DRBD. Below ROOT, the node's storage directory:
 *
 *     .images/ID.replica   the image, preallocated
 *     .images/ID.drbd      DRBD's metadata
 *     VOLUME_ID            the link into the image, which dangles unless this is the primary
 *     .mirrors/VOLUME      the note, which is written first and removed last
 *     .mirrors/.ID.spare   the space for its next version
 *
 * The note has "volume", "id", "minor", "port", and
 *
 *     "whole"        the files are complete
 *     "pair"         of the record, when this node last was in it
 *     "epoch"        of the record, while no other node is known to have been the primary since this one
 *     "unconfirmed"  it has written alone by a grant that is not final
 *     "unmounted"    it has taken over from a replica with all of its data, and has not been mounted since
 *     "doubts"       it differs from an unverified primary, and is to be retained under this name
 *     "new"          it has never been attached
 *     "fingerprint"  replica_fingerprint when it was attached, if it had been verified before
 *     "source"       the directory from which it was filled, until that is removed
 *     "connection"   {"key", "address", "local", "remote", "secret"}: what DRBD was last given
 *
 * and "attachment", "verified", "verifiedAt" and "unverifiedTakeover" as in its entry of mirror_record.h.
 *
 * One thread for each replica; the calls block.
 */
#ifndef KATENA_MIRROR_REPLICA_H
#define KATENA_MIRROR_REPLICA_H

#include "mirror/drbd.h"
#include "volume/cow/cow.h"

#include <jansson.h>
#include <stdatomic.h>
#include <stdint.h>

#define REPLICA_NOTES ".mirrors"

struct replica {
    const char *root, *volume; /* borrowed */
    json_t *note;              /* NULL: there is no replica */
    struct drbd_resource resource;
    char *point, *link, *image, *metadata;
};

/* ---- replica_note.c ---- */

/* The notes of all, by their volumes' names; the caller's. */
json_t *replica_notes(const char *root);

int replica_open(struct replica *r, const char *root, const char *volume, struct err *err);
void replica_close(struct replica *r);
/* Needs no free disk space after replica_reserve_note. */
int replica_save(const struct replica *r, struct err *err);
int replica_reserve_note(const struct replica *r, struct err *err);
/* The first step of creating a replica, and the last of ending it. ERR_EXISTS: the id is another image's. */
int replica_begin_note(struct replica *r, const char *id, const char *source, struct err *err);
int replica_remove_note(struct replica *r, struct err *err);

/* ---- its files; the resource is down, except for replica_grow ---- */

/* The size of the image of a volume with that capacity. */
uint64_t replica_size(int64_t capacity);

struct replica_source {
    const char *path; /* a directory */
    enum cow_format format;
    const atomic_bool *stop;
};
/* With a source it gets a file system with its contents. With NULL it is empty. */
int replica_create(struct replica *r, const char *id, uint64_t bytes, const struct replica_source *source,
                   struct err *err);
/* Whether its files exist. */
bool replica_is_whole(const struct replica *r);
/* Does nothing if it is that large, and has no holes. */
int replica_grow(const struct replica *r, uint64_t bytes, struct err *err);
/* Creates what a takeover would otherwise need disk space for, if that is missing. */
int replica_reserve(const struct replica *r, struct err *err);
/* A text that changes with each write that the file system has synced, the caller's. NULL: there is none, as
 * for an ext4 that was not unmounted. */
char *replica_fingerprint(const struct replica *r);

/* Three ways to end it. The second leaves a copy-on-write volume at the link. The third leaves the image
 * under a name that replica_retained finds. */
int replica_delete(struct replica *r, struct err *err);
int replica_dissolve(struct replica *r, struct err *err);
int replica_retain(struct replica *r, struct err *err);
char *replica_retained_path(const struct replica *r); /* that the third would give it; the caller's */
/* The path of a retained image of the volume, the caller's; NULL: there is none. */
char *replica_retained(const struct replica *r);
bool replica_was_retained_as(const struct replica *r, const char *name); /* as in "doubts" */

/* ---- replica_mount.c: its file system ---- */

/* Clears "unmounted" in the note before anything can write to it. ERR_CORRUPT: the kernel has refused the
 * file system. */
int replica_mount(const struct replica *r, struct err *err);
/* Syncs, unmounts and demotes it. ERR_EXISTS: it is synced, but a process has a file in it open. */
int replica_release(const struct replica *r, struct err *err);
/* Detaches the bind mounts of its directories that somebody has made on the host. */
void replica_detach_host_mounts(const struct replica *r);
/* Disconnects it from the peer in its note. */
int replica_disconnect(const struct replica *r, struct err *err);
/* FENCING_DEPOSE. It can be repeated until it succeeds. */
int replica_depose(const struct replica *r, const struct drbd_status *status, struct err *err);
/* Deposes it if need be, and takes the resource down. */
int replica_down(const struct replica *r, struct err *err);
/* On a mounted primary whose image has that size: enlarges device and file system. *done: both have it. */
int replica_expand(const struct replica *r, uint64_t bytes, bool is_alone, bool *done, struct err *err);

#endif
