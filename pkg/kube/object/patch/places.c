/* See places.h. */
#include "object/patch/places.h"

#include "base/buf.h"
#include "base/mem.h"
#include "codec/json.h"

#include <stdlib.h>

static void put_identity(struct buf *out, const json_t *item, const char *merge_key)
{
    json_put_identity(out, merge_key ? json_object_get(item, merge_key) : item);
}

void places_of(struct places *out, const json_t *list, const char *merge_key)
{
    size_t i;
    json_t *item;
    *out = (struct places){json_object(), merge_key};
    json_array_foreach(list, i, item) places_add(out, item, i);
}

void places_free(struct places *places)
{
    json_decref(places->index);
}

void places_add(struct places *places, const json_t *item, size_t at)
{
    buf_auto struct buf identity = BUF_INIT;
    put_identity(&identity, item, places->merge_key);
    if (!json_object_getn(places->index, buf_str(&identity), identity.len))
        json_object_setn_new_nocheck(places->index, buf_str(&identity), identity.len,
                                     json_integer((json_int_t)at));
}

long places_find(const struct places *places, const json_t *item)
{
    buf_auto struct buf identity = BUF_INIT;
    put_identity(&identity, item, places->merge_key);
    const json_t *at = json_object_getn(places->index, buf_str(&identity), identity.len);
    return at ? (long)json_integer_value(at) : -1;
}

void places_subtract(json_t *list, const json_t *items, const char *merge_key)
{
    size_t i;
    json_t *item;
    struct places gone;
    if (!json_array_size(items))
        return;
    places_of(&gone, items, merge_key);
    json_auto_t *kept = json_array();
    json_array_foreach(list, i, item) if (places_find(&gone, item) < 0) json_array_append(kept, item);
    json_array_clear(list);
    json_array_extend(list, kept);
    places_free(&gone);
}

/* ---- sorting ---- */

/* An element on its way into the sorted list; elements are numbered from 1 as they come, 0 stands for the
 * ends. */
struct element {
    json_t *item;
    long at;            /* its place in the order; -1: none */
    size_t left, right; /* its neighbours in that order among those that came before it */
    size_t next;        /* behind it in the result */
};

struct rank {
    long at;
    size_t number;
};

static int compare_ranks(const void *a, const void *b)
{
    const struct rank *x = a, *y = b;
    int order = (x->at > y->at) - (x->at < y->at);
    return order ? order : (x->number > y->number) - (x->number < y->number);
}

/* Finds for each element with a place the one that it goes behind: the last of those before it that is not to
 * follow it. All are linked in their order first and taken out again, the last one first. */
static void link_neighbours(struct element *elements, size_t count)
{
    mem_auto struct rank *ranks = mem_calloc(count + 1, sizeof(*ranks));
    size_t placed = 0;
    for (size_t i = 1; i <= count; i++)
        if (elements[i].at >= 0)
            ranks[placed++] = (struct rank){elements[i].at, i};
    qsort(ranks, placed, sizeof(*ranks), compare_ranks);
    for (size_t i = 0; i < placed; i++) {
        elements[ranks[i].number].left = i ? ranks[i - 1].number : 0;
        elements[ranks[i].number].right = i + 1 < placed ? ranks[i + 1].number : 0;
    }
    for (size_t i = count; i > 0; i--) {
        if (elements[i].at < 0)
            continue;
        elements[elements[i].left].right = elements[i].right;
        elements[elements[i].right].left = elements[i].left;
    }
}

/* A new list with the elements by their places in order; one without a place goes to the front when it comes.
 */
static json_t *sort(const json_t *list, const struct places *order)
{
    size_t count = json_array_size(list), i;
    mem_auto struct element *elements = mem_calloc(count + 1, sizeof(*elements));
    json_t *item, *out = json_array();
    json_array_foreach(list, i, item) elements[i + 1] =
        (struct element){.item = item, .at = places_find(order, item)};
    link_neighbours(elements, count);
    for (i = 1; i <= count; i++) {
        size_t before = elements[i].at >= 0 ? elements[i].left : 0;
        elements[i].next = elements[before].next;
        elements[before].next = i;
    }
    for (i = elements[0].next; i; i = elements[i].next)
        json_array_append(out, elements[i].item);
    return out;
}

/* Interleaves two sorted lists: an element of left goes before the first of right that follows it in order.
 */
static json_t *interleave(const json_t *left, const json_t *right, const struct places *order)
{
    json_t *all = json_array();
    size_t i = 0, j = 0;
    while (i < json_array_size(left) || j < json_array_size(right)) {
        json_t *l = json_array_get(left, i);
        json_t *r = json_array_get(right, j);
        long li = l ? places_find(order, l) : -1;
        long ri = r ? places_find(order, r) : -1;
        bool take_left = !r || (l && li >= 0 && ri >= 0 && li < ri);
        json_array_append(all, take_left ? l : r);
        i += take_left;
        j += !take_left;
    }
    return all;
}

json_t *places_order(const json_t *merged, const json_t *wanted, const json_t *live, const char *merge_key)
{
    struct places in_wanted, in_live;
    places_of(&in_wanted, wanted, merge_key);
    places_of(&in_live, live, merge_key);
    json_auto_t *first = json_array(), *others = json_array();
    size_t i;
    json_t *item;
    json_array_foreach(merged, i, item)
        json_array_append(places_find(&in_wanted, item) >= 0 ? first : others, item);
    json_auto_t *first_sorted = sort(first, &in_wanted), *others_sorted = sort(others, &in_live);
    json_t *all = interleave(others_sorted, first_sorted, &in_live);
    places_free(&in_wanted);
    places_free(&in_live);
    return all;
}
