/* Handles one DNS query, from the client's bytes to those of the answer; see dns_internal.h. */
#include "dns/dns_internal.h"

#include "base/mem.h"
#include "dns/answer.h"

#define RECORD_SIZE_MIN 16 /* a name that stood before, type, class, TTL, length, an IPv4 address */

/* What is asked for at another server. */
struct waiting {
    struct dns *dns;
    struct dns_client client;
    size_t size_max;
    ldns_pkt *reply; /* with the alias that led there, if there is one */
};

static void send_reply(struct dns *dns, const struct dns_client *client, ldns_pkt *reply, size_t size_max)
{
    struct buf bytes buf_auto = BUF_INIT;
    message_write(&bytes, reply, size_max);
    if (client->connection)
        dns_stream_send(client->connection, &bytes);
    else
        dns_datagram_send(dns, client, &bytes);
}

/* Moves the records of a section behind those that are there. */
static void move_section(ldns_pkt *reply, ldns_pkt_section section, ldns_rr_list *from)
{
    for (size_t i = 0; i < ldns_rr_list_rr_count(from); i++)
        ldns_pkt_push_rr(reply, section, ldns_rr_list_rr(from, i));
    ldns_rr_list_set_rr_count(from, 0);
}

static void on_answer(void *arg, ldns_pkt *answer)
{
    struct waiting *w = arg;
    if (answer) {
        ldns_pkt_set_rcode(w->reply, (uint8_t)ldns_pkt_get_rcode(answer));
        ldns_pkt_set_ad(w->reply, ldns_pkt_ad(answer));
        ldns_pkt_set_tc(w->reply, ldns_pkt_tc(answer));
        move_section(w->reply, LDNS_SECTION_ANSWER, ldns_pkt_answer(answer));
        move_section(w->reply, LDNS_SECTION_AUTHORITY, ldns_pkt_authority(answer));
        move_section(w->reply, LDNS_SECTION_ADDITIONAL, ldns_pkt_additional(answer));
        ldns_pkt_free(answer);
    } else {
        ldns_pkt_set_rcode(w->reply, LDNS_RCODE_SERVFAIL);
    }
    send_reply(w->dns, &w->client, w->reply, w->size_max);
    ldns_pkt_free(w->reply);
    free(w);
}

void dns_request(struct dns *dns, const struct dns_client *client, const void *bytes, size_t len)
{
    ldns_pkt *query message_auto = NULL, *reply = NULL;
    if (!message_read_query(&query, &reply, bytes, len))
        return;
    if (client->connection)
        dns_stream_hold(client->connection);
    size_t size_max = client->connection ? MESSAGE_MAX : message_udp_size(query);
    struct answer_options options = {.records_max = size_max / RECORD_SIZE_MIN + 1, .turn = dns->turn++};
    ldns_rdf *outside = NULL;
    if (query) {
        pthread_mutex_lock(&dns->lock);
        outside = answer_from_zone(reply, &dns->zone, &options);
        pthread_mutex_unlock(&dns->lock);
    }
    if (outside) {
        struct waiting *w = mem_alloc(sizeof(*w));
        *w = (struct waiting){dns, *client, size_max, reply};
        upstream_ask(dns->upstream, outside, query, on_answer, w);
    } else {
        send_reply(dns, client, reply, size_max);
        ldns_pkt_free(reply);
    }
    ldns_rdf_deep_free(outside);
}
