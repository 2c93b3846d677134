/* The allocator's settings for a program whose work is trees of small blocks, as JSON values are. */
#ifndef KATENA_BASE_MEM_TUNE_H
#define KATENA_BASE_MEM_TUNE_H

/* Once per process, before there are other threads. */
void mem_tune(void);

#endif
