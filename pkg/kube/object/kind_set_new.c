/* Creates and frees kind sets that contain kinds which are not built in. See crd.h. */
#include "object/custom/crd.h"
#include "object/kind_set_internal.h"

#include "base/hex.h"
#include "base/mem.h"

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

static int compare_kinds(const void *a, const void *b)
{
    const struct schema_kind *x = *(const struct schema_kind *const *)a;
    const struct schema_kind *y = *(const struct schema_kind *const *)b;
    int order = strcmp(x->group, y->group);
    if (!order)
        order = strcmp(x->version, y->version);
    return order ? order : strcmp(x->plural, y->plural);
}

static void take_kinds(struct kind_set *set, bool with_hidden)
{
    size_t count = kind_set__built_in.kind_count, most = count;
    for (size_t i = 0; i < set->crd_count; i++)
        most += set->crds[i]->version_count;
    const struct schema_kind **kinds = mem_calloc(most, sizeof(*kinds));
    memcpy(kinds, kind_set__built_in.kinds, count * sizeof(*kinds));
    for (size_t i = 0; i < set->crd_count; i++)
        for (size_t v = 0; v < set->crds[i]->version_count; v++)
            if (with_hidden || !set->crds[i]->versions[v].kind.hidden)
                kinds[count++] = &set->crds[i]->versions[v].kind;
    qsort(kinds, count, sizeof(*kinds), compare_kinds);
    set->kinds = kinds;
    set->kind_count = count;
}

static void take_definitions(struct kind_set *set, struct crd *const *crds, size_t count)
{
    crypto_generichash_state state;
    unsigned char hash[CRD_HASH_SIZE];
    set->crds = mem_calloc(count + 1, sizeof(*set->crds));
    set->crd_count = count;
    crypto_generichash_init(&state, NULL, 0, sizeof(hash));
    crypto_generichash_update(&state, (const unsigned char *)kind_set__built_in.hash,
                              strlen(kind_set__built_in.hash));
    for (size_t i = 0; i < count; i++) {
        set->crds[i] = crd_hold(crds[i]);
        crypto_generichash_update(&state, crds[i]->hash, sizeof(crds[i]->hash));
    }
    crypto_generichash_final(&state, hash, sizeof(hash));
    hex_encode(set->hash, hash, sizeof(hash));
}

static struct kind_set *make_set(struct crd *const *crds, size_t count, bool with_hidden)
{
    struct kind_set *set = mem_zalloc(sizeof(*set));
    atomic_init(&set->references, 1);
    set->messages = kind_set__built_in.messages;
    set->message_count = kind_set__built_in.message_count;
    take_definitions(set, crds, count);
    take_kinds(set, with_hidden);
    return set;
}

const struct kind_set *kind_set_new(struct crd *const *crds, size_t count)
{
    struct kind_set *set = make_set(crds, count, true);
    for (size_t i = 0; i < set->kind_count && !set->served; i++)
        if (set->kinds[i]->hidden)
            set->served = make_set(crds, count, false);
    return set;
}

void kind_set__free(struct kind_set *set)
{
    assert(set != &kind_set__built_in);
    for (struct kind_set__made *made = atomic_load(&set->made), *next; made; made = next) {
        next = made->next;
        made->type->free(made->product);
        free(made);
    }
    for (size_t i = 0; i < set->crd_count; i++)
        crd_release(set->crds[i]);
    free(set->crds);
    free((void *)set->kinds);
    kind_set_release(set->served);
    free(set);
}
