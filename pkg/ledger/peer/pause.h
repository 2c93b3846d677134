/*
 * Detects that this process was paused: stopped, frozen with its virtual machine, or suspended. While there
 * are peers, the peer manager's timer is always due soon, so a pause makes it late. Until the connections are
 * found dead and reestablished, the node knows nothing of what happened in the meantime.
 */
#ifndef KATENA_PEER_PAUSE_H
#define KATENA_PEER_PAUSE_H

#include <stdatomic.h>
#include <stdint.h>

struct peers;

/* Zeroed, nothing is due. Times are those of a clock that goes on while the machine is suspended. */
struct pause {
    _Atomic int64_t due_us; /* 0: never */
    _Atomic int64_t length_us, ended_us;
    _Atomic int64_t resumed_us; /* clock_mono_us at the end of the last pause, however long it was */
};

/* By the thread of the timer, whenever that is set; wait_us < 0: for never. */
void pause_expect(struct pause *pause, int64_t wait_us);

/* How long a pause of some seconds was that has ended within the last eight; 0: there was none. Any thread,
 * also before that one has run again. */
int64_t peers_pause_us(struct peers *peers);

/* The clock_mono_us at which the last pause of some seconds ended; 0: there was none. Likewise any thread. */
int64_t peers_resumed_us(struct peers *peers);

#endif
