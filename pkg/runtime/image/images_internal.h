/*
 * Shared by the files of peer-to-peer image distribution:
 *
 *     images.c          one pull, from taking the lock to writing the record
 *     image_registry.c  the pull from the registry or its mirrors
 *     image_imports.c   imported images: their records, and copies from peers
 *     image_service.c   the requests of `katena image`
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
    const json_t *registries;
    struct peer_rpc *rpc;
    void (*changed)(void *arg);
    void *arg;
    char *endpoint, *node, *machine;
    char *records_file, *content_dir;
    uint8_t key[32];
    struct keyed_mutex
        fetching; /* by shelf, and by "cluster/" and the shelf for the turns that this node gives out */
    pthread_mutex_t lock;
    json_t *pulls; /* under lock; NULL: not read yet */
};

/* ---- images.c ---- */

/* Of a name's lock in `fetching`, of its turns, and the name of its shelf. The caller's. */
char *image_key(const struct images *images, const char *name);
void image_changed(const struct images *images);

/* ---- image_registry.c ---- */

int image_registry_pull(struct images *images, const struct image_wish *wish, const struct cri_login *login,
                        struct err *err);

/* ---- image_imports.c ---- */

/* The beginning of a record for what the runtime has under a full name, the caller's; without an id if that
 * is nothing. NULL: it does not answer. */
json_t *image_look(struct images *images, const char *name, struct err *err);
/* The same with the digest, once CRI has learnt that the name refers to it. */
json_t *image_await(struct images *images, const char *name, const char *digest, struct err *err);
/* Records an image that was imported into the runtime. written: as its archive has it. */
int image_note_import(struct images *images, const char *written, bool pinned, struct err *err);
/* Has the other nodes replace their copies, and waits for that. */
void image_announce(struct images *images, const char *written);
int image_copy_from(struct images *images, const char *name, const char *node, struct err *err);

/* ---- image_service.c ---- */

int image_service_serve(void *images, const json_t *question, struct sink answer, struct err *err);

/* ---- image_records.c; what is returned is the caller's ---- */

/* Of one login (NULL: of none), and of all of a wish. */
json_t *image_proofs_of(const struct images *images, const json_t *login);
json_t *image_proofs(const struct images *images, const struct image_wish *wish);
json_t *image_record_find(struct images *images, const char *name);
json_t *image_record_by_key(struct images *images, const char *key);
void image_record_add(struct images *images, const json_t *pull);
void image_record_failed(struct images *images, const char *name);
void image_record_removed(struct images *images, const char *name);
/* Whether a pod without logins may use an image of image_look. */
bool image_record_is_public(struct images *images, const json_t *image);

/* ---- image_turns.c ---- */

/* The nodes that can be reached, this one too, in an order that all find for the key; the caller's. */
json_t *image_nodes(struct images *images, const char *key);
/* The same with other agents, from which nobody takes images. */
json_t *image_nodes_and_agents(struct images *images, const char *key);
/* In the cluster, until it is hung up. NULL: nobody gives turns. */
struct peer_rpc_call *image_turn_ask(struct images *images, const json_t *nodes, const char *key,
                                     bool *waited);
int image_turn_serve(void *images, const json_t *question, struct sink answer, struct err *err);

/* ---- image_offers.c ---- */

/* An offer is {"node", "pull", "content"}. An array of them, the newest first; the caller's. */
json_t *image_offers(struct images *images, const json_t *nodes, const char *name, bool only_imported);
int image_offer_serve(void *images, const json_t *question, struct sink answer, struct err *err);

/* ---- image_content.c ---- */

#define IMAGE_CONTENT_DIR "%s/containerd/root/io.containerd.content.v1.content/blobs/sha256"

/* {"root": descriptor, "platform", "blobs": [{"digest", "size", "layer"}]} of what is here of the image with
 * this digest and id; the caller's. NULL: nothing. */
json_t *image_content(const struct images *images, const char *digest, const char *id);
int image_content_serve(void *images, const json_t *question, struct sink answer, struct err *err);
/* Brings what is missing of an offer to where containerd finds it and pods do not, until image_unstage. */
int image_stage(struct images *images, const char *shelf, const json_t *offer, uint64_t *bytes,
                struct err *err);
void image_unstage(struct images *images, const char *shelf);
/* Makes what is staged an image for pods. */
int image_adopt(struct images *images, const char *shelf, const json_t *offer, const struct image_wish *wish,
                struct err *err);

#endif
