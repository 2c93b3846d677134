/*
 * Shared by the files of peer-to-peer image distribution:
 *
 *     images.c          one pull, from taking the lock to writing the record
 *     image_records.c   the pull records (image_plan.h) on disk
 *     image_turns.c     the lock that lets one node at a time fetch an image
 *     image_offers.c    which peers have an image
 *     image_content.c   export from containerd's content store, and import into it
 */
#ifndef KATENA_IMAGE_INTERNAL_H
#define KATENA_IMAGE_INTERNAL_H

#include "base/keyed_mutex.h"
#include "image/image_plan.h"
#include "image/images.h"

#include <pthread.h>

#define IMAGE_TURN_SERVICE "image-turn"
#define IMAGE_OFFER_SERVICE "image-offer"
#define IMAGE_BLOB_SERVICE "image-blobs"
#define IMAGE_SHELF "image-"
#define IMAGE_BLOBS_MAX 512

struct images {
    struct cri_runtime *rt;
    struct images_sharing sharing;
    char *endpoint, *node, *machine;
    char *records_file, *content_dir;
    uint8_t key[32];
    struct keyed_mutex
        fetching; /* by shelf, and by "cluster/" and the shelf for the turns that this node gives out */
    pthread_mutex_t lock;
    json_t *pulls; /* under lock; NULL: not read yet */
};

/* ---- image_records.c; what is returned is the caller's ---- */

/* Of one login (NULL: of none), and of all of a wish. */
json_t *image_proofs_of(const struct images *images, const json_t *login);
json_t *image_proofs(const struct images *images, const struct image_wish *wish);
json_t *image_record_find(struct images *images, const char *name);
void image_record_add(struct images *images, const json_t *pull);
void image_record_failed(struct images *images, const char *name);

/* ---- image_turns.c ---- */

/* The nodes that can be reached, this one too, in an order that all find for the key; the caller's. */
json_t *image_nodes(struct images *images, const char *key);
/* In the cluster, until it is hung up. NULL: nobody gives turns. */
struct peer_rpc_call *image_turn_ask(struct images *images, const json_t *nodes, const char *key,
                                     bool *waited);
int image_turn_serve(void *images, const json_t *question, struct sink answer, struct err *err);

/* ---- image_offers.c ---- */

/* An offer is {"node", "pull", "content"}. An array of them, the newest first; the caller's. */
json_t *image_offers(struct images *images, const json_t *nodes, const char *name);
int image_offer_serve(void *images, const json_t *question, struct sink answer, struct err *err);

/* ---- image_content.c ---- */

/* {"root": descriptor, "platform", "blobs": [{"digest", "size", "layer"}]} of what is here of the image with
 * this digest; the caller's. NULL: nothing. */
json_t *image_content(const struct images *images, const char *digest);
int image_content_serve(void *images, const json_t *question, struct sink answer, struct err *err);
/* Brings what is missing of an offer to where containerd finds it and pods do not, until image_unstage. */
int image_stage(struct images *images, const char *shelf, const json_t *offer, uint64_t *bytes,
                struct err *err);
void image_unstage(struct images *images, const char *shelf);
/* Makes what is staged an image for pods. */
int image_adopt(struct images *images, const char *shelf, const json_t *offer, const struct image_wish *wish,
                struct err *err);

#endif
