/* See csi.h. The names are the same as in Kubernetes, because drivers rely on them. */
#include "helpers/csi.h"

#include "base/hex.h"
#include "base/mem.h"
#include "codec/json.h"

#include <sodium.h>
#include <string.h>

#define ATTACHMENT_PREFIX "csi-"

const struct client_resource kube_csidrivers = {"storage.k8s.io", "v1", "csidrivers"};
const struct client_resource kube_csinodes = {"storage.k8s.io", "v1", "csinodes"};
const struct client_resource kube_csistoragecapacities = {"storage.k8s.io", "v1", "csistoragecapacities"};
const struct client_resource kube_volumeattachments = {"storage.k8s.io", "v1", "volumeattachments"};

const char *csi_driver_of(const json_t *volume)
{
    return json_str(volume, "spec", "csi", "driver");
}

char *csi_unique_name(const json_t *volume)
{
    return mem_printf("kubernetes.io/csi/%s^%s", csi_driver_of(volume),
                      json_str_or_empty(volume, "spec", "csi", "volumeHandle"));
}

char *csi_digest(const char *prefix, const char *text)
{
    uint8_t digest[crypto_hash_sha256_BYTES];
    char hex[2 * sizeof(digest) + 1];
    crypto_hash_sha256(digest, (const unsigned char *)text, strlen(text));
    hex_encode(hex, digest, sizeof(digest));
    return mem_printf("%s%s", prefix, hex);
}

char *csi_attachment_name(const json_t *volume, const char *node)
{
    mem_auto char *all = mem_printf("%s%s%s", json_str_or_empty(volume, "spec", "csi", "volumeHandle"),
                                    csi_driver_of(volume), node);
    return csi_digest(ATTACHMENT_PREFIX, all);
}

bool csi_is_attachment_name(const char *name)
{
    const size_t start = strlen(ATTACHMENT_PREFIX), digits = 2 * (size_t)crypto_hash_sha256_BYTES;
    return !strncmp(name, ATTACHMENT_PREFIX, start) && strspn(name + start, "0123456789abcdef") == digits &&
           !name[start + digits];
}

json_t *csi_attached_volume(const json_t *attachment, const char *handle)
{
    return json_pack("{s{s{ss ss}}}", "spec", "csi", "driver",
                     json_str_or_empty(attachment, "spec", "attacher"), "volumeHandle", handle);
}

/* The attachment's name is a digest of the handle, which stands behind the "^" of a name in list. */
json_t *csi_find_attached_volume(const json_t *list, const json_t *attachment)
{
    json_t *item;
    size_t i;
    json_array_foreach(list, i, item)
    {
        const char *mark = strchr(json_string_value(item) ?: json_str_or_empty(item, "name"), '^');
        json_auto_t *volume = csi_attached_volume(attachment, mark ? mark + 1 : "");
        mem_auto char *name = csi_attachment_name(volume, json_str_or_empty(attachment, "spec", "nodeName"));
        if (!strcmp(name, json_str_or_empty(attachment, "metadata", "name")))
            return json_incref(volume);
    }
    return NULL;
}

int csi_read_wishes(struct client *client, const char *driver, json_t **out, struct err *err)
{
    json_auto_t *object = NULL;
    int rc = client_get(client, &kube_csidrivers, NULL, driver, &object, err);
    *out = json_incref(json_object_get(object, "spec"));
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

bool csi_attaches(const json_t *wishes)
{
    return !json_is_false(json_object_get(wishes, "attachRequired"));
}

bool csi_node_given_up(const json_t *node)
{
    const json_t *taints = json_at(node, "spec", "taints");
    for (size_t i = 0; i < json_array_size(taints); i++)
        if (!strcmp(json_str_or_empty(json_array_get(taints, i), "key"), "node.kubernetes.io/out-of-service"))
            return true;
    return false;
}

bool csi_lists(const json_t *list, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!strcmp(json_or_empty_(json_array_get(list, i)), text))
            return true;
    return false;
}
