/* See indexes.h. */
#include "object/indexes.h"

#include "base/mem.h"

#include <errno.h>
#include <string.h>

void indexes_free(struct indexes *set)
{
    free(set->items);
    *set = (struct indexes){0};
}

/* The first range that ends at index or behind it; count when there is none. */
static size_t find(const struct indexes *set, int64_t index)
{
    size_t low = 0, high = set->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (set->items[middle].last < index)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool indexes_has(const struct indexes *set, int64_t index)
{
    size_t at = find(set, index);
    return at < set->count && set->items[at].first <= index;
}

int64_t indexes_size(const struct indexes *set)
{
    int64_t size = 0;
    for (size_t i = 0; i < set->count; i++)
        size += set->items[i].last - set->items[i].first + 1;
    return size;
}

static void insert(struct indexes *set, size_t at, struct index_range range)
{
    set->items = mem_reallocarray(set->items, set->count + 1, sizeof(*set->items));
    memmove(&set->items[at + 1], &set->items[at], (set->count - at) * sizeof(*set->items));
    set->items[at] = range;
    set->count++;
}

void indexes_add(struct indexes *set, int64_t index)
{
    size_t at = find(set, index);
    if (at < set->count && set->items[at].first <= index)
        return;
    bool before = at > 0 && set->items[at - 1].last == index - 1;
    bool behind = at < set->count && set->items[at].first == index + 1;
    if (before && behind) {
        set->items[at - 1].last = set->items[at].last;
        memmove(&set->items[at], &set->items[at + 1], (set->count - at - 1) * sizeof(*set->items));
        set->count--;
    } else if (before) {
        set->items[at - 1].last = index;
    } else if (behind) {
        set->items[at].first = index;
    } else {
        insert(set, at, (struct index_range){index, index});
    }
}

int64_t indexes_common(const struct indexes *a, const struct indexes *b)
{
    int64_t count = 0;
    for (size_t i = 0, j = 0; i < a->count && j < b->count;) {
        const struct index_range *x = &a->items[i], *y = &b->items[j];
        int64_t first = x->first > y->first ? x->first : y->first;
        int64_t last = x->last < y->last ? x->last : y->last;
        count += first <= last ? last - first + 1 : 0;
        if (x->last < y->last)
            i++;
        else
            j++;
    }
    return count;
}

void indexes_unite(struct indexes *set, const struct indexes *other)
{
    struct indexes both = {0};
    for (size_t i = 0, j = 0; i < set->count || j < other->count;) {
        bool own = j == other->count || (i < set->count && set->items[i].first < other->items[j].first);
        struct index_range range = own ? set->items[i++] : other->items[j++];
        if (!both.count || both.items[both.count - 1].last < range.first - 1)
            insert(&both, both.count, range);
        else if (both.items[both.count - 1].last < range.last)
            both.items[both.count - 1].last = range.last;
    }
    indexes_free(set);
    *set = both;
}

void indexes_subtract(struct indexes *set, const struct indexes *other)
{
    struct indexes left = {0};
    size_t j = 0;
    for (size_t i = 0; i < set->count; i++) {
        struct index_range range = set->items[i];
        while (j < other->count && other->items[j].last < range.first)
            j++;
        for (size_t k = j; k < other->count && other->items[k].first <= range.last; k++) {
            if (other->items[k].first > range.first)
                insert(&left, left.count, (struct index_range){range.first, other->items[k].first - 1});
            range.first = other->items[k].last + 1;
        }
        if (range.first <= range.last)
            insert(&left, left.count, range);
    }
    indexes_free(set);
    *set = left;
}

/* Reads a number that is greater than after and below limit. */
static int read_index(const char *text, size_t len, int64_t after, int64_t limit, int64_t *out,
                      struct err *err)
{
    mem_auto char *number = mem_strndup(text, len);
    char *end;
    errno = 0;
    *out = strtoll(number, &end, 10);
    if (!len || strspn(number, "0123456789") != len || errno)
        return err_set(err, ERR_INVALID, "cannot convert string to integer for index: \"%s\"", number);
    if (*out >= limit)
        return err_set(err, ERR_INVALID, "too large index: \"%s\"", number);
    if (*out <= after)
        return err_set(err, ERR_INVALID, "non-increasing order, previous: %lld, current: %lld",
                       (long long)after, (long long)*out);
    return 0;
}

int indexes_parse(struct indexes *set, const char *text, int64_t limit, struct err *err)
{
    int64_t after = -1;
    while (*text) {
        size_t len = strcspn(text, ",");
        const char *dash = memchr(text, '-', len);
        size_t first_len = dash ? (size_t)(dash - text) : len;
        struct index_range range;
        int rc = read_index(text, first_len, after, limit, &range.first, err);
        range.last = range.first;
        if (!rc && dash)
            rc = read_index(dash + 1, len - first_len - 1, range.first, limit, &range.last, err);
        if (rc)
            return rc;
        if (set->count && set->items[set->count - 1].last == range.first - 1)
            set->items[set->count - 1].last = range.last;
        else
            insert(set, set->count, range);
        after = range.last;
        text += len;
        if (*text && !*++text)
            return read_index("", 0, after, limit, &range.first, err);
    }
    return 0;
}

void indexes_put(struct buf *out, const struct indexes *set)
{
    for (size_t i = 0; i < set->count; i++) {
        const struct index_range *range = &set->items[i];
        buf_printf(out, "%s%lld", i ? "," : "", (long long)range->first);
        if (range->last > range->first)
            buf_printf(out, "%c%lld", range->last == range->first + 1 ? ',' : '-', (long long)range->last);
    }
}
