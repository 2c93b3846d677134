/* See encryption_keys.h. */
#include "context/encryption_keys.h"

#include "base/file.h"
#include "base/hex.h"
#include "base/mem.h"
#include "codec/json.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>

#define FILE_PATH "%s/pki/seal-later.json"
#define KEYS_MAX ENCRYPTION_KEYS_MAX

/* Apart from the keys, which their readers cannot change. */
struct missing {
    pthread_mutex_t lock;
    bool noted;
    void (*fn)(void *arg);
    void *arg;
};

struct encryption_keys {
    char *data_dir;
    struct missing *missing;
    pthread_mutex_t lock; /* for later, and for writing what follows */
    json_t *later;
    atomic_size_t count, in_use;
    uint8_t all[KEYS_MAX][PKI_SEAL_KEY_SIZE];
};

/* Where a key is; a new one is put behind the others, and not counted yet. KEYS_MAX: it is none, or too many.
 */
static size_t place(struct encryption_keys *k, const char *digits)
{
    uint8_t key[PKI_SEAL_KEY_SIZE];
    size_t at = 0;
    if (!hex_decode(key, sizeof(key), digits))
        return KEYS_MAX;
    while (at < k->count && memcmp(k->all[at], key, sizeof(key)) != 0)
        at++;
    if (at == k->count && at < KEYS_MAX)
        memcpy(k->all[at], key, sizeof(key));
    return at;
}

static bool read_later(struct encryption_keys *k)
{
    const char *in_use = json_str(k->later, "inUse");
    const json_t *digits;
    size_t i;
    json_array_foreach(json_at(k->later, "keys"), i, digits)
    {
        if (k->count == KEYS_MAX || place(k, json_or_empty_(digits)) != k->count)
            return false;
        k->count++;
    }
    k->in_use = in_use ? place(k, in_use) : 0;
    return k->later && k->in_use < k->count;
}

static int load(struct encryption_keys *k, struct err *err)
{
    mem_auto char *path = mem_printf(FILE_PATH, k->data_dir);
    buf_auto struct buf text = BUF_INIT;
    if (file_read(&text, path, NULL))
        return errno == ENOENT ? 0 : err_set_errno(err, "cannot read %s", path);
    k->later = json_parse(buf_str(&text), text.len, NULL);
    return read_later(k)
               ? 0
               : err_set(err, ERR_CORRUPT,
                         "%s is damaged: copy the file from another node, or restore a backup", path);
}

int encryption_keys_open(struct encryption_keys **out, const char *data_dir,
                         const uint8_t first[PKI_SEAL_KEY_SIZE], struct err *err)
{
    struct encryption_keys *k = mem_zalloc(sizeof(*k));
    k->data_dir = mem_strdup(data_dir);
    k->count = 1;
    memcpy(k->all[0], first, PKI_SEAL_KEY_SIZE);
    pthread_mutex_init(&k->lock, NULL);
    k->missing = mem_dup(&(struct missing){.lock = PTHREAD_MUTEX_INITIALIZER}, sizeof(*k->missing));
    int rc = data_dir ? load(k, err) : 0;
    if (rc)
        encryption_keys_free(k);
    *out = rc ? NULL : k;
    return rc;
}

void encryption_keys_free(struct encryption_keys *k)
{
    if (!k)
        return;
    explicit_bzero(k->all, sizeof(k->all));
    pthread_mutex_destroy(&k->lock);
    json_decref(k->later);
    free(k->missing);
    free(k->data_dir);
    free(k);
}

const uint8_t *encryption_keys_in_use(const struct encryption_keys *k)
{
    return k->all[k->in_use];
}

size_t encryption_keys_count(const struct encryption_keys *k)
{
    return k->count;
}

const uint8_t *encryption_keys_at(const struct encryption_keys *k, size_t index)
{
    return k->all[index];
}

int encryption_keys_store(const char *data_dir, const json_t *later, struct err *err)
{
    mem_auto char *path = mem_printf(FILE_PATH, data_dir);
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, later);
    return file_replace_durably(path, text.data, text.len, err);
}

static int take(struct encryption_keys *k, const char *digits, bool use, struct err *err)
{
    json_auto_t *later = json_deep_copy(k->later) ?: json_object();
    size_t at = place(k, digits);
    if (at == KEYS_MAX || (at == k->count && at >= ENCRYPTION_KEYS_PLANNED_MAX))
        return err_set(err, ERR_INVALID, "a cluster can have up to %d encryption keys of %d bytes each",
                       ENCRYPTION_KEYS_PLANNED_MAX, PKI_SEAL_KEY_SIZE);
    use &= at >= k->in_use;
    if (at == k->count)
        json_array_append_new(json_array_ensure(later, "keys"), json_string(digits));
    if (use)
        json_set_str(later, "inUse", digits);
    int rc = encryption_keys_store(k->data_dir, later, err);
    if (rc)
        return rc;
    json_decref(k->later);
    k->later = json_incref(later);
    k->count += at == k->count;
    if (use)
        k->in_use = at;
    return 0;
}

int encryption_keys_take(struct encryption_keys *k, const char *digits, bool use, struct err *err)
{
    pthread_mutex_lock(&k->lock);
    int rc = take(k, digits, use, err);
    pthread_mutex_unlock(&k->lock);
    return rc;
}

void encryption_keys_note_missing(const struct encryption_keys *k)
{
    pthread_mutex_lock(&k->missing->lock);
    k->missing->noted = true;
    if (k->missing->fn)
        k->missing->fn(k->missing->arg);
    pthread_mutex_unlock(&k->missing->lock);
}

void encryption_keys_on_missing(struct encryption_keys *k, void (*fn)(void *arg), void *arg)
{
    pthread_mutex_lock(&k->missing->lock);
    k->missing->fn = fn;
    k->missing->arg = arg;
    if (fn && k->missing->noted)
        fn(arg);
    pthread_mutex_unlock(&k->missing->lock);
}

void encryption_keys_remember(struct encryption_keys *k, const json_t *later)
{
    const json_t *digits;
    size_t i;
    pthread_mutex_lock(&k->lock);
    json_array_foreach(json_at(later, "keys"), i, digits)
    {
        if (k->count < KEYS_MAX && place(k, json_or_empty_(digits)) == k->count)
            k->count++;
    }
    pthread_mutex_unlock(&k->lock);
}

json_t *encryption_keys_later(struct encryption_keys *k)
{
    pthread_mutex_lock(&k->lock);
    json_t *later = json_deep_copy(k->later);
    pthread_mutex_unlock(&k->lock);
    return later;
}
