/* See corefile.h. */
#include "dns/corefile.h"

#include "base/buf.h"
#include "base/mem.h"

#define DEPTH_MAX 4
#define WORDS_MAX 50000
#define SPACES " \t\r\n"

enum token { WORD, OPEN, CLOSE, LINE_END, END, OPEN_QUOTE };

struct lexer {
    const char *at;
    int line;
    size_t words;
    struct buf word;
};

static enum token read_quoted(struct lexer *l)
{
    for (l->at++; *l->at != '"'; l->at++) {
        if (!*l->at)
            return OPEN_QUOTE;
        l->at += l->at[0] == '\\' && l->at[1] == '"';
        l->line += *l->at == '\n';
        buf_putc(&l->word, *l->at);
    }
    l->at++;
    return WORD;
}

/* A brace counts only as a word of its own, so that "{1}" is text. */
static enum token read_token(struct lexer *l)
{
    buf_clear(&l->word);
    l->at += strspn(l->at, " \t\r");
    if (*l->at == '#')
        l->at = strchrnul(l->at, '\n');
    if (!*l->at)
        return END;
    if (*l->at == '"')
        return read_quoted(l);
    size_t len = strcspn(l->at, SPACES "#");
    if (!len) {
        l->at++;
        l->line++;
        return LINE_END;
    }
    buf_append(&l->word, l->at, len);
    l->at += len;
    return !strcmp(l->word.data, "{") ? OPEN : !strcmp(l->word.data, "}") ? CLOSE : WORD;
}

static void add_word(struct corefile_line *line, const char *word)
{
    if (!(line->count & (line->count - 1)))
        line->words = mem_realloc(line->words, (2 * line->count + 1) * sizeof(*line->words));
    line->words[line->count++] = mem_strdup(word);
}

static int read_lines(struct lexer *l, struct corefile_line **out, int depth, struct err *err)
{
    struct corefile_line *last = NULL;
    for (enum token before = LINE_END, token;; before = token) {
        int number = l->line;
        token = read_token(l);
        if (token == OPEN_QUOTE)
            return err_set(err, ERR_INVALID, "line %d: the quote is not closed", number);
        if (token == END)
            return depth ? err_set(err, ERR_INVALID, "a } is missing at the end") : 0;
        if (token == CLOSE)
            return depth ? 0 : err_set(err, ERR_INVALID, "line %d: unexpected }", number);
        if (token == OPEN) {
            if (!last || last->has_block || depth == DEPTH_MAX)
                return err_set(err, ERR_INVALID, "line %d: unexpected {", number);
            last->has_block = true;
            if (read_lines(l, &last->block, depth + 1, err))
                return ERR_INVALID;
        } else if (token == WORD) {
            if (++l->words > WORDS_MAX)
                return err_set(err, ERR_INVALID, "it has more than %d words", WORDS_MAX);
            if (before != WORD) {
                *out = last = mem_zalloc(sizeof(*last));
                last->number = number;
                out = &last->next;
            }
            add_word(last, buf_str(&l->word));
        }
    }
}

int corefile_parse(struct corefile_line **out, const char *text, struct err *err)
{
    struct lexer lexer = {.at = text + (strncmp(text, "\xef\xbb\xbf", 3) != 0 ? 0 : 3), .line = 1};
    *out = NULL;
    int rc = read_lines(&lexer, out, 0, err);
    buf_free(&lexer.word);
    if (rc) {
        corefile_free(*out);
        *out = NULL;
    }
    return rc;
}

void corefile_free(struct corefile_line *lines)
{
    while (lines) {
        struct corefile_line *next = lines->next;
        for (size_t i = 0; i < lines->count; i++)
            free(lines->words[i]);
        free(lines->words);
        corefile_free(lines->block);
        free(lines);
        lines = next;
    }
}

bool corefile_is_one_of(const char *word, const char *list)
{
    mem_auto char *item = mem_printf(" %s ", word);
    return strstr(list, item) != NULL;
}
