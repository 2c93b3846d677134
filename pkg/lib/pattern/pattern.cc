/* The one file in C++, since RE2 has no other interface. RE2 throws nothing. */
extern "C" {
#include "pattern/pattern.h"

#include "base/mem.h"
}

#include <re2/re2.h>

#include <algorithm>
#include <cstring>
#include <string>
#include <string_view>
#include <vector>

struct pattern : RE2 {
    using RE2::RE2;
};

static const size_t none = std::string_view::npos;
static const char word_characters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";

static bool begins(std::string_view text, std::string_view prefix)
{
    return text.substr(0, prefix.size()) == prefix;
}

/* The length of "(?P<name>" or "(?<name>" at the beginning of rest; 0 when neither is there. */
static size_t named_group_len(std::string_view rest)
{
    size_t name = begins(rest, "(?P<") ? 4 : begins(rest, "(?<") ? 3 : 0;
    if (!name)
        return 0;
    size_t end = rest.find_first_not_of(word_characters, name);
    return end != none && end > name && rest[end] == '>' ? end + 1 : 0;
}

/* The length of what belongs together at the beginning of rest; *in_class follows the brackets. */
static size_t token_len(std::string_view rest, bool *in_class)
{
    if (!*in_class && begins(rest, "\\Q"))
        return std::min(rest.find("\\E"), rest.size());
    if (rest[0] == '\\')
        return std::min<size_t>(2, rest.size());
    if (*in_class) {
        size_t end = begins(rest, "[:") ? rest.substr(0, sizeof("[:^xdigit:]")).find(":]", 2) : none;
        *in_class = rest[0] != ']';
        return end == none ? 1 : end + 2;
    }
    *in_class = rest[0] == '[';
    return begins(rest, "[^]") ? 3 : begins(rest, "[]") ? 2 : 1;
}

/* Evens out where the two syntaxes differ. Groups lose their names, of which Go takes more forms, unless
 * they capture. False for \C, which only RE2 knows. */
static bool translate(std::string *out, std::string_view rest, bool captures)
{
    for (bool in_class = false; !rest.empty();) {
        if (begins(rest, "\\C"))
            return false;
        size_t len = in_class ? 0 : named_group_len(rest);
        if (len && captures) {
            size_t name = rest.find('<');
            out->append("(?P").append(rest.substr(name, len - name));
        } else if (len) {
            out->append("(?:");
        } else {
            len = token_len(rest, &in_class);
            out->append(rest.substr(0, len));
        }
        rest.remove_prefix(len);
    }
    return true;
}

static const struct {
    RE2::ErrorCode code;
    bool shows_whole; /* the message ends with the pattern, not with the faulty part */
    const char *text;
} faults[] = {
    {RE2::ErrorBadEscape, false, "invalid escape sequence"},
    {RE2::ErrorBadCharClass, false, "invalid character class"},
    {RE2::ErrorBadCharRange, false, "invalid character class range"},
    {RE2::ErrorMissingBracket, false, "missing closing ]"},
    {RE2::ErrorMissingParen, true, "missing closing )"},
    {RE2::ErrorUnexpectedParen, true, "unexpected )"},
    {RE2::ErrorTrailingBackslash, false, "trailing backslash at end of expression"},
    {RE2::ErrorRepeatArgument, false, "missing argument to repetition operator"},
    {RE2::ErrorRepeatSize, false, "invalid repeat count"},
    {RE2::ErrorRepeatOp, false, "invalid nested repetition operator"},
    {RE2::ErrorBadPerlOp, false, "invalid or unsupported Perl syntax"},
    {RE2::ErrorBadUTF8, false, "invalid UTF-8"},
    {RE2::ErrorBadNamedCapture, false, "invalid named capture"},
};

static void refuse(struct err *err, const char *why, std::string_view part)
{
    err_set(err, ERR_INVALID, "error parsing regexp: %s: `%s`", why, std::string(part).c_str());
}

static void explain(struct err *err, const RE2 &failed, std::string_view source)
{
    for (const auto &fault : faults) {
        if (fault.code == failed.error_code())
            return refuse(err, fault.text, fault.shows_whole ? source : failed.error_arg());
    }
    refuse(err, "expression too large", source);
}

static struct pattern *compile(const char *source, size_t len, bool captures, struct err *err,
                               int64_t memory_max = 0)
{
    std::string translated;
    if (!translate(&translated, {source, len}, captures)) {
        refuse(err, "invalid escape sequence", "\\C");
        return nullptr;
    }
    RE2::Options options(RE2::Quiet);
    options.set_never_capture(!captures);
    if (memory_max)
        options.set_max_mem(memory_max);
    auto *compiled = new pattern(translated, options);
    if (compiled->ok())
        return compiled;
    explain(err, *compiled, {source, len});
    delete compiled;
    return nullptr;
}

struct pattern *pattern_compile(const char *source, size_t len, struct err *err)
{
    return compile(source, len, false, err);
}

struct pattern *pattern_compile_capturing(const char *source, size_t len, struct err *err)
{
    return compile(source, len, true, err);
}

struct pattern *pattern_compile_small(const char *source, size_t len, struct err *err)
{
    return compile(source, len, true, err, 256 << 10);
}

void pattern_free(struct pattern *pattern)
{
    delete pattern;
}

bool pattern_matches(const struct pattern *pattern, const char *text, size_t len)
{
    return pattern->Match({text, len}, 0, len, RE2::UNANCHORED, nullptr, 0);
}

bool pattern_find(const struct pattern *pattern, size_t *start, size_t *end, const char *text, size_t len,
                  size_t from)
{
    re2::StringPiece match;
    if (!pattern->Match({text, len}, from, len, RE2::UNANCHORED, &match, 1))
        return false;
    *start = match.data() - text;
    *end = *start + match.size();
    return true;
}

bool pattern_find_groups(const struct pattern *pattern, struct pattern_group *groups, size_t count,
                         const char *text, size_t len)
{
    std::vector<re2::StringPiece> found(count);
    if (!pattern->Match({text, len}, 0, len, RE2::UNANCHORED, found.data(), static_cast<int>(count)))
        return false;
    for (size_t i = 0; i < count; i++)
        groups[i] = {found[i].empty() ? 0 : static_cast<size_t>(found[i].data() - text), found[i].size()};
    return true;
}

size_t pattern_size(const struct pattern *pattern)
{
    return pattern->ProgramSize();
}

/* Takes "$name" or "${name}" from the beginning of *rest, and returns the name; "": neither is there. */
static std::string_view take_reference(std::string_view *rest)
{
    bool braces = begins(*rest, "${");
    size_t start = braces ? 2 : 1;
    size_t end = std::min(rest->find_first_not_of(word_characters, start), rest->size());
    if (!begins(*rest, "$") || end <= start || (braces && !begins(rest->substr(end), "}")))
        return {};
    std::string_view name = rest->substr(start, end - start);
    rest->remove_prefix(end + braces);
    return name;
}

/* -1: there is no such group. */
static int group_of(const RE2 &pattern, std::string_view name)
{
    for (int i = 0; i <= pattern.NumberOfCapturingGroups(); i++) {
        if (name == std::to_string(i))
            return i;
    }
    for (const auto &group : pattern.NamedCapturingGroups()) {
        if (name == group.first)
            return group.second;
    }
    return -1;
}

int pattern_group_number(const struct pattern *pattern, const char *name)
{
    return group_of(*pattern, name);
}

/* Returns the first name that is no group's, or "". */
static std::string_view expand(std::string *out, const RE2 &pattern, std::string_view rest,
                               const std::vector<re2::StringPiece> &groups)
{
    std::string_view unknown;
    while (!rest.empty()) {
        std::string_view name = take_reference(&rest);
        if (name.empty()) {
            out->push_back(rest[0]);
            rest.remove_prefix(begins(rest, "$$") ? 2 : 1);
        } else if (int group = group_of(pattern, name); group >= 0) {
            out->append(std::string_view(groups[group].data(), groups[group].size()));
        } else if (unknown.empty()) {
            unknown = name;
        }
    }
    return unknown;
}

int pattern_check_replacement(const struct pattern *pattern, const char *replacement, struct err *err)
{
    std::string unused;
    std::vector<re2::StringPiece> groups(pattern->NumberOfCapturingGroups() + 1);
    std::string unknown(expand(&unused, *pattern, replacement, groups));
    if (unknown.empty())
        return 0;
    return err_set(err, ERR_INVALID, "the pattern has no group \"%s\"; before a letter, write $1 as ${1}",
                   unknown.c_str());
}

char *pattern_replace(const struct pattern *pattern, const char *text, const char *replacement)
{
    std::vector<re2::StringPiece> groups(pattern->NumberOfCapturingGroups() + 1);
    std::string out;
    size_t len = strlen(text), copied = 0, from = 0;
    while (from <= len &&
           pattern->Match({text, len}, from, len, RE2::UNANCHORED, groups.data(), (int)groups.size())) {
        size_t start = groups[0].data() - text, end = start + groups[0].size();
        out.append(text + copied, start - copied);
        if (end > copied || !from) /* an empty match right after another one does not count */
            expand(&out, *pattern, replacement, groups);
        copied = end;
        from = end + (end == start);
    }
    return from ? mem_strdup(out.append(text + copied).c_str()) : nullptr;
}
