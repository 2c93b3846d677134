/* The LMDB environment: opening it, its databases, and its error messages. */
#include "blockstore/blockstore_internal.h"
#include "blockstore/bytes.h"

#include "base/mem.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define READERS_MAX 4096
/* Address space only: the file grows as it is used. */
#define MAP_SIZE (sizeof(void *) >= 8 ? (size_t)64 << 30 : (size_t)1 << 30)
#define META_PAGES 2
#define FREE_LIST_DBI 0 /* LMDB's own, which mdb_stat(1) also reads */

MDB_val lmdb_val(const void *data, size_t len)
{
    return (MDB_val){.mv_size = len, .mv_data = (void *)data};
}

bool lmdb_means_damage(int rc)
{
    switch (rc) {
    case MDB_CORRUPTED:
    case MDB_INVALID:
    case MDB_PAGE_NOTFOUND:
    case MDB_VERSION_MISMATCH:
    case MDB_PAGE_FULL:
    case MDB_CURSOR_FULL:
    case MDB_INCOMPATIBLE:
    case MDB_BAD_TXN:  /* an earlier read in it has failed */
    case MDB_NOTFOUND: /* an entry that has to be there */
    case MDB_KEYEXIST: /* an appended key is not the last */
        return true;
    default:
        return false;
    }
}

int lmdb_error(struct err *err, int rc, const char *what)
{
    if (lmdb_means_damage(rc))
        return err_set(err, ERR_CORRUPT, "cannot %s: data.mdb is damaged (%s)", what, mdb_strerror(rc));
    switch (rc) {
    case ENOSPC:
    case EDQUOT:
        return err_set(err, ERR_UNAVAILABLE, "the disk is full: cannot %s", what);
    case MDB_MAP_FULL:
        return err_set(err, ERR_UNAVAILABLE, "the state store has reached its maximum size: cannot %s", what);
    case EIO: /* LMDB's word for a page that was written in part */
        return err_set(err, ERR_IO, "cannot %s: the disk is full or failing", what);
    case EACCES:
    case EROFS:
        return err_set(err, ERR_IO, "cannot %s: %s; run as the user who owns the data directory", what,
                       mdb_strerror(rc));
    default:
        return err_set(err, ERR_IO, "cannot %s: %s", what, mdb_strerror(rc));
    }
}

static int open_dbs(struct blockstore *store, MDB_txn *txn, bool create)
{
    const struct {
        const char *name;
        MDB_dbi *dbi;
        unsigned flags;
    } all[] = {
        {"meta", &store->dbs.meta, 0},
        {"blocks", &store->dbs.blocks, 0},
        {"txs", &store->dbs.txs, 0},
        {"objects", &store->dbs.objects, 0},
        {"terms", &store->dbs.terms, MDB_DUPSORT},
        {"claims", &store->dbs.claims, 0},
        {"undo", &store->dbs.undo, 0},
        {"segments", &store->dbs.segments, 0},
        {"rollback", &store->dbs.rollback, 0},
        {"sides", &store->dbs.sides, 0},
        {"orphans", &store->dbs.orphans, 0},
        {"abandoned", &store->dbs.abandoned, 0},
    };
    int rc = 0;
    for (size_t i = 0; !rc && i < sizeof(all) / sizeof(all[0]); i++) {
        unsigned stored = 0;
        rc = mdb_dbi_open(txn, all[i].name, all[i].flags | (create ? MDB_CREATE : 0), all[i].dbi)
                 ?: mdb_dbi_flags(txn, *all[i].dbi, &stored);
        if (!rc && stored != all[i].flags)
            rc = MDB_CORRUPTED;
    }
    return rc;
}

/* It is a count, and so many page numbers. */
static bool is_free_list_entry(const MDB_val *value, size_t last_page)
{
    const char *words = value->mv_data;
    size_t count = 0, page, room = value->mv_size / sizeof(count);
    if (room)
        memcpy(&count, words, sizeof(count));
    bool is_valid = count < room;
    for (size_t i = 1; is_valid && i <= count; i++) {
        memcpy(&page, words + i * sizeof(page), sizeof(page));
        is_valid = page >= META_PAGES && page <= last_page;
    }
    return is_valid;
}

/* Damage there can keep a write busy for ever. */
static int check_free_list(MDB_txn *txn)
{
    MDB_envinfo info;
    mdb_env_info(mdb_txn_env(txn), &info);
    MDB_cursor *cursor;
    MDB_val key, value;
    int rc = mdb_cursor_open(txn, FREE_LIST_DBI, &cursor);
    if (rc)
        return rc;
    while (!rc && !(rc = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)))
        rc = is_free_list_entry(&value, info.me_last_pgno) ? 0 : MDB_CORRUPTED;
    mdb_cursor_close(cursor);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

/* Compares the format that stands in the store with ours. */
static int check_format(struct blockstore *store, MDB_txn *txn, struct err *err)
{
    MDB_val key = lmdb_val("format", 6), value;
    int rc = mdb_get(txn, store->dbs.meta, &key, &value);
    if (rc)
        return lmdb_error(err, rc, "read the state store's format");
    uint32_t format = value.mv_size == 4 ? bytes_get32(value.mv_data) : 0;
    if (format != BLOCKSTORE_FORMAT)
        return err_set(err, ERR_CORRUPT, "the state store has format %u, but this katena uses format %u",
                       format, BLOCKSTORE_FORMAT);
    return 0;
}

static int open_existing(struct blockstore *store, bool *found, struct err *err)
{
    MDB_txn *txn;
    *found = true;
    int rc = mdb_txn_begin(store->env, NULL, MDB_RDONLY, &txn);
    if (rc)
        return lmdb_error(err, rc, "read the state store");
    rc = open_dbs(store, txn, false) ?: store->options.read_only ? 0 : check_free_list(txn);
    if (rc == MDB_NOTFOUND && !mdb_txn_id(txn)) /* the first transaction creates all of them */
        *found = false;
    else
        rc = rc ? lmdb_error(err, rc, "open the state store") : check_format(store, txn, err);
    /* Handles opened in a read transaction stay when it is committed. */
    if (!rc)
        mdb_txn_commit(txn);
    else
        mdb_txn_abort(txn);
    return *found ? rc : 0;
}

static int create_dbs(struct blockstore *store, struct err *err)
{
    MDB_txn *txn;
    int rc = mdb_txn_begin(store->env, NULL, 0, &txn);
    if (rc)
        return lmdb_error(err, rc, "write to the state store");
    uint8_t format[4];
    bytes_put32(format, BLOCKSTORE_FORMAT);
    MDB_val key = lmdb_val("format", 6), value = lmdb_val(format, sizeof(format));
    rc = open_dbs(store, txn, true);
    if (!rc)
        rc = mdb_put(txn, store->dbs.meta, &key, &value, 0);
    if (rc) {
        mdb_txn_abort(txn);
        return lmdb_error(err, rc, "write to the state store");
    }
    rc = mdb_txn_commit(txn);
    return rc ? lmdb_error(err, rc, "write to the state store") : 0;
}

/* Where LMDB has mapped data.mdb; it does not tell. */
static void *find_map(MDB_env *env)
{
    mdb_filehandle_t fd;
    struct stat st;
    FILE *maps = fopen("/proc/self/maps", "r");
    void *found = NULL;
    if (maps && !mdb_env_get_fd(env, &fd) && !fstat(fd, &st)) {
        char line[4500];
        while (!found && fgets(line, sizeof(line), maps)) {
            unsigned long start, end, inode;
            if (sscanf(line, "%lx-%lx %*s %*s %*s %lu", &start, &end, &inode) == 3 && inode == st.st_ino &&
                end - start >= MAP_SIZE)
                found = (void *)start;
        }
    }
    if (maps)
        fclose(maps);
    return found;
}

int lmdb_open(struct blockstore *store, struct err *err)
{
    bool read_only = store->options.read_only;
    int rc = mdb_env_create(&store->env);
    if (rc)
        return lmdb_error(err, rc, "create the LMDB environment");
    mdb_env_set_maxdbs(store->env, 16);
    mdb_env_set_maxreaders(store->env, READERS_MAX);
    mdb_env_set_mapsize(store->env, MAP_SIZE);
    rc = mdb_env_open(store->env, store->dir,
                      MDB_NOTLS | MDB_NORDAHEAD | (read_only ? MDB_RDONLY : MDB_NOSYNC), 0600);
    if (rc == EROFS && read_only)
        rc = mdb_env_open(store->env, store->dir, MDB_NOTLS | MDB_RDONLY | MDB_NOLOCK, 0600);
    if (rc == ENOENT)
        return err_set(err, ERR_NOT_FOUND, "there is no chain in %s", store->dir);
    if (rc)
        return lmdb_error(err, rc, "open the state store");
    store->map = find_map(store->env);
    int dead;
    if (!read_only)
        mdb_reader_check(store->env, &dead);
    bool found;
    rc = open_existing(store, &found, err);
    if (!rc && !found)
        rc = read_only ? err_set(err, ERR_NOT_FOUND, "there is no chain in %s yet", store->dir)
                       : create_dbs(store, err);
    return rc;
}

void lmdb_close(struct blockstore *store)
{
    if (store->env)
        mdb_env_close(store->env);
    store->env = NULL;
}

static struct blocklog_pos pos_get(const uint8_t *p)
{
    return (struct blocklog_pos){bytes_get32(p), bytes_get32(p + 4)};
}

int lmdb_head_get(struct blockstore *store, MDB_txn *txn, struct lmdb_head *out, struct err *err)
{
    MDB_val key = lmdb_val("head", 4), value;
    int rc = mdb_get(txn, store->dbs.meta, &key, &value);
    if (rc == MDB_NOTFOUND)
        return ERR_NOT_FOUND;
    if (rc || value.mv_size != LMDB_HEAD_SIZE)
        return lmdb_error(err, rc ? rc : MDB_CORRUPTED, "read the head");
    const uint8_t *p = value.mv_data;
    *out = (struct lmdb_head){.height = bytes_get64(p),
                              .newest = pos_get(p + 8),
                              .end = pos_get(p + 16),
                              .next_seq = bytes_get64(p + 24),
                              .final = bytes_get64(p + 32),
                              .unhashed = bytes_get64(p + 40),
                              .transactions = bytes_get64(p + 48),
                              .orphan = bytes_get64(p + 56),
                              .note = pos_get(p + 64)};
    return 0;
}

int lmdb_base_get(struct blockstore *store, MDB_txn *txn)
{
    MDB_val key = lmdb_val("base", 4), value;
    int rc = mdb_get(txn, store->dbs.meta, &key, &value);
    if (rc || value.mv_size != 24)
        return rc == MDB_NOTFOUND ? 0 : rc ? rc : MDB_CORRUPTED;
    const uint8_t *p = value.mv_data;
    store->base_height = bytes_get64(p);
    store->base_time_us = (int64_t)bytes_get64(p + 8);
    return 0;
}

uint64_t lmdb_first_header(struct blockstore *store, MDB_txn *txn)
{
    MDB_val key = lmdb_val("base", 4), value;
    if (mdb_get(txn, store->dbs.meta, &key, &value) || value.mv_size != 24)
        return 1;
    uint64_t first = bytes_get64((const uint8_t *)value.mv_data + 16);
    return first ? first : 1;
}

uint64_t lmdb_number_get(struct blockstore *store, MDB_txn *txn, const char *name)
{
    MDB_val key = lmdb_val(name, strlen(name)), value;
    return mdb_get(txn, store->dbs.meta, &key, &value) || value.mv_size != 8 ? 0 : bytes_get64(value.mv_data);
}

static int header_damaged(struct blockstore *store, uint64_t height, const char *how, struct err *err)
{
    mem_auto char *what =
        mem_printf("data.mdb is damaged: the header of block %llu %s", (unsigned long long)height, how);
    blockstore_report_damage(store, what, true);
    return err_set(err, ERR_CORRUPT, "%s", what);
}

int lmdb_block_get(struct blockstore *store, MDB_txn *txn, uint64_t height, struct lmdb_block *out,
                   struct err *err)
{
    uint8_t height_be[8];
    bytes_put64_be(height_be, height);
    MDB_val key = lmdb_val(height_be, 8), value;
    int rc = mdb_get(txn, store->dbs.blocks, &key, &value);
    if (rc == MDB_NOTFOUND)
        return err_set(err, ERR_NOT_FOUND, "there is no block %llu", (unsigned long long)height);
    if (rc || value.mv_size != LMDB_BLOCK_SIZE)
        return header_damaged(store, height, "cannot be read", err);
    const uint8_t *p = value.mv_data;
    out->pos = pos_get(p);
    memcpy(out->hash, p + 8, HASH_SIZE);
    memcpy(out->header, p + 8 + HASH_SIZE, BLOCK_HEADER_SIZE);
    struct block_header header;
    if (!block_header_decode(&header, out->header, BLOCK_HEADER_SIZE, NULL) && header.height == height &&
        !memcmp(header.hash, out->hash, HASH_SIZE))
        return 0;
    return header_damaged(store, height, "does not match its hash", err);
}

int lmdb_block_read(struct state_snapshot *snapshot, uint64_t height, struct lmdb_block *out, struct err *err)
{
    struct blockstore *store = snapshot->store;
    struct lmdb_head head = {0};
    int rc = lmdb_block_get(store, snapshot->txn, height, out, err);
    if (rc != ERR_NOT_FOUND || lmdb_head_get(store, snapshot->txn, &head, NULL) || height > head.height ||
        (height && height < lmdb_first_header(store, snapshot->txn)))
        return rc;
    return header_damaged(store, height, "is missing", err);
}
