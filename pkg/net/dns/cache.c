/* See cache.h. Answers are stored as bytes, which take a tenth of the memory of libldns' parsed form. */
#include "dns/cache.h"

#include "base/buf.h"
#include "base/fnv.h"
#include "base/mem.h"
#include "dns/message.h"

#include <string.h>

#define PLACES 1024
#define ANSWER_MAX 4096
#define KEPT_S 30   /* at most */
#define FAILURE_S 5 /* RFC 2308, section 7 allows up to five minutes */
#define SECOND_US 1000000

struct place {
    struct buf key;    /* the question */
    struct buf answer; /* empty: there is none */
    int64_t kept_us, ends_us;
    bool has_data;
};

struct cache {
    struct place places[PLACES];
    struct cache_size size;
};

struct cache *cache_new(void)
{
    return mem_zalloc(sizeof(struct cache));
}

void cache_clear(struct cache *c)
{
    for (size_t i = 0; i < PLACES; i++) {
        buf_free(&c->places[i].key);
        buf_free(&c->places[i].answer);
    }
    c->size = (struct cache_size){0, 0};
}

struct cache_size cache_size(const struct cache *c)
{
    return c->size;
}

static void count(struct cache *c, const struct place *place, int change)
{
    if (place->answer.len)
        *(place->has_data ? &c->size.successes : &c->size.denials) += change;
}

void cache_free(struct cache *c)
{
    cache_clear(c);
    free(c);
}

/* All that an answer depends on. */
static void put_key(struct buf *out, const ldns_pkt *query)
{
    const ldns_rr *question = ldns_rr_list_rr(ldns_pkt_question(query), 0);
    ldns_rdf *name = ldns_rdf_clone(ldns_rr_owner(question));
    const uint16_t type = (uint16_t)ldns_rr_get_type(question);
    ldns_dname2canonical(name);
    buf_append(out, ldns_rdf_data(name), ldns_rdf_size(name));
    buf_append(out, &type, sizeof(type));
    buf_putc(out, (char)(ldns_pkt_cd(query) | ldns_pkt_ad(query) << 1 | ldns_pkt_edns(query) << 2 |
                         ldns_pkt_edns_do(query) << 3));
    ldns_rdf_deep_free(name);
}

static size_t index_of(const struct buf *key)
{
    uint32_t h = fnv32(key->data, key->len);
    return (h ^ h >> 16) % PLACES;
}

static uint32_t least_ttl(const ldns_rr_list *list, uint32_t least)
{
    for (size_t i = 0; i < ldns_rr_list_rr_count(list); i++) {
        uint32_t ttl = ldns_rr_ttl(ldns_rr_list_rr(list, i));
        least = ttl < least ? ttl : least;
    }
    return least;
}

/* That there is nothing holds as long as the zone's SOA says (RFC 2308, section 5); without one, not at all.
 */
static uint32_t negative_ttl(const ldns_pkt *answer)
{
    const ldns_rr_list *authority = ldns_pkt_authority(answer);
    for (size_t i = 0; i < ldns_rr_list_rr_count(authority); i++) {
        const ldns_rr *rr = ldns_rr_list_rr(authority, i);
        if (ldns_rr_get_type(rr) != LDNS_RR_TYPE_SOA || ldns_rr_rd_count(rr) != 7)
            continue;
        uint32_t minimum = ldns_rdf2native_int32(ldns_rr_rdf(rr, 6));
        return minimum < ldns_rr_ttl(rr) ? minimum : ldns_rr_ttl(rr);
    }
    return 0;
}

/* Seconds for which an answer may be kept. An alias at whose end there is nothing has both. */
static uint32_t lifetime(const ldns_pkt *answer, ldns_rr_type type)
{
    ldns_pkt_rcode rcode = ldns_pkt_get_rcode(answer);
    if (rcode != LDNS_RCODE_NOERROR && rcode != LDNS_RCODE_NXDOMAIN)
        return FAILURE_S;
    uint32_t ttl = least_ttl(ldns_pkt_answer(answer), KEPT_S);
    bool found = type == LDNS_RR_TYPE_ANY;
    const ldns_rr_list *list = ldns_pkt_answer(answer);
    for (size_t i = 0; i < ldns_rr_list_rr_count(list); i++)
        found |= ldns_rr_get_type(ldns_rr_list_rr(list, i)) == type;
    uint32_t nothing = found ? KEPT_S : negative_ttl(answer);
    return nothing < ttl ? nothing : ttl;
}

void cache_keep(struct cache *c, const ldns_pkt *query, const ldns_pkt *answer, int64_t now_us)
{
    uint32_t seconds = lifetime(answer, ldns_rr_get_type(ldns_rr_list_rr(ldns_pkt_question(query), 0)));
    uint8_t *bytes = NULL;
    size_t size = 0;
    if (!seconds || ldns_pkt2wire(&bytes, answer, &size) != LDNS_STATUS_OK)
        return;
    if (size <= ANSWER_MAX) {
        struct buf key = BUF_INIT;
        put_key(&key, query);
        struct place *place = &c->places[index_of(&key)];
        count(c, place, -1);
        buf_free(&place->key);
        place->key = key;
        buf_clear(&place->answer);
        buf_append(&place->answer, bytes, size);
        place->has_data = message_has_data(answer);
        count(c, place, 1);
        place->kept_us = now_us;
        place->ends_us = now_us + (int64_t)seconds * SECOND_US;
    }
    LDNS_FREE(bytes);
}

static void age(ldns_rr_list *list, uint32_t seconds)
{
    for (size_t i = 0; i < ldns_rr_list_rr_count(list); i++) {
        ldns_rr *rr = ldns_rr_list_rr(list, i);
        ldns_rr_set_ttl(rr, ldns_rr_ttl(rr) > seconds ? ldns_rr_ttl(rr) - seconds : 0);
    }
}

ldns_pkt *cache_find(const struct cache *c, const ldns_pkt *query, int64_t now_us)
{
    struct buf key buf_auto = BUF_INIT;
    ldns_pkt *answer;
    put_key(&key, query);
    const struct place *place = &c->places[index_of(&key)];
    if (now_us >= place->ends_us || place->key.len != key.len ||
        memcmp(place->key.data, key.data, key.len) != 0 ||
        ldns_wire2pkt(&answer, (const uint8_t *)place->answer.data, place->answer.len) != LDNS_STATUS_OK)
        return NULL;
    uint32_t seconds = (uint32_t)((now_us - place->kept_us) / SECOND_US);
    age(ldns_pkt_answer(answer), seconds);
    age(ldns_pkt_authority(answer), seconds);
    age(ldns_pkt_additional(answer), seconds);
    return answer;
}
