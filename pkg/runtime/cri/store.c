/* See store.h. */
#include "cri/store.h"

#include "base/mem.h"
#include "cri/grpc.h"
#include "cri/store.pb-c.h"

#include <stdint.h>

#define IMAGES GRPC_CONTAINERD "images.v1.Images/"
#define TIMEOUT_MS 120000

/* protobuf-c has no const strings, and changes none that it sends. */
static char *field(const char *text)
{
    return (char *)(uintptr_t)text;
}

static int call(const char *endpoint, const char *method, const ProtobufCMessage *request,
                ProtobufCMessage **out, struct err *err)
{
    struct grpc_channel *channel = grpc_open(endpoint);
    int rc = grpc_call(channel, method, request, &store__image_message__descriptor, TIMEOUT_MS, out, err);
    grpc_close(channel);
    return rc;
}

/* NULL: err says why. */
static Store__ImageMessage *get(const char *endpoint, const char *name, struct err *err)
{
    Store__NameRequest request = STORE__NAME_REQUEST__INIT;
    ProtobufCMessage *answer = NULL;
    request.name = field(name);
    if (call(endpoint, IMAGES "Get", &request.base, &answer, err))
        return NULL;
    Store__ImageMessage *found = (Store__ImageMessage *)answer;
    if (found->image && found->image->target)
        return found;
    protobuf_c_message_free_unpacked(answer, NULL);
    err_set(err, ERR_NOT_FOUND, "image %s has no manifest", name);
    return NULL;
}

char *store_digest(const char *endpoint, const char *name, struct err *err)
{
    Store__ImageMessage *found = get(endpoint, name, err);
    if (!found)
        return NULL;
    char *digest = mem_strdup(found->image->target->digest);
    protobuf_c_message_free_unpacked(&found->base, NULL);
    return digest;
}

/* The copy has no labels, so CRI treats it like an imported image. */
int store_tag(const char *endpoint, const char *source, const char *name, struct err *err)
{
    Store__ImageMessage *found = get(endpoint, source, err), request = STORE__IMAGE_MESSAGE__INIT;
    Store__Image image = STORE__IMAGE__INIT;
    if (!found)
        return err->code;
    image.name = field(name);
    image.target = found->image->target;
    request.image = &image;
    int rc = call(endpoint, IMAGES "Create", &request.base, NULL, err);
    if (rc == ERR_EXISTS)
        rc = call(endpoint, IMAGES "Update", &request.base, NULL, err);
    protobuf_c_message_free_unpacked(&found->base, NULL);
    return rc;
}

int store_untag(const char *endpoint, const char *name, struct err *err)
{
    Store__NameRequest request = STORE__NAME_REQUEST__INIT;
    request.name = field(name);
    return call(endpoint, IMAGES "Delete", &request.base, NULL, err);
}
