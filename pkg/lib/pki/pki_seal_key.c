/*
 * seal.key is 32 random bytes, so damage to it does not show. .seal.key.sum has its checksum twice: if the
 * two differ, it is that file which is damaged. Releases before 0.11.0 replace the key without the checksum,
 * but they also add the old key to seal.key.former.
 */
#include "pki/pki_internal.h"

#include "base/rand.h"

#include <sodium.h>
#include <string.h>

#define KEY_FILE "seal.key"
#define FORMER_FILE "seal.key.former"
#define SUM_FILE ".seal.key.sum" /* backups leave out names with a dot */
#define SUM_SIZE ((size_t)crypto_generichash_BYTES_MIN)

static void make_sum(uint8_t out[SUM_SIZE], const void *key)
{
    crypto_generichash(out, SUM_SIZE, (const uint8_t *)SUM_FILE, strlen(SUM_FILE), key, PKI_SEAL_KEY_SIZE);
}

static bool has_key_with(const struct buf *keys, const void *sum)
{
    uint8_t found[SUM_SIZE];
    for (size_t at = 0; at + PKI_SEAL_KEY_SIZE <= keys->len; at += PKI_SEAL_KEY_SIZE) {
        make_sum(found, keys->data + at);
        if (!memcmp(found, sum, SUM_SIZE))
            return true;
    }
    return false;
}

static bool read_sum(const char *dir, struct buf *sum)
{
    return !pki_file_read(dir, SUM_FILE, sum, NULL) && sum->len == 2 * SUM_SIZE &&
           !memcmp(sum->data, sum->data + SUM_SIZE, SUM_SIZE) &&
           !sodium_is_zero((const uint8_t *)sum->data, SUM_SIZE);
}

/* The node starts without it, too: its disk may be full. */
static void write_sum(const struct pki *pki)
{
    uint8_t twice[2 * SUM_SIZE];
    make_sum(twice, pki->seal_key);
    memcpy(twice + SUM_SIZE, twice, SUM_SIZE);
    pki_file_write(pki->dir, SUM_FILE, twice, sizeof(twice), NULL);
}

static bool was_replaced(const char *dir, const struct buf *sum)
{
    buf_auto struct buf former = BUF_INIT;
    return !pki_file_read(dir, FORMER_FILE, &former, NULL) && has_key_with(&former, sum->data);
}

int pki_seal_key_open(struct pki *pki, struct err *err)
{
    buf_auto struct buf key = BUF_INIT, sum = BUF_INIT;
    bool has_sum = read_sum(pki->dir, &sum);
    int rc = pki_file_read(pki->dir, KEY_FILE, &key, err);
    if (rc == ERR_NOT_FOUND && !has_sum) {
        rand_bytes(pki->seal_key, sizeof(pki->seal_key));
        rc = pki_file_write(pki->dir, KEY_FILE, pki->seal_key, sizeof(pki->seal_key), err);
        if (!rc)
            write_sum(pki);
        return rc;
    }
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    bool matches = has_sum && has_key_with(&key, sum.data);
    if (key.len != PKI_SEAL_KEY_SIZE || (has_sum && !matches && !was_replaced(pki->dir, &sum)))
        return pki_file_damaged(pki, KEY_FILE, err);
    memcpy(pki->seal_key, key.data, key.len);
    explicit_bzero(key.data, key.len);
    if (!matches)
        write_sum(pki);
    return 0;
}

/* `katena oci-runtime` needs the old key for the environment of the containers that are running. */
int pki_seal_key_replace(const char *dir, const uint8_t key[PKI_SEAL_KEY_SIZE], struct err *err)
{
    buf_auto struct buf old = BUF_INIT, former = BUF_INIT;
    int rc = pki_file_read(dir, KEY_FILE, &old, err);
    if (rc || (old.len == PKI_SEAL_KEY_SIZE && !memcmp(old.data, key, old.len)))
        return rc;
    rc = pki_file_read(dir, FORMER_FILE, &former, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    buf_append(&former, old.data, old.len);
    return pki_file_write(dir, FORMER_FILE, former.data, former.len, err)
               ?: pki_file_write(dir, KEY_FILE, key, PKI_SEAL_KEY_SIZE, err);
}
