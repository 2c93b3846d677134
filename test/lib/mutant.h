/*
 * The switches of `./hack/test mutations`, which includes this in each file that it mutates. Any thread may
 * call them.
 *
 * The variable MUTANT has the number of the mutant that is on. MUTANTS_REACHED names a file with a byte for
 * each mutant, which becomes 1 where that mutant would change a value. The file is mapped at the start and
 * with raw system calls, so that sandboxes and the tests' wrappers of C library functions notice nothing.
 */
#pragma once

#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

static long mutant_on = -1;
static volatile char *mutants_reached;

__attribute__((constructor)) static void mutants_begin(void)
{
    const char *number = getenv("MUTANT"), *path = getenv("MUTANTS_REACHED");
    if (number)
        mutant_on = strtol(number, NULL, 10);
    long fd = path ? syscall(SYS_openat, AT_FDCWD, path, O_RDWR | O_CLOEXEC) : -1;
    if (fd < 0)
        return;
    long size = syscall(SYS_lseek, fd, 0L, SEEK_END);
    long address = syscall(SYS_mmap, NULL, size, PROT_WRITE, MAP_SHARED, fd, 0L);
    mutants_reached = address == -1 ? NULL : (char *)address;
    syscall(SYS_close, fd);
}

/* Whether to leave a call out. */
static inline bool mutant_skips(long number)
{
    if (mutants_reached)
        mutants_reached[number] = 1;
    return number == mutant_on;
}

/* The value of a condition: `mutated` while this mutant is on. The condition is evaluated either way. */
static inline bool mutant_value(long number, bool mutated, bool actual)
{
    return actual != mutated && mutant_skips(number) ? mutated : actual;
}
