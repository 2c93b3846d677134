/* See store.h. */
#include "cri/store.h"

#include "base/clock.h"
#include "base/mem.h"
#include "cri/grpc.h"
#include "cri/store.pb-c.h"

#include <stdint.h>

#define IMAGES GRPC_CONTAINERD "images.v1.Images/"
#define LEASES GRPC_CONTAINERD "leases.v1.Leases/"
#define SNAPSHOTS GRPC_CONTAINERD "snapshots.v1.Snapshots/"
#define SNAPSHOT_COMMITTED 3
#define LIST_TIMEOUT_US INT64_C(10000000)
#define IDENTITY_LEASE "katena-store"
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

static int call_named(const char *endpoint, const char *method, const char *name,
                      const ProtobufCMessageDescriptor *type, ProtobufCMessage **out, struct err *err)
{
    Store__NameRequest request = STORE__NAME_REQUEST__INIT;
    request.name = field(name);
    struct grpc_channel *channel = grpc_open(endpoint);
    int rc = grpc_call(channel, method, &request.base, type, TIMEOUT_MS, out, err);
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

static int read_identity(const char *endpoint, char **identity, struct err *err)
{
    ProtobufCMessage *answer = NULL;
    if (call_named(endpoint, LEASES "List", "id==" IDENTITY_LEASE, &store__lease_list__descriptor, &answer,
                   err))
        return err->code;
    const Store__LeaseList *list = (Store__LeaseList *)answer;
    const Store__Timestamp *created = list->n_leases ? list->leases[0]->created_at : NULL;
    *identity = created ? mem_printf("%jd.%09d", (intmax_t)created->seconds, created->nanos) : NULL;
    protobuf_c_message_free_unpacked(answer, NULL);
    return *identity ? 0 : err_set(err, ERR_NOT_FOUND, "containerd has no lease " IDENTITY_LEASE);
}

/* It is the creation time of an empty lease, which is in the same database as the images. */
int store_identity(const char *endpoint, char **identity, struct err *err)
{
    int rc = read_identity(endpoint, identity, err);
    if (rc != ERR_NOT_FOUND)
        return rc;
    rc = call_named(endpoint, LEASES "Create", IDENTITY_LEASE, &store__lease_list__descriptor, NULL, err);
    return rc && rc != ERR_EXISTS ? rc : read_identity(endpoint, identity, err);
}

struct snapshot_listing {
    json_t *snapshots;
    int64_t deadline_us;
};

static bool add_snapshots(void *arg, const void *message, size_t len)
{
    const struct snapshot_listing *listing = arg;
    if (!message)
        return clock_mono_us() < listing->deadline_us;
    Store__SnapshotList *list = store__snapshot_list__unpack(NULL, len, message);
    if (!list)
        return false;
    for (size_t i = 0; i < list->n_info; i++) {
        const Store__Snapshot *one = list->info[i];
        const Store__Timestamp *time = one->created_at;
        json_t *created =
            json_sprintf("%jd.%09d", time ? (intmax_t)time->seconds : 0, time ? time->nanos : 0);
        json_object_set_new(listing->snapshots, one->name,
                            json_pack("{ss sb so}", "parent", one->parent, "committed",
                                      one->kind == SNAPSHOT_COMMITTED, "created", created));
    }
    protobuf_c_message_free_unpacked(&list->base, NULL);
    return true;
}

json_t *store_snapshots(const char *endpoint, const char *snapshotter, struct err *err)
{
    Store__SnapshotRequest request = STORE__SNAPSHOT_REQUEST__INIT;
    json_auto_t *snapshots = json_object();
    struct snapshot_listing listing = {snapshots, clock_mono_us() + LIST_TIMEOUT_US};
    request.snapshotter = field(snapshotter);
    struct grpc_channel *channel = grpc_open(endpoint);
    int rc = grpc_call_while(channel, SNAPSHOTS "List", &request.base, add_snapshots, &listing, err);
    grpc_close(channel);
    return rc ? NULL : json_incref(snapshots);
}

int store_remove_snapshot(const char *endpoint, const char *snapshotter, const char *name, struct err *err)
{
    Store__SnapshotRequest request = STORE__SNAPSHOT_REQUEST__INIT;
    request.snapshotter = field(snapshotter);
    request.key = field(name);
    return call(endpoint, SNAPSHOTS "Remove", &request.base, NULL, err);
}

bool store_lacks_container(const char *endpoint, const char *id)
{
    struct err err;
    return call_named(endpoint, GRPC_CONTAINERD "containers.v1.Containers/Get", id,
                      &store__name_request__descriptor, NULL, &err) == ERR_NOT_FOUND;
}
