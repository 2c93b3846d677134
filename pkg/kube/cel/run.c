/* The memory and the limits of a run; see value_internal.h. */
#include "cel/value_internal.h"

#include "cel/time_slice.h"
#include "object/quote.h"
#include "pattern/pattern.h"

#include <assert.h>
#include <stdio.h>

#define MEMORY_MAX ((size_t)64 << 20)
#define BYTES_PER_STEP 32
#define DEPTH_MAX 300
#define MESSAGE_MAX 1024
#define TOO_DEAR "operation cancelled: actual cost limit exceeded"
#define TOO_LARGE "operation cancelled: memory limit exceeded"

static _Thread_local struct ration {
    uint64_t left;
    bool holds, counts, spent;
} ration;

void cel_time_slice_begin(uint64_t steps)
{
    ration = (struct ration){.left = steps, .holds = true};
}

bool cel_time_slice_spent(void)
{
    return ration.spent;
}

bool cel_time_slice_end(void)
{
    bool spent = ration.spent;
    ration = (struct ration){0};
    return spent;
}

void cel__time_slice_counts(bool counts)
{
    ration.counts = counts && ration.holds;
}

static bool overdraws(uint64_t steps)
{
    ration.spent |= steps > ration.left;
    ration.left = ration.spent ? 0 : ration.left - steps;
    return ration.spent;
}

void cel_run_clear(struct cel_run *run)
{
    field_arena_free(&run->_arena);
    buf_free(&run->_text);
    pattern_free(run->_pattern);
    run->_pattern = NULL;
    run->_allocated = 0;
    run->_depth = 0;
}

void cel__cancel(struct cel_run *run, const char *why)
{
    assert(run->_cancel);
    run->_why = why;
    longjmp(*run->_cancel, 1);
}

void cel__charge(struct cel_run *run, uint64_t cost)
{
    cost = cost < UINT32_MAX ? cost : UINT32_MAX;
    run->cost += cost;
    run->_call_cost += cost;
    if (run->_call_cost > CEL_COST_MAX)
        cel__cancel(run, TOO_DEAR);
}

/* Here and for memory: what the caller makes between evaluations is counted, and ends the next one. */
void cel__spend(struct cel_run *run, uint64_t steps)
{
    run->_steps += steps;
    if ((run->_steps > CEL__STEPS_MAX || (ration.counts && overdraws(steps))) && run->_cancel)
        cel__cancel(run, TOO_DEAR);
}

void cel__count_memory(struct cel_run *run, size_t size)
{
    if (run->_allocated + size > MEMORY_MAX && run->_cancel)
        cel__cancel(run, TOO_LARGE);
    run->_allocated += size;
    cel__spend(run, size / BYTES_PER_STEP);
}

void cel__enter(struct cel_run *run)
{
    cel__spend(run, 1);
    if (++run->_depth > DEPTH_MAX)
        cel__cancel(run, "operation cancelled: nesting limit exceeded");
}

void cel__leave(struct cel_run *run)
{
    run->_depth--;
}

void *cel__alloc(struct cel_run *run, size_t size)
{
    cel__count_memory(run, size | 15);
    return field_arena_alloc(&run->_arena, size);
}

void *cel__dup(struct cel_run *run, const void *data, size_t size)
{
    return memcpy(cel__alloc(run, size + 1), data, size);
}

struct buf *cel__text(struct cel_run *run)
{
    buf_clear(&run->_text);
    return &run->_text;
}

void cel__put(struct cel_run *run, const char *text, size_t len)
{
    if (run->_text.len + len > MEMORY_MAX / 2)
        cel__cancel(run, TOO_LARGE);
    cel__spend(run, 1 + len / BYTES_PER_STEP);
    buf_append(&run->_text, text, len);
}

struct cel_value cel__text_value(struct cel_run *run)
{
    return cel__string(cel__dup(run, buf_str(&run->_text), run->_text.len), run->_text.len);
}

const char *cel__vprintf(struct cel_run *run, const char *format, va_list args)
{
    char text[MESSAGE_MAX];
    int whole = vsnprintf(text, sizeof(text), format, args);
    size_t len = strlen(text);
    /* What is cut must not end within a character. */
    while (whole >= MESSAGE_MAX && len && text[len - 1] & 0x80)
        len--;
    cel__spend(run, 8 + whole / BYTES_PER_STEP);
    return cel__dup(run, text, len);
}

const char *cel__printf(struct cel_run *run, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    const char *text = cel__vprintf(run, format, args);
    va_end(args);
    return text;
}

struct cel_value cel_error(struct cel_run *run, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    const char *text = cel__vprintf(run, format, args);
    va_end(args);
    return cel__fault(text);
}

const char *cel__quoted(struct cel_run *run, struct cel_value string)
{
    quote_append_n(cel__text(run), string.text, string.len < MESSAGE_MAX ? string.len : MESSAGE_MAX);
    return cel__text_value(run).text;
}

char *cel__c_string(struct cel_run *run, struct cel_value string)
{
    char *text = cel__dup(run, string.text, string.len);
    for (size_t at = strlen(text); at < string.len; at += strlen(text + at))
        text[at] = '\1';
    return text;
}
