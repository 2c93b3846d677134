/* UTF-8 as Unicode defines it: no overlong forms, no surrogates, nothing above U+10FFFF. */
#ifndef KATENA_CODEC_UTF8_H
#define KATENA_CODEC_UTF8_H

#include "base/buf.h"

#include <stdbool.h>
#include <stdint.h>

/* The length of the character at the beginning of text, which is not empty; 0 when there is none. */
size_t utf8_length(const char *text, size_t len);

bool utf8_is_valid(const char *text, size_t len);

/* The character at the beginning, whose length utf8_length has told. */
uint32_t utf8_decode(const char *text, size_t len);

/* Whether a character shows nothing, or changes how others are shown: controls, the marks of writing
 * directions, spaces that are not U+0020. Where Go's %q would escape it, text for a terminal has to. */
bool utf8_is_hidden(uint32_t character);

/* Appends the character of a code point. */
void utf8_append(struct buf *out, uint32_t code);

/* Appends text with U+FFFD for each byte that belongs to no character, as Go's encoders write it. */
void utf8_append_mended(struct buf *out, const char *text, size_t len);

#endif
