/*
 * The operating system as the product sees it in the simulator:
 *
 *     threads.c      threads and locks
 *     clock.c        clocks and sleeps
 *     descriptors.c  waiting for descriptors; locks on files
 *     machine.c      the private file system, and facts of the machine
 *     children.c     the processes that copy volumes
 *     heap.c         malloc
 *     crypto.c       randomness and signatures
 */
#ifndef KATENA_WORKLOADSIM_SYSTEM_H
#define KATENA_WORKLOADSIM_SYSTEM_H

#include "fiber.h"

#include <time.h>

/* Begins the definition of a function that the linker puts in the place of `name` for calls from other
 * files, and declares __real_name. CMakeLists.txt finds the names by the lines that begin so. */
#define WRAP(type, name, ...)        \
    type __real_##name(__VA_ARGS__); \
    type __wrap_##name(__VA_ARGS__); \
    type __wrap_##name(__VA_ARGS__)

/* Where the wall clock begins: before any real one, which tells the kernel's times of files apart. */
#define EPOCH_S INT64_C(1600000000)

/* The calling fiber's wall clock at a time of the simulation. */
int64_t system_wall_us(int64_t at_us);
/* The time of the simulation at which that clock shows `until`. */
int64_t system_deadline_us(clockid_t clock, const struct timespec *until);

void system_release_file_locks(const struct host *host);
/* This end of a socket pair goes to another process. Calls on the other end then block all fibers. */
void system_block_on_other_end(int fd);

/* Moves the process into an empty file system in memory, without a network. False with errno: the kernel
 * allows no namespaces. */
bool system_isolate(void);
/* A descriptor of the real /proc, borrowed. */
int system_host_proc(void);

void system_seed_libraries(void);

#endif
