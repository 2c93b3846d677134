/* See pod_listing.h. */
#include "kubelet/pod_listing.h"

#include <sodium.h>
#include <string.h>
#include <sys/param.h>

void pod_listing_free(struct pod_listing *listing)
{
    cri_free(listing->sandboxes);
    cri_free(listing->containers);
}

enum pod_container_state listing_state(Cri__ContainerState state)
{
    return state == CRI__CONTAINER_STATE__CONTAINER_CREATED   ? POD_STATE_CREATED
           : state == CRI__CONTAINER_STATE__CONTAINER_RUNNING ? POD_STATE_RUNNING
                                                              : POD_STATE_EXITED;
}

bool listing_is_ready(const Cri__PodSandbox *sandbox)
{
    return sandbox->state == CRI__POD_SANDBOX_STATE__SANDBOX_READY;
}

/* ---- sandboxes ---- */

static bool has_running_container(const struct pod_listing *listing, const Cri__PodSandbox *sandbox)
{
    for (size_t i = 0; i < listing->containers->n_containers; i++) {
        const Cri__Container *container = listing->containers->containers[i];
        if (listing_state(container->state) == POD_STATE_RUNNING &&
            !strcmp(container->pod_sandbox_id, sandbox->id))
            return true;
    }
    return false;
}

static uint32_t sandbox_attempt(const Cri__PodSandbox *sandbox)
{
    return sandbox->metadata ? sandbox->metadata->attempt : 0;
}

static uint64_t rank(const struct pod_listing *listing, const Cri__PodSandbox *sandbox)
{
    uint64_t use = listing_is_ready(sandbox) ? 1 + has_running_container(listing, sandbox) : 0;
    return use << 32 | sandbox_attempt(sandbox);
}

struct listed_sandboxes listing_sandboxes(const struct pod_listing *listing)
{
    const Cri__ListPodSandboxResponse *list = listing->sandboxes;
    struct listed_sandboxes out = {0};
    for (size_t i = 0; i < list->n_items; i++) {
        out.next_attempt = MAX(out.next_attempt, sandbox_attempt(list->items[i]) + 1);
        if (!out.current || rank(listing, list->items[i]) > rank(listing, out.current))
            out.current = list->items[i];
    }
    for (size_t i = 0; i < list->n_items; i++)
        if (list->items[i] != out.current && listing_is_ready(list->items[i]))
            out.surplus = list->items[i];
    return out;
}

/* ---- containers ---- */

/* after NULL: of all instances. Otherwise of the others that were started. */
static const Cri__Container *find_newest(const struct pod_listing *listing, const char *name,
                                         const Cri__Container *after)
{
    const Cri__Container *newest = NULL;
    for (size_t i = 0; i < listing->containers->n_containers; i++) {
        const Cri__Container *item = listing->containers->containers[i];
        if (!item->metadata || strcmp(item->metadata->name, name) != 0 || item == after ||
            (after && listing_state(item->state) == POD_STATE_CREATED))
            continue;
        if (!newest || item->metadata->attempt > newest->metadata->attempt)
            newest = item;
    }
    return newest;
}

struct listed_instances listing_instances(const struct pod_listing *listing, const char *name)
{
    const Cri__Container *newest = find_newest(listing, name, NULL);
    return (struct listed_instances){newest, newest ? find_newest(listing, name, newest) : NULL};
}

const Cri__Container *listing_find(const struct pod_listing *listing, const char *id)
{
    for (size_t i = 0; id && i < listing->containers->n_containers; i++)
        if (!strcmp(listing->containers->containers[i]->id, id))
            return listing->containers->containers[i];
    return NULL;
}

/* ---- changes ---- */

bool listing_is_alive(const struct pod_listing *listing, const char *id)
{
    for (size_t i = 0; i < listing->sandboxes->n_items; i++)
        if (!strcmp(listing->sandboxes->items[i]->id, id))
            return listing_is_ready(listing->sandboxes->items[i]);
    const Cri__Container *container = listing_find(listing, id);
    return container && listing_state(container->state) != POD_STATE_EXITED;
}

static uint64_t checksum(const char *id, uint8_t state)
{
    const uint8_t key[crypto_shorthash_KEYBYTES] = {state};
    uint64_t sum;
    crypto_shorthash((uint8_t *)&sum, (const uint8_t *)id, strlen(id), key);
    return sum;
}

uint64_t listing_sandbox_checksum(const Cri__PodSandbox *sandbox)
{
    return listing_is_ready(sandbox) ? checksum(sandbox->id, 0) : 0;
}

uint64_t listing_container_checksum(const Cri__Container *container)
{
    enum pod_container_state state = listing_state(container->state);
    return state == POD_STATE_EXITED ? 0 : checksum(container->id, state);
}

uint64_t listing_checksum(const struct pod_listing *listing)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < listing->sandboxes->n_items; i++)
        sum += listing_sandbox_checksum(listing->sandboxes->items[i]);
    for (size_t i = 0; i < listing->containers->n_containers; i++)
        sum += listing_container_checksum(listing->containers->containers[i]);
    return sum;
}
