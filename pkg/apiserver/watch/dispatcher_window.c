/* The window of recent events of a channel: a ring in the order of the chain, bounded over all channels. */
#include "watch/dispatcher_internal.h"

#include "base/mem.h"

#include <assert.h>

static struct dispatcher_event *at(const struct dispatcher_channel *channel, size_t i)
{
    return channel->window[(channel->first + i) % channel->cap];
}

static void drop_first(struct dispatcher *hub, struct dispatcher_channel *channel)
{
    struct dispatcher_event *event = at(channel, 0);
    channel->complete_since = event->at;
    if (dispatcher_before(channel->old_since, event->at))
        channel->old_since = event->at;
    hub->window_bytes -= dispatcher_event_size(event);
    hub->window_events--;
    if (event->at.branch % 2) {
        hub->switch_bytes -= dispatcher_event_size(event);
        hub->switch_events--;
    }
    channel->first = (channel->first + 1) % channel->cap;
    channel->count--;
    dispatcher_event_release(event);
}

/* The channel with the oldest event gives it up first. */
static void drop_oldest(struct dispatcher *hub)
{
    struct dispatcher_channel *oldest = NULL;
    for (struct dispatcher_channel *channel = hub->channels; channel; channel = channel->next) {
        if (channel->count > 0 && (!oldest || dispatcher_before(at(channel, 0)->at, at(oldest, 0)->at)))
            oldest = channel;
    }
    assert(oldest);
    drop_first(hub, oldest);
}

static void grow(struct dispatcher_channel *channel)
{
    size_t cap = channel->cap ? 2 * channel->cap : 16;
    struct dispatcher_event **window = mem_calloc(cap, sizeof(struct dispatcher_event *));
    for (size_t i = 0; i < channel->count; i++)
        window[i] = at(channel, i);
    free(channel->window);
    channel->window = window;
    channel->cap = cap;
    channel->first = 0;
}

/* A switch comes all at once, before any watch can read of it. */
static bool is_overfull(const struct dispatcher *hub)
{
    return hub->window_bytes - hub->switch_bytes > DISPATCHER_WINDOW_BYTES ||
           hub->window_events - hub->switch_events > DISPATCHER_WINDOW_EVENTS ||
           hub->switch_bytes > DISPATCHER_SWITCH_BYTES;
}

void dispatcher_window_push(struct dispatcher *hub, struct dispatcher_channel *channel,
                            struct dispatcher_event *event)
{
    assert(!channel->count || dispatcher_before(at(channel, channel->count - 1)->at, event->at));
    if (channel->count == channel->cap)
        grow(channel);
    channel->window[(channel->first + channel->count++) % channel->cap] = event;
    if (channel->count > DISPATCHER_PARSED_EVENTS)
        dispatcher_event_forget(at(channel, channel->count - 1 - DISPATCHER_PARSED_EVENTS));
    hub->window_bytes += dispatcher_event_size(event);
    hub->window_events++;
    if (event->at.branch % 2) {
        hub->switch_bytes += dispatcher_event_size(event);
        hub->switch_events++;
    }
    while (hub->window_events > 1 && is_overfull(hub))
        drop_oldest(hub);
}

static struct dispatcher_position slowest(const struct dispatcher_channel *channel)
{
    struct dispatcher_position passed = {UINT64_MAX, 0};
    for (const struct api_watch *watch = channel->watches; watch; watch = watch->next)
        if (dispatcher_before(watch->passed, passed))
            passed = watch->passed;
    return passed;
}

void dispatcher_window_trim(struct dispatcher *hub, int64_t now_us)
{
    if (hub->window_bytes <= DISPATCHER_WINDOW_KEPT || now_us - hub->trimmed_us < DISPATCHER_TRIM_US)
        return;
    hub->trimmed_us = now_us;
    for (struct dispatcher_channel *channel = hub->channels; channel; channel = channel->next) {
        struct dispatcher_position passed = slowest(channel);
        while (channel->count > 0 && !dispatcher_before(passed, at(channel, 0)->at))
            drop_first(hub, channel);
    }
}

void dispatcher_window_clear(struct dispatcher *hub, struct dispatcher_channel *channel)
{
    while (channel->count > 0)
        drop_first(hub, channel);
    free(channel->window);
    channel->window = NULL;
    channel->cap = channel->first = 0;
}

struct dispatcher_event *dispatcher_window_after(const struct dispatcher_channel *channel,
                                                 struct dispatcher_position position)
{
    size_t low = 0, high = channel->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (dispatcher_before(position, at(channel, middle)->at))
            high = middle;
        else
            low = middle + 1;
    }
    return low < channel->count ? at(channel, low) : NULL;
}
