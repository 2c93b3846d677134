/*
 * Peer-to-peer image distribution, and authorization to use the images on this node
 * (docs/workloads/images.md).
 *
 * The runtime still does each pull, with the pod's credentials, so the registry resolves the tag and decides
 * who may have the image. But the blobs that a peer has are copied here first, and the runtime finds nothing
 * to fetch.
 *
 * Nothing is read or run before the first pod. Any thread; the calls block.
 */
#ifndef KATENA_IMAGE_IMAGES_H
#define KATENA_IMAGE_IMAGES_H

#include "blob/blob.h"
#include "client/client.h"
#include "cri/runtime.h"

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
};

struct images *images_new(const struct images_options *options);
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
};

/* Errors are the runtime's. */
int images_pull(struct images *images, const struct image_wish *wish, struct image_outcome *out,
                struct err *err);

#endif
