/* See lmdb_pages.h. The structures are those of LMDB's file format 1, in the host's byte order and word size.
 */
#include "blockstore/lmdb_pages.h"

#include "blockstore/blocklog_segment.h"
#include "blockstore/blockstore_internal.h"

#include "base/mem.h"

#include <string.h>

_Static_assert(MDB_VERSION_MAJOR == 0 && MDB_VERSION_MINOR == 9, "another LMDB may have another file format");

#define NO_PAGE SIZE_MAX
#define DEPTH_MAX 96 /* of the list of tables, a table, and the values of one key together */

enum { PAGE_BRANCH = 1, PAGE_LEAF = 2, PAGE_OVERFLOW = 4 };
enum { VALUE_OVERFLOWS = 1, VALUE_IS_TREE = 2 };

struct page {
    size_t number;
    uint16_t unused, flags, offsets_end, entries_start;
    uint16_t offsets[];
};

/* The key and the value follow. In a branch the first six bytes are the number of a page. */
struct entry {
    uint32_t value_len;
    uint16_t flags, key_len;
};

struct tree {
    uint32_t unused[2];
    size_t counts[4], root;
};

/* Follows the header of page 0 for even transactions, and of page 1 for odd ones. */
struct meta {
    uint32_t magic, version;
    size_t unused[2];
    struct tree free_list, tables;
};

struct walk {
    struct blockstore *store;
    mdb_filehandle_t fd;
    size_t page_size;
    unsigned depth;
};

static bool read_page(const struct walk *walk, size_t number, struct page *page, size_t len)
{
    blockstore_pace(walk->store, walk->page_size);
    return segment_read_all(walk->fd, page, len, (uint64_t)number * walk->page_size) &&
           page->number == number;
}

static bool read_at(const struct walk *walk, const struct page *page, size_t at, void *out, size_t len)
{
    bool fits = at + len <= walk->page_size;
    if (fits)
        memcpy(out, (const char *)page + at, len);
    return fits;
}

static bool is_intact_tree(struct walk *walk, size_t root);

static bool is_intact_entry(struct walk *walk, const struct page *page, size_t at)
{
    struct entry entry;
    struct tree tree;
    struct page overflow;
    size_t number;
    if (!read_at(walk, page, at, &entry, sizeof(entry)))
        return false;
    if (page->flags == PAGE_BRANCH)
        return is_intact_tree(walk, (size_t)(entry.value_len | (uint64_t)entry.flags << 32));
    at += sizeof(entry) + entry.key_len;
    if (entry.flags & VALUE_OVERFLOWS)
        return read_at(walk, page, at, &number, sizeof(number)) &&
               read_page(walk, number, &overflow, sizeof(overflow)) && overflow.flags == PAGE_OVERFLOW;
    if (entry.flags & VALUE_IS_TREE)
        return read_at(walk, page, at, &tree, sizeof(tree)) && is_intact_tree(walk, tree.root);
    return at + entry.value_len <= walk->page_size;
}

static bool is_intact_tree(struct walk *walk, size_t root)
{
    if (root == NO_PAGE)
        return true;
    mem_auto struct page *page = mem_alloc(walk->page_size);
    bool is_intact = ++walk->depth <= DEPTH_MAX && read_page(walk, root, page, walk->page_size) &&
                     (page->flags == PAGE_BRANCH || page->flags == PAGE_LEAF) &&
                     page->offsets_end <= page->entries_start && page->entries_start <= walk->page_size;
    for (size_t i = 0; is_intact && sizeof(*page) + i * sizeof(*page->offsets) < page->offsets_end; i++)
        is_intact = page->offsets[i] >= page->entries_start && is_intact_entry(walk, page, page->offsets[i]);
    walk->depth--;
    return is_intact;
}

/* The meta page may already be that of a later transaction. The snapshot keeps its pages from reuse, too. */
int lmdb_check_pages(struct blockstore *store, struct err *err)
{
    struct walk walk = {.store = store};
    struct meta meta;
    MDB_stat stat;
    mdb_env_stat(store->env, &stat);
    mdb_env_get_fd(store->env, &walk.fd);
    walk.page_size = stat.ms_psize;
    struct state_snapshot *snapshot = lmdb_snapshot_begin(store);
    size_t meta_at = mdb_txn_id(snapshot->txn) % 2 * walk.page_size + sizeof(struct page);
    bool is_intact = segment_read_all(walk.fd, &meta, sizeof(meta), meta_at) &&
                     is_intact_tree(&walk, meta.free_list.root) && is_intact_tree(&walk, meta.tables.root);
    lmdb_snapshot_end(snapshot);
    return is_intact ? 0 : err_set(err, ERR_CORRUPT, "data.mdb is damaged: a page is malformed");
}
