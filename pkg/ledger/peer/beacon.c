/* See beacon.h. */
#include "peer/beacon.h"

#include "chain/wire.h"

#include <sodium.h>

#define VERSION 1
#define LIFE_US 30000000 /* more than the clocks of peers may differ */

static void put_statement(struct buf *out, const uint8_t chain_id[32], const void *said, size_t len)
{
    wire_put_string(out, "katena beacon");
    buf_append(out, chain_id, 32);
    buf_append(out, said, len);
}

void beacon_encode(struct buf *out, const struct beacon *beacon, const uint8_t chain_id[32],
                   const uint8_t secret_key[64])
{
    buf_auto struct buf statement = BUF_INIT;
    uint8_t signature[crypto_sign_BYTES];
    size_t start = out->len;
    wire_put_u8(out, VERSION);
    buf_append(out, beacon->key, PEER_KEY_SIZE);
    wire_put_u64(out, (uint64_t)beacon->wall_us);
    wire_put_string(out, beacon->address);
    put_statement(&statement, chain_id, out->data + start, out->len - start);
    crypto_sign_detached(signature, NULL, (const uint8_t *)statement.data, statement.len, secret_key);
    buf_append(out, signature, sizeof(signature));
}

bool beacon_decode(struct beacon *out, const uint8_t *bytes, size_t len, int64_t now_us)
{
    struct wire_reader in = wire_reader(bytes, len);
    uint8_t version = wire_get_u8(&in);
    wire_get_copy(&in, out->key, PEER_KEY_SIZE);
    out->wall_us = (int64_t)wire_get_u64(&in);
    out->address = wire_get_string(&in, PEER_ADDRESS_MAX - 1);
    return version == VERSION && wire_left(&in) == crypto_sign_BYTES && out->wall_us > now_us - LIFE_US &&
           out->wall_us < now_us + LIFE_US;
}

bool beacon_holds(const struct beacon *beacon, const uint8_t *bytes, size_t len, const uint8_t chain_id[32])
{
    buf_auto struct buf statement = BUF_INIT;
    size_t said = len - crypto_sign_BYTES;
    put_statement(&statement, chain_id, bytes, said);
    return !crypto_sign_verify_detached(bytes + said, (const uint8_t *)statement.data, statement.len,
                                        beacon->key);
}
