/* For who keeps freed memory for later, above the allocator. */
#ifndef KATENA_BASE_MEM_CACHE_H
#define KATENA_BASE_MEM_CACHE_H

/* mem_trim calls fn first, on its own thread. One per process, set before there are other threads. */
void mem_cache_on_trim(void (*fn)(void));

#endif
