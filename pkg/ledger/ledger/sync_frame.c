/* See sync_frame.h. */
#include "ledger/sync_frame.h"

#include "chain/wire.h"

#include <sodium.h>
#include <string.h>

static bool lists_ids(enum sync_frame_type type)
{
    return type == SYNC_COMPARE || type == SYNC_ADVICE;
}

static bool has_id(enum sync_frame_type type)
{
    return (type >= SYNC_MANIFEST && type <= SYNC_LACK) || lists_ids(type);
}

static bool has_bytes(enum sync_frame_type type)
{
    return type == SYNC_MANIFEST || type == SYNC_CHUNK || type == SYNC_MERGING || lists_ids(type);
}

static void put_head(struct buf *out, const struct read_head *head)
{
    wire_put_u64(out, head->height);
    buf_append(out, head->hash, HASH_SIZE);
    wire_put_u8(out, head->merging);
}

static void get_head(struct wire_reader *in, struct read_head *head)
{
    head->height = wire_get_u64(in);
    wire_get_copy(in, head->hash, HASH_SIZE);
    uint8_t flags = wire_get_u8(in);
    head->merging = flags;
    in->bad |= flags > 1;
}

static void put_final(struct buf *out, const struct sync_final *final)
{
    wire_put_u64(out, final->height);
    wire_put_u64(out, (uint64_t) final->time_us);
    buf_append(out, final->hash, HASH_SIZE);
}

static void get_final(struct wire_reader *in, struct sync_final *final)
{
    final->height = wire_get_u64(in);
    final->time_us = (int64_t)wire_get_u64(in);
    wire_get_copy(in, final->hash, HASH_SIZE);
}

void sync_frame_encode(struct buf *out, const struct sync_frame *frame)
{
    wire_put_u8(out, (uint8_t)frame->type);
    if (has_id(frame->type))
        buf_append(out, frame->id, HASH_SIZE);
    if (frame->type == SYNC_GET_CHUNK || frame->type == SYNC_CHUNK)
        wire_put_u32(out, frame->index);
    if (frame->type == SYNC_ADVICE) {
        wire_put_u64(out, frame->shared_height);
        wire_put_u64(out, frame->min_height);
        wire_put_u64(out, (uint64_t)frame->max_time_us);
    }
    if (frame->type == SYNC_GET_HEAD || frame->type == SYNC_HEAD)
        wire_put_u64(out, (uint64_t)frame->question);
    if (frame->type == SYNC_HEAD)
        put_head(out, &frame->head);
    if (frame->type == SYNC_FINAL)
        put_final(out, &frame->final);
    if (has_bytes(frame->type) && frame->len)
        buf_append(out, frame->bytes, frame->len);
}

bool sync_frame_decode(struct sync_frame *out, const void *bytes, size_t len)
{
    struct wire_reader in = wire_reader(bytes, len);
    *out = (struct sync_frame){.type = wire_get_u8(&in)};
    if ((out->type < SYNC_GET_MANIFEST || out->type > SYNC_HEAD) && out->type != SYNC_FINAL)
        return false;
    if (has_id(out->type))
        wire_get_copy(&in, out->id, HASH_SIZE);
    if (out->type == SYNC_GET_CHUNK || out->type == SYNC_CHUNK)
        out->index = wire_get_u32(&in);
    if (out->type == SYNC_ADVICE) {
        out->shared_height = wire_get_u64(&in);
        out->min_height = wire_get_u64(&in);
        out->max_time_us = (int64_t)wire_get_u64(&in);
    }
    if (out->type == SYNC_GET_HEAD || out->type == SYNC_HEAD)
        out->question = (int64_t)wire_get_u64(&in);
    if (out->type == SYNC_HEAD)
        get_head(&in, &out->head);
    if (out->type == SYNC_FINAL)
        get_final(&in, &out->final);
    if (has_bytes(out->type)) {
        out->len = wire_left(&in);
        out->bytes = wire_get_raw(&in, out->len);
    }
    if (lists_ids(out->type) && (out->len % HASH_SIZE || out->len > SYNC_IDS_BYTES_MAX))
        return false;
    return wire_done(&in);
}

void sync_manifest_id(uint8_t out[HASH_SIZE], const void *manifest, size_t len)
{
    crypto_generichash(out, HASH_SIZE, manifest, len, NULL, 0);
}
