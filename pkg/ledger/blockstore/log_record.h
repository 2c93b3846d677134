/*
 * The record types of the block log (blocklog.h frames them). Integers are little-endian.
 *
 *   type  bytes
 *   1     block: one that is final at once
 *   2     u64 final | block: one that may be rolled back
 *   3     u64 final | u64 height | hash 32: a rewind, after which the chain ends with that block
 *   4     u64 final | bytes: the consensus manager's record
 *   5     u64 final | transaction: a rolled-back one (orphan) that was saved from another store (salvage.c)
 *   6     u64 final | u64 height | hash 32: the store was imported from a snapshot of that block (import.c);
 *         the first record of its log
 *   7     u64 final | u32 offset | u32 length | so many bytes | block: as 4, with a staged block. Unless
 *         offset is 0, the block is left out: it is in the record of type 7 at that offset
 *   8     u64 final | u32 offset: as 2, with the block of the record of type 7 at that offset
 *
 * So a staged block is written once. An offset is in the record's own segment, which is pruned as a whole.
 * final is the height up to which blocks were final when the record was written. So all of a store's contents
 * follow from its log.
 */
#ifndef KATENA_BLOCKSTORE_LOG_RECORD_H
#define KATENA_BLOCKSTORE_LOG_RECORD_H

#include "blockstore/blocklog.h"
#include "chain/block.h"

#include <stddef.h>
#include <stdint.h>

enum log_record_type {
    LOG_RECORD_BLOCK = 1,
    LOG_RECORD_TENTATIVE = 2,
    LOG_RECORD_REWIND = 3,
    LOG_RECORD_NOTE = 4, /* replaces the one before */
    LOG_RECORD_ORPHAN = 5,
    LOG_RECORD_BASE = 6,
    LOG_RECORD_STAGED_NOTE = 7,
    LOG_RECORD_STAGED_BLOCK = 8,
};

#define LOG_NOTE_MAX (1u << 20)
#define LOG_FINAL_SIZE 8
#define LOG_HEIGHT_SIZE (8 + HASH_SIZE) /* behind final */

struct log_record {
    enum log_record_type type; /* by log_record_meaning */
    uint64_t final;            /* of all but LOG_RECORD_BLOCK */
    const uint8_t *bytes;      /* of the block, the note, or the transaction; borrowed */
    size_t len;
    uint64_t height; /* LOG_RECORD_REWIND, LOG_RECORD_BASE */
    uint8_t hash[HASH_SIZE];
    const uint8_t *staged; /* the block of a note; borrowed; NULL: none */
    size_t staged_len;
    uint32_t offset; /* of the record that has the block; 0: this one is complete */
};

/* The type among the first six that a type stands for. */
enum log_record_type log_record_meaning(enum log_record_type type);

/* ERR_CORRUPT when it is none. Blocks are not looked into. */
int log_record_decode(struct log_record *out, const struct blocklog_record *record, struct err *err);

/* The same, and reads a block that is in another record into `other`. */
int log_record_load(struct log_record *out, struct blocklog *log, const struct blocklog_record *record,
                    struct buf *other, struct err *err);

/* The bytes of a record of type 3 or 6 behind final. */
void log_height_encode(uint8_t out[LOG_HEIGHT_SIZE], uint64_t height, const uint8_t hash[HASH_SIZE]);

#endif
