/*
 * What a guard tells the voting nodes when its katena has ended and the file says false, so that they need
 * not let their promises run out. Nothing depends on its arrival.
 */
#ifndef KATENA_COMPONENT_FAREWELL_H
#define KATENA_COMPONENT_FAREWELL_H

#include "base/buf.h"

/* text: JSON, the directions of struct components_options with a "question". Waits 2 s at most. */
void farewell_send(const struct buf *text);

#endif
