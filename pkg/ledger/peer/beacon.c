/* See beacon.h. */
#include "peer/beacon.h"

#include "chain/wire.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#define VERSION 1

static void put_fields(struct buf *out, const struct beacon *beacon)
{
    wire_put_u8(out, VERSION);
    buf_append(out, beacon->key, PEER_KEY_SIZE);
    wire_put_u64(out, (uint64_t)beacon->wall_us);
    wire_put_string(out, beacon->address);
}

static void put_statement(struct buf *out, const struct beacon *beacon, const uint8_t chain_id[32])
{
    wire_put_string(out, "katena beacon");
    buf_append(out, chain_id, 32);
    put_fields(out, beacon);
}

void beacon_encode(struct buf *out, const struct beacon *beacon, const uint8_t chain_id[32],
                   const uint8_t secret_key[64])
{
    buf_auto struct buf statement = BUF_INIT;
    uint8_t signature[crypto_sign_BYTES];
    put_statement(&statement, beacon, chain_id);
    crypto_sign_detached(signature, NULL, (const uint8_t *)statement.data, statement.len, secret_key);
    put_fields(out, beacon);
    buf_append(out, signature, sizeof(signature));
}

bool beacon_decode(struct beacon *out, const uint8_t *bytes, size_t len)
{
    struct wire_reader in = wire_reader(bytes, len);
    uint8_t version = wire_get_u8(&in);
    memset(out, 0, sizeof(*out));
    wire_get_copy(&in, out->key, PEER_KEY_SIZE);
    out->wall_us = (int64_t)wire_get_u64(&in);
    snprintf(out->address, sizeof(out->address), "%s", wire_get_string(&in, PEER_ADDRESS_MAX - 1));
    if (version != VERSION || wire_left(&in) != sizeof(out->signature))
        return false;
    wire_get_copy(&in, out->signature, sizeof(out->signature));
    return true;
}

bool beacon_verify(const struct beacon *beacon, const uint8_t chain_id[32])
{
    buf_auto struct buf statement = BUF_INIT;
    if (!memchr(beacon->address, '\0', sizeof(beacon->address)))
        return false;
    put_statement(&statement, beacon, chain_id);
    return !crypto_sign_verify_detached(beacon->signature, (const uint8_t *)statement.data, statement.len,
                                        beacon->key);
}
