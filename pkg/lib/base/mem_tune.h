/* Tunes the allocator for a process that mostly allocates trees of small blocks, such as JSON values. */
#ifndef KATENA_BASE_MEM_TUNE_H
#define KATENA_BASE_MEM_TUNE_H

/* Once per process, before there are other threads. */
void mem_tune(void);

#endif
