/* See log_record.h. */
#include "blockstore/log_record.h"

#include "blockstore/bytes.h"
#include "chain/wire.h"

#include <string.h>

static int malformed(const struct blocklog_record *record, struct err *err)
{
    return err_set(err, ERR_CORRUPT, "record %llu of the block log (type %u, %zu bytes) is malformed",
                   (unsigned long long)record->seq, record->type, record->len);
}

enum log_record_type log_record_meaning(enum log_record_type type)
{
    if (type == LOG_RECORD_STAGED_NOTE)
        return LOG_RECORD_NOTE;
    return type == LOG_RECORD_STAGED_BLOCK ? LOG_RECORD_TENTATIVE : type;
}

/* What follows final. False: it is malformed. */
static bool decode_staged(struct log_record *out, const struct blocklog_record *record)
{
    struct wire_reader in = wire_reader(out->bytes, out->len);
    out->offset = wire_get_u32(&in);
    out->len = out->type == LOG_RECORD_NOTE ? wire_get_u32(&in) : 0;
    out->bytes = in.next; /* not NULL, even for an empty note */
    wire_get_raw(&in, out->len);
    if (in.bad || out->len > LOG_NOTE_MAX)
        return false;
    if (out->offset)
        return wire_done(&in) && out->offset < record->pos.offset;
    out->staged_len = wire_left(&in);
    out->staged = wire_get_raw(&in, out->staged_len);
    return out->type == LOG_RECORD_NOTE && out->staged_len >= BLOCK_HEADER_SIZE;
}

int log_record_decode(struct log_record *out, const struct blocklog_record *record, struct err *err)
{
    *out = (struct log_record){
        .type = log_record_meaning(record->type), .bytes = record->bytes, .len = record->len};
    if (record->type == LOG_RECORD_BLOCK)
        return 0;
    if (record->type < LOG_RECORD_BLOCK || record->type > LOG_RECORD_STAGED_BLOCK ||
        record->len < LOG_FINAL_SIZE)
        return malformed(record, err);
    out->final = bytes_get64(record->bytes);
    out->bytes += LOG_FINAL_SIZE;
    out->len -= LOG_FINAL_SIZE;
    if (record->type > LOG_RECORD_BASE)
        return decode_staged(out, record) ? 0 : malformed(record, err);
    if (record->type == LOG_RECORD_NOTE && out->len > LOG_NOTE_MAX)
        return malformed(record, err);
    if (record->type != LOG_RECORD_REWIND && record->type != LOG_RECORD_BASE)
        return 0;
    if (out->len != LOG_HEIGHT_SIZE)
        return malformed(record, err);
    out->height = bytes_get64(out->bytes);
    memcpy(out->hash, out->bytes + 8, HASH_SIZE);
    return out->height < out->final ? malformed(record, err) : 0;
}

int log_record_load(struct log_record *out, struct blocklog *log, const struct blocklog_record *record,
                    struct buf *other, struct err *err)
{
    struct blocklog_record found;
    struct log_record note;
    int rc = log_record_decode(out, record, err);
    if (rc || !out->offset)
        return rc;
    rc = blocklog_read(log, (struct blocklog_pos){record->pos.segment, out->offset}, &found, other, err)
             ?: log_record_decode(&note, &found, err);
    if (rc)
        return rc;
    if (!note.staged)
        return malformed(record, err);
    *(out->type == LOG_RECORD_NOTE ? &out->staged : &out->bytes) = note.staged;
    *(out->type == LOG_RECORD_NOTE ? &out->staged_len : &out->len) = note.staged_len;
    return 0;
}

void log_height_encode(uint8_t out[LOG_HEIGHT_SIZE], uint64_t height, const uint8_t hash[HASH_SIZE])
{
    bytes_put64(out, height);
    memcpy(out + 8, hash, HASH_SIZE);
}
