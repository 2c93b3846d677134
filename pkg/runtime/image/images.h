/*
 * Peer-to-peer image distribution, and authorization to use the images on this node
 * (docs/workloads/images.md).
 *
 * The runtime still does each pull, with the pod's credentials, so the registry resolves the tag and decides
 * who may have the image. But the blobs that a peer has are copied here first, and the runtime finds nothing
 * to fetch.
 *
 * Nothing is read or run before the first pod or archive. Any thread; the calls block.
 */
#ifndef KATENA_IMAGE_IMAGES_H
#define KATENA_IMAGE_IMAGES_H

#include "blob/blob.h"
#include "client/client.h"
#include "cri/runtime.h"

/*
 * The peer RPC service for `katena image`. A request is {"action", "image", "from"}:
 *
 *     list      answers with "items": [{"name", "id", "sizeBytes", "source"}]
 *     share     the image was just imported into the runtime: record it as imported, and pin it
 *     copy      fetch the imported image from the node "from", in place of what has its name here
 *     refresh   the same, but only if this node has a copy of an earlier import
 *     remove    answers with "removed": whether it was here
 *
 * ERR_NOT_ACCEPTABLE: the two nodes cannot share images.
 */
#define IMAGES_SERVICE "images"

struct images;

/* Only with the node's own containerd. */
struct images_sharing {
    struct peer_rpc *neighbours;
    struct blobs *blobs;
    struct client *client; /* may list Nodes */
};

/* Texts, key and sharing are copied; the rest outlives it. */
struct images_options {
    struct cri_runtime *rt;
    const char *endpoint, *data_dir, *node_name;
    const uint8_t *key; /* 32 bytes that all nodes have, for the hashes of logins; may be NULL */
    const struct images_sharing *sharing; /* NULL: this node neither gives nor takes */
    const json_t *registries;             /* cri/registries.h; may be NULL */
    struct peer_rpc *rpc;                 /* serves IMAGES_SERVICE; may be NULL */
    void (*changed)(void *arg);           /* an image was imported or removed; any thread; may be NULL */
    void *arg;
};

struct images *images_new(const struct images_options *options);
/* Ends IMAGES_SERVICE, and waits for its requests. NULL is fine, and so is twice. */
void images_retire(struct images *images);
void images_free(struct images *images); /* NULL is fine */

struct image_wish {
    const char *written;    /* as the pod has it */
    const char *name;       /* as the runtime lists it: REPOSITORY:TAG or REPOSITORY@DIGEST */
    const char *repository; /* with its registry */
    const json_t *logins;   /* an array of {"username", "password", "secret": its uid}; may be NULL */
};

/* Whether an image that is here may be used without asking its registry. */
bool images_permit(struct images *images, const struct image_wish *wish, const Cri__Image *image);

struct image_outcome {
    char from[256];     /* the node that helped; "": none */
    uint64_t bytes;     /* that came from it */
    int64_t unasked_us; /* not 0: the registry is out of reach, err says why, and it had this image then */
    bool imported;      /* with that: the image was imported then, not pulled */
};

/* Errors are the runtime's. */
int images_pull(struct images *images, const struct image_wish *wish, struct image_outcome *out,
                struct err *err);

/* Copies an image that some node has imported, if it is not here. True: it is here. name: as in a wish. */
bool images_fetch_imported(struct images *images, const char *name, struct image_outcome *out);

/* Adds the names that `katena image import` has brought to an object, as members. */
void images_add_pinned(struct images *images, json_t *names);

/* Writes an OCI archive with those blobs of an image that the node's own containerd has. It downloads no
 * layer that it has already unpacked for another image, and ctr cannot export such an image. The archive can
 * be imported where that other image is. names: an object with them as members. */
int images_export(const char *data_dir, const char *endpoint, const char *id, json_t *names, struct sink out);

#endif
