/* See vote_aggregate.h. */
#include "chain/vote_aggregate.h"

#include "base/mem.h"
#include "chain/wire.h"

#include <assert.h>
#include <string.h>

static const char domain[] = "katena share";

#define MESSAGE_SIZE (sizeof(domain) + VOTE_STATEMENT_SIZE)

static size_t bytes_of(size_t set_size)
{
    return (set_size + 7) / 8;
}

void vote_aggregate_encode(struct buf *out, const struct vote_aggregate *aggregate)
{
    uint8_t statement[VOTE_STATEMENT_SIZE];
    vote_statement_encode(statement, &aggregate->statement);
    wire_put_u8(out, VOTE_CERTIFICATE_AGGREGATE);
    buf_append(out, statement, sizeof(statement));
    wire_put_u16(out, (uint16_t)aggregate->set_size);
    buf_append(out, aggregate->signers, bytes_of(aggregate->set_size));
    buf_append(out, aggregate->signature, BLS_SIGNATURE_SIZE);
}

int vote_aggregate_decode(struct vote_aggregate *out, const uint8_t *bytes, size_t len, struct err *err)
{
    *out = (struct vote_aggregate){0};
    struct wire_reader in = wire_reader(bytes, len);
    uint8_t format = wire_get_u8(&in);
    if (!in.bad && format != VOTE_CERTIFICATE_AGGREGATE)
        return err_set(err, ERR_CORRUPT, "a certificate of format %u instead of an aggregate", format);
    const uint8_t *statement = wire_get_raw(&in, VOTE_STATEMENT_SIZE);
    out->set_size = wire_get_u16(&in);
    if (in.bad || out->set_size == 0 || out->set_size > VOTE_SIGNERS_MAX ||
        wire_left(&in) != bytes_of(out->set_size) + BLS_SIGNATURE_SIZE)
        return err_set(err, ERR_CORRUPT, "an aggregate has the wrong length");
    wire_get_copy(&in, out->signers, bytes_of(out->set_size));
    wire_get_copy(&in, out->signature, BLS_SIGNATURE_SIZE);
    if (out->set_size % 8 && out->signers[out->set_size / 8] >> out->set_size % 8)
        return err_set(err, ERR_CORRUPT, "an aggregate with signers beyond its set");
    return vote_statement_decode(&out->statement, statement, err);
}

bool vote_aggregate_has(const struct vote_aggregate *aggregate, size_t member)
{
    return member < aggregate->set_size && (aggregate->signers[member / 8] >> member % 8 & 1);
}

size_t vote_aggregate_count(const struct vote_aggregate *aggregate)
{
    size_t count = 0;
    for (size_t i = 0; i < aggregate->set_size; i++)
        count += vote_aggregate_has(aggregate, i);
    return count;
}

static void encode_message(uint8_t out[MESSAGE_SIZE], const struct vote *statement)
{
    memcpy(out, domain, sizeof(domain));
    vote_statement_encode(out + sizeof(domain), statement);
}

void vote_share_sign(uint8_t out[BLS_SIGNATURE_SIZE], const struct vote *statement,
                     const uint8_t secret_key[64])
{
    uint8_t message[MESSAGE_SIZE];
    encode_message(message, statement);
    bls_sign(out, secret_key, message, sizeof(message));
}

bool vote_aggregate_verify(const struct vote_aggregate *aggregate, const uint8_t *const *keys)
{
    uint8_t message[MESSAGE_SIZE];
    mem_auto const uint8_t **signers = mem_calloc(aggregate->set_size, sizeof(*signers));
    size_t count = 0;
    for (size_t i = 0; i < aggregate->set_size; i++)
        if (vote_aggregate_has(aggregate, i))
            signers[count++] = keys[i];
    encode_message(message, &aggregate->statement);
    return count > 0 && bls_verify(aggregate->signature, signers, count, message, sizeof(message));
}

/* The sum of what is there; false: a share is no signature at all, or none is there. */
static bool add_up(struct vote_aggregate *out, const uint8_t *const *shares)
{
    mem_auto const uint8_t **present = mem_calloc(out->set_size, sizeof(*present));
    size_t count = 0;
    memset(out->signers, 0, sizeof(out->signers));
    for (size_t i = 0; i < out->set_size; i++) {
        if (!shares[i])
            continue;
        out->signers[i / 8] |= (uint8_t)(1 << i % 8);
        present[count++] = shares[i];
    }
    return count > 0 && bls_add(out->signature, present, count);
}

static void drop_wrong(const struct vote *statement, const uint8_t *const *keys, const uint8_t **shares,
                       size_t set_size)
{
    uint8_t message[MESSAGE_SIZE];
    encode_message(message, statement);
    for (size_t i = 0; i < set_size; i++)
        if (shares[i] && !bls_verify(shares[i], &keys[i], 1, message, sizeof(message)))
            shares[i] = NULL;
}

size_t vote_aggregate_make(struct vote_aggregate *out, const struct vote *statement,
                           const uint8_t *const *keys, const uint8_t **shares, size_t set_size)
{
    assert(set_size >= 1 && set_size <= VOTE_SIGNERS_MAX);
    *out = (struct vote_aggregate){.statement = *statement, .set_size = set_size};
    if (!add_up(out, shares) || !vote_aggregate_verify(out, keys)) {
        drop_wrong(statement, keys, shares, set_size);
        if (!add_up(out, shares))
            return 0;
    }
    return vote_aggregate_count(out);
}
