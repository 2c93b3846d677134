/* See outgoing.h. */
#include "peer/outgoing.h"

#include "base/mem.h"

struct parcel *parcel_make(uint8_t channel, const void *payload, size_t len)
{
    uint8_t header[FRAME_HEADER_MAX];
    size_t header_len = frame_header(header, channel, len);
    struct parcel *parcel = mem_alloc(sizeof(*parcel) + header_len + len);
    atomic_init(&parcel->references, 1);
    parcel->channel = channel;
    parcel->len = header_len + len;
    memcpy(parcel->bytes, header, header_len);
    if (len)
        memcpy(parcel->bytes + header_len, payload, len);
    return parcel;
}

void parcel_release(struct parcel *parcel)
{
    if (parcel && atomic_fetch_sub(&parcel->references, 1) == 1)
        free(parcel);
}

static void channel_grow(struct outgoing_channel *channel)
{
    size_t cap = channel->cap ? channel->cap * 2 : 8;
    struct parcel **ring = mem_calloc(cap, sizeof(*ring));
    for (size_t i = 0; i < channel->count; i++)
        ring[i] = channel->ring[(channel->first + i) % channel->cap];
    free(channel->ring);
    channel->ring = ring;
    channel->cap = cap;
    channel->first = 0;
}

size_t outgoing_tunneled(const struct outgoing *out)
{
    size_t bytes = 0;
    for (size_t i = CHANNEL_RELAY; i < OUTGOING_CHANNELS; i++)
        bytes += out->channels[i].bytes;
    return bytes;
}

bool outgoing_push(struct outgoing *out, struct parcel *parcel)
{
    struct outgoing_channel *channel = &out->channels[parcel->channel];
    size_t tunneled = outgoing_tunneled(out);
    size_t waiting = parcel->channel >= CHANNEL_RELAY ? tunneled : out->waiting - tunneled;
    if (channel->count == OUTGOING_FRAMES_MAX)
        return false;
    if (parcel->channel != PEER_CHANNEL_CONTROL && waiting + parcel->len > OUTGOING_MAX)
        return false;
    if (channel->count == channel->cap)
        channel_grow(channel);
    atomic_fetch_add(&parcel->references, 1);
    channel->ring[(channel->first + channel->count++) % channel->cap] = parcel;
    out->waiting += parcel->len;
    channel->bytes += parcel->len;
    if (channel->turn < out->turn) /* who was idle has saved nothing up */
        channel->turn = out->turn;
    return true;
}

static struct outgoing_channel *next_channel(struct outgoing *out)
{
    struct outgoing_channel *next = NULL;
    for (size_t i = 0; i < OUTGOING_CHANNELS; i++) {
        struct outgoing_channel *channel = &out->channels[i];
        if (channel->count && i < PEER_CHANNEL_SYNC)
            return channel;
        if (channel->count && (!next || channel->turn < next->turn))
            next = channel;
    }
    if (next)
        out->turn = next->turn;
    return next;
}

static struct parcel *outgoing_pop(struct outgoing *out)
{
    struct outgoing_channel *channel = next_channel(out);
    if (!channel)
        return NULL;
    struct parcel *parcel = channel->ring[channel->first];
    channel->first = (channel->first + 1) % channel->cap;
    channel->count--;
    channel->bytes -= parcel->len;
    channel->turn += parcel->len;
    return parcel;
}

size_t outgoing_fill(struct outgoing *out, uint8_t *bytes, size_t size, uint64_t *frames)
{
    size_t filled = 0;
    while (filled < size) {
        if (!out->current) {
            out->current = outgoing_pop(out);
            out->at = 0;
        }
        if (!out->current)
            break;
        size_t left = out->current->len - out->at;
        size_t take = left < size - filled ? left : size - filled;
        memcpy(bytes + filled, out->current->bytes + out->at, take);
        filled += take;
        out->at += take;
        out->waiting -= take;
        if (take == left) {
            parcel_release(out->current);
            out->current = NULL;
            (*frames)++;
        }
    }
    return filled;
}

void outgoing_drop(struct outgoing *out)
{
    for (struct parcel *parcel; (parcel = outgoing_pop(out));)
        parcel_release(parcel);
    out->waiting = out->current ? out->current->len - out->at : 0;
}

void outgoing_free(struct outgoing *out)
{
    outgoing_drop(out);
    parcel_release(out->current);
    for (size_t i = 0; i < OUTGOING_CHANNELS; i++)
        free(out->channels[i].ring);
    *out = (struct outgoing){0};
}
