/* See mem.h. */
#include "base/mem.h"

#include "base/mem_tune.h"

#include <malloc.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>

#define THREAD_CACHED_MAX 1024

static void *mem_check(void *p, size_t size)
{
    if (!p && size) {
        fprintf(stderr, "katena: out of memory (%zu bytes)\n", size);
        abort();
    }
    return p;
}

void *mem_alloc(size_t size)
{
    return mem_check(malloc(size ? size : 1), size ? size : 1);
}

/* glibc's calloc passes by the thread's cache of small blocks, and the compiler would make one of malloc and
 * memset. */
void *mem_zalloc(size_t size)
{
    if (size > THREAD_CACHED_MAX)
        return mem_calloc(1, size);
    void *p = mem_alloc(size);
    explicit_bzero(p, size);
    return p;
}

void *mem_calloc(size_t n, size_t size)
{
    if (!n || !size)
        n = size = 1;
    return mem_check(calloc(n, size), size);
}

void *mem_realloc(void *p, size_t size)
{
    return mem_check(realloc(p, size ? size : 1), size ? size : 1);
}

void *mem_reallocarray(void *p, size_t n, size_t size)
{
    if (size && n > SIZE_MAX / size)
        mem_check(NULL, SIZE_MAX);
    return mem_realloc(p, n * size);
}

void *mem_map(size_t size)
{
    void *p = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    return mem_check(p == MAP_FAILED ? NULL : p, size);
}

void *mem_dup(const void *p, size_t size)
{
    void *copy = mem_alloc(size);
    if (size)
        memcpy(copy, p, size);
    return copy;
}

char *mem_strdup(const char *s)
{
    return s ? mem_dup(s, strlen(s) + 1) : NULL;
}

char *mem_strndup(const char *s, size_t n)
{
    size_t len = strnlen(s, n);
    char *copy = mem_alloc(len + 1);
    memcpy(copy, s, len);
    copy[len] = '\0';
    return copy;
}

char *mem_printf(const char *format, ...)
{
    char *s = NULL;
    va_list args;
    va_start(args, format);
    int n = vasprintf(&s, format, args);
    va_end(args);
    return mem_check(n < 0 ? NULL : s, 1);
}

/* Without "fast bins" a tree that is freed becomes one piece again, and the next is cut from it in order.
 * Lists of spare blocks, glibc's or our own, take fewer instructions, but scatter each tree over the heap:
 * waiting for memory then costs more than they save. */
void mem_tune(void)
{
#ifndef KATENA_WATCHED_MALLOC
    mallopt(M_MXFAST, 0);
#endif
}

void mem_trim(void)
{
    /* With a sanitizer's allocator in its place, glibc's own first begins here, in two threads at once if
     * they come together; then it aborts. */
#ifndef KATENA_WATCHED_MALLOC
    /* It spares the tops of threads' arenas, which glibc lets grow with the largest buffer that was ever
     * freed, unless its thresholds are set. */
    mallopt(M_TRIM_THRESHOLD, 128 * 1024);
    mallopt(M_MMAP_THRESHOLD, 1024 * 1024);
    malloc_trim(0);
#endif
}
