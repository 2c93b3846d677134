/* See key.h. */
#include "backup/key.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/rand.h"
#include "context/shared.h"
#include "pki/rotation.h"
#include "validator/rotation.h"

#include <sodium.h>
#include <string.h>

#define MAC_SIZE 8
#define RANDOM_SIZE (BACKUP_KEY_SIZE - MAC_SIZE)

static void make_mac(uint8_t out[MAC_SIZE], const uint8_t random[RANDOM_SIZE], const uint8_t *seal_key)
{
    uint8_t mac_key[crypto_generichash_KEYBYTES], hash[crypto_generichash_BYTES];
    crypto_kdf_derive_from_key(mac_key, sizeof(mac_key), 1, "k-bk-mac", seal_key);
    crypto_generichash(hash, sizeof(hash), random, RANDOM_SIZE, mac_key, sizeof(mac_key));
    memcpy(out, hash, MAC_SIZE);
}

bool backup_key_make(uint8_t out[BACKUP_KEY_SIZE], const char *data_dir)
{
    mem_auto char *path = mem_printf("%s/pki/seal.key", data_dir);
    buf_auto struct buf seal_key = BUF_INIT;
    rand_bytes(out, BACKUP_KEY_SIZE);
    if (file_read(&seal_key, path, NULL) || seal_key.len != PKI_SEAL_KEY_SIZE)
        return false;
    make_mac(out + RANDOM_SIZE, out, (const uint8_t *)seal_key.data);
    explicit_bzero(seal_key.data, seal_key.len);
    return true;
}

/* New keys reach pki/ only while the node restarts, so the answer holds for whatever is read there next. */
int backup_key_check(const struct backup_setup *setup, struct err *err)
{
    const struct state_store_ops *ops = ledger_store_ops(setup->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(setup->ledger));
    uint32_t declared = rotation_compromised(ops, snapshot, ledger_chain_id(setup->ledger));
    ops->snapshot_end(snapshot);
    uint32_t installed = pki_compromised_generation(api_pki(setup->server));
    if (!declared && !installed)
        return 0;
    uint8_t mac[MAC_SIZE];
    make_mac(mac, setup->options->key_bytes, pki_seal_key(api_pki(setup->server)));
    if (declared <= installed && !memcmp(mac, setup->options->key_bytes + RANDOM_SIZE, MAC_SIZE))
        return 0;
    return err_set(err, ERR_FORBIDDEN,
                   "backups have stopped because the cluster's keys were compromised. When these are "
                   "replaced, run `katena "
                   "backup key` as root on a server, set backup-key to its output and backup to an empty "
                   "location, and reload katena");
}
