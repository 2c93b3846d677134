#include "ledger/sync_inbox.h"

#include "base/clock.h"
#include "base/mem.h"

#include <string.h>
#include <time.h>

void sync_inbox_init(struct sync_inbox *inbox)
{
    *inbox = (struct sync_inbox){.end = &inbox->first};
    pthread_mutex_init(&inbox->lock, NULL);
    pthread_cond_init(&inbox->wake, NULL);
}

/* Of one peer, or with NULL of all. */
static void drop_events(struct sync_inbox *inbox, const uint8_t *key)
{
    inbox->end = &inbox->first;
    for (struct sync_event *event; (event = *inbox->end);) {
        if (key && memcmp(event->key, key, TX_KEY_SIZE) != 0) {
            inbox->end = &event->next;
            continue;
        }
        *inbox->end = event->next;
        inbox->bytes -= sizeof(*event) + event->len;
        free(event);
    }
}

void sync_inbox_free(struct sync_inbox *inbox)
{
    drop_events(inbox, NULL);
    pthread_mutex_destroy(&inbox->lock);
    pthread_cond_destroy(&inbox->wake);
}

void sync_inbox_put(struct sync_inbox *inbox, enum sync_event_type type, const uint8_t key[TX_KEY_SIZE],
                    const void *bytes, size_t len)
{
    struct sync_event *event = mem_alloc(sizeof(*event) + len);
    *event = (struct sync_event){.type = type, .arrived_us = clock_mono_us(), .len = len};
    memcpy(event->key, key, TX_KEY_SIZE);
    if (len)
        memcpy(event->bytes, bytes, len);
    pthread_mutex_lock(&inbox->lock);
    if (type == SYNC_EVENT_DOWN)
        drop_events(inbox, key);
    if (type == SYNC_EVENT_FRAME && inbox->bytes >= SYNC_INBOX_BYTES_MAX) {
        free(event);
    } else {
        *inbox->end = event;
        inbox->end = &event->next;
        inbox->bytes += sizeof(*event) + len;
        pthread_cond_signal(&inbox->wake);
    }
    pthread_mutex_unlock(&inbox->lock);
}

struct sync_event *sync_inbox_take(struct sync_inbox *inbox, int64_t until_us)
{
    struct timespec at = {.tv_sec = until_us / 1000000, .tv_nsec = until_us % 1000000 * 1000};
    int rc = 0;
    pthread_mutex_lock(&inbox->lock);
    while (!rc && !inbox->first)
        rc = pthread_cond_clockwait(&inbox->wake, &inbox->lock, CLOCK_MONOTONIC, &at);
    struct sync_event *events = inbox->first;
    inbox->first = NULL;
    inbox->end = &inbox->first;
    inbox->bytes = 0;
    pthread_mutex_unlock(&inbox->lock);
    return events;
}
