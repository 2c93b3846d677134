#!/usr/bin/env python3
"""Compiles api/ into constant tables in C: what kinds are (schema_tables.c, the structs of pkg/kube/object/schema.h), which
rules each has (kind_rules.c, pkg/kube/kind/kind.h), and which controllers (controller_types.c, pkg/control/controller/manager_internal.h).

Usage: compile_schemas.py API_FOLDER [MORE_GROUPS_FOLDER] OUTPUT_FOLDER

Runs at build time; the output depends on nothing but the files in api/. docs/internals/adding-a-kind.md describes them.
"""

import hashlib
import json
import os
import sys

FIELD_MAX = 64
TYPES = {
    name: "SCHEMA_" + name.upper()
    for name in (
        "message string int32 int64 bool double bytes quantity int_or_string time micro_time duration raw "
        "fields_v1 any strings choice"
    ).split()
}
SHAPES = {"single": "SCHEMA_SINGLE", "list": "SCHEMA_LIST", "map": "SCHEMA_MAP"}
LIST_TYPES = {"atomic": "SCHEMA_LIST_ATOMIC", "set": "SCHEMA_LIST_SET", "map": "SCHEMA_LIST_MAP"}
PATCHES = {
    None: "SCHEMA_PATCH_DEFAULT",
    "replace": "SCHEMA_PATCH_REPLACE",
    "merge": "SCHEMA_PATCH_MERGE",
    "retainKeys": "SCHEMA_PATCH_RETAIN_KEYS",
    "merge,retainKeys": "SCHEMA_PATCH_MERGE_RETAIN_KEYS",
}
AFTER = {name: "SCHEMA_AFTER_" + name.upper() for name in ("merge", "record", "heartbeat", "derived")}
MERGES = {name: "SCHEMA_MERGE_" + name.upper() for name in ("quiet", "kept", "frozen")}
VERBS = ["create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"]


def read(path):
    with open(path, encoding="utf-8") as source:
        try:
            return json.load(source)
        except ValueError as error:
            sys.exit(f"{path}: {error}")


def literal(text):
    """A C string literal; NULL for None."""
    if text is None:
        return "NULL"
    out = []
    for byte in text.encode():
        char = chr(byte)
        if char in '"\\':
            out.append("\\" + char)
        elif 32 <= byte < 127:
            out.append(char)
        else:
            out.append("\\%03o" % byte)
    return '"' + "".join(out).replace("??", "?\\?") + '"'


def boolean(value):
    return "true" if value else "false"


def is_always_written(field):
    """As Go's generated code has it: plain scalars and structs, and what is inlined."""
    plain = not field.get("pointer") and field.get("shape", "single") == "single"
    return not field["name"] or (plain and TYPES[field["type"]] not in ("SCHEMA_BYTES", "SCHEMA_STRINGS"))


class Message:
    def __init__(self, name, group, facts):
        self.name = name
        self.short = name.rsplit(".", 1)[1]
        self.group = group
        self.fields = facts["fields"]
        self.atomic = facts.get("atomic", False)
        self.symbol = name.replace(".", "_").replace("-", "_")
        self.is_kind = any(field["name"] == "apiVersion" and "number" not in field for field in self.fields)


class Tables:
    """Loads api/ and writes the tables."""

    def __init__(self, api, *more):
        self.messages = {}
        self.kinds = []
        self.lists = {}  # a NULL-terminated list of strings -> its symbol
        self.out = []
        self.descriptions = read(os.path.join(api, "descriptions.json"))
        self.defaults = read(os.path.join(api, "defaults.json"))
        for folder in (api, *more):
            for group in read(os.path.join(folder, "groups.json"))["groups"]:
                self.load(folder, group)
        for kind in self.kinds:
            self.take_own(kind)
        self.kinds.sort(key=lambda kind: (kind["group"], kind["version"], kind["plural"]))
        self.rules = ["none"] + sorted({kind["rules"] for kind in self.kinds if "rules" in kind} - {"none"})
        self.check()

    def load(self, api, group):
        folder = os.path.join(api, group["folder"], group["version"])
        prefix = group.get("prefix") or "io.k8s." + group["package"][len("k8s.io/") :].replace("/", ".") + "."
        for name, facts in read(os.path.join(folder, "types.json")).items():
            self.messages[prefix + name] = Message(prefix + name, group, facts)
        for name in sorted(os.listdir(folder)):
            if name.endswith(".json") and name != "types.json":
                kind = read(os.path.join(folder, name))
                kind["group"], kind["version"] = group["group"], group["version"]
                kind["message"] = prefix + kind["kind"]
                kind["file"] = os.path.join(folder, name)
                self.kinds.append(kind)

    def take_own(self, kind):
        """What a kind file says of its own messages, beside what several kinds share."""
        own = [(kind.get("defaults", {}), self.defaults)]
        own += [(texts, self.descriptions[what]) for what, texts in kind.get("descriptions", {}).items()]
        for facts, shared in own:
            for name in facts.keys() & shared.keys():
                sys.exit(f"{kind['file']}: {name} is said elsewhere, too")
            shared.update(facts)

    def stored(self, kind):
        """The place of the kind as which its objects are stored; None: this kind."""
        if "storedAs" not in kind:
            return None
        group, _, version = kind["storedAs"].rpartition("/")
        wanted = (group, version, kind["plural"])
        for i, other in enumerate(self.kinds):
            if (other["group"], other["version"], other["plural"]) == wanted and "storedAs" not in other:
                return i
        sys.exit(f"{kind['file']}: {kind['storedAs']} stores no {kind['plural']}")

    def check(self):
        for kind in self.kinds:
            if kind["message"] not in self.messages:
                sys.exit(f"{kind['file']}: {kind['message']} is not in types.json; run hack/gen-schemas")
            if "rules" not in kind:
                sys.exit(f"{kind['file']}: which rules do its objects have? See docs/internals/adding-a-kind.md")
        for message in self.messages.values():
            for field in message.fields:
                if "message" in field and field["message"] not in self.messages:
                    sys.exit(f"{message.name}.{field['name']}: no message {field['message']}")
        known = {f"{m.short}.{f['name']}" for m in self.messages.values() for f in m.fields}
        for key in self.defaults:
            if key not in known:
                sys.exit(f"api: a default for {key}, which is no field")

    def describe(self, message, field):
        fields = self.descriptions["fields"]
        return fields.get(message.short + "." + field["name"], fields.get(field["name"], ""))

    def strings(self, values):
        if not values:
            return "NULL"
        key = tuple(values)
        if key not in self.lists:
            self.lists[key] = f"strings_{len(self.lists)}"
            items = ", ".join(literal(value) for value in values)
            self.out.append(f"static const char *const {self.lists[key]}[] = {{{items}, NULL}};")
        return self.lists[key]

    def field(self, message, field):
        target = field.get("message")
        default = field.get("default", self.defaults.get(message.short + "." + field["name"]))
        patch = PATCHES[field.get("patch")]
        return (
            "    {.name = %s, .number = %d, .type = %s, .shape = %s, .list_type = %s, .patch = %s,\n"
            "     .required = %s, .omit_empty = %s, .pointer = %s, .atomic = %s, .message = %s, .merge_key = %s,\n"
            "     .map_keys = %s, .default_json = %s, .enum_values = %s,\n     .description = %s},"
        ) % (
            literal(field["name"]),
            field.get("number", 0),
            TYPES[field["type"]],
            SHAPES[field.get("shape", "single")],
            LIST_TYPES[field.get("listType", "atomic")],
            patch,
            boolean(field.get("required")),
            boolean(field.get("omitEmpty")),
            boolean(field.get("pointer")),
            boolean(field.get("atomic")),
            "&" + self.messages[target].symbol if target else "NULL",
            literal(field.get("mergeKey")),
            self.strings(field.get("mapKeys")),
            literal(None if default is None else json.dumps(default)),
            self.strings(field.get("enum")),
            literal(self.describe(message, field)),
        )

    def members(self, message):
        """(name, "&table[i]") of every JSON member, those of inlined messages in their place."""
        for i, field in enumerate(message.fields):
            if field["name"]:
                yield field["name"], f"&fields_{message.symbol}[{i}]"
            else:
                yield from self.members(self.messages[field["message"]])

    def emit_message(self, message):
        rows = [self.field(message, field) for field in message.fields]
        fields = index = members = numbers = "NULL"
        listed = list(self.members(message))
        by_number = sorted(range(len(rows)), key=lambda i: message.fields[i].get("number", 0))
        numbered = {place: message.fields[i] for place, i in enumerate(by_number) if message.fields[i].get("number")}
        if numbered and len(rows) > FIELD_MAX:
            sys.exit(f"{message.name} has more than {FIELD_MAX} fields: see SCHEMA_FIELD_MAX")
        turns = {field["name"]: place + 1 for place, field in numbered.items()}
        always = sum(1 << place for place, field in numbered.items() if is_always_written(field))
        if rows:
            fields = f"fields_{message.symbol}"
            self.out.append(f"static const struct schema_field {fields}[] = {{")
            self.out += rows
            self.out.append("};")
            members, index = f"members_{message.symbol}", f"index_{message.symbol}"
            self.late.append(f"static const struct schema_member {members}[] = {{")
            self.late += [f"    {{{literal(name)}, {len(name)}, {ref}, {turns.get(name, 0)}}}," for name, ref in listed]
            order = sorted(range(len(listed)), key=lambda i: (len(listed[i][0]), listed[i][0].encode()))
            numbers = f"numbers_{message.symbol}"
            self.out.append(f"static const uint8_t {numbers}[] = {{{', '.join(map(str, by_number))}}};")
            self.late += ["};", f"static const uint8_t {index}[] = {{{', '.join(map(str, order))}}};"]
        group = message.group
        self.late.append(
            f"static const struct schema_message {message.symbol} = {{\n"
            f"    .name = {literal(message.name)},\n"
            f"    .description = {literal(self.descriptions['messages'].get(message.short, ''))},\n"
            f"    .fields = {fields}, .field_count = {len(rows)}, .numbers = {numbers}, .always = {always:#x}u,\n"
            f"    .members = {members}, .member_count = {len(listed)}, .index = {index}, .atomic = {boolean(message.atomic)},\n"
            f"    .group = {literal(group['group'] if message.is_kind else None)}, "
            f".version = {literal(group['version'] if message.is_kind else None)}, "
            f".kind = {literal(message.short if message.is_kind else None)}}};"
        )

    def emit_messages(self):
        self.late = []
        for message in self.messages.values():
            self.out.append(f"static const struct schema_message {message.symbol};")
        for message in self.messages.values():
            self.emit_message(message)
        self.out += self.late
        self.out.append("static const struct schema_message *const all_messages[] = {")
        for name in sorted(self.messages):
            self.out.append(f"    &{self.messages[name].symbol},")
        self.out.append("};")

    def column(self, kind, column):
        texts = self.descriptions["columns"]
        text = texts.get(kind["kind"] + "." + column["name"], texts.get(column["name"], ""))
        return "    {%s, %s, %s, %s, %d, %s}," % (
            literal(column["name"]),
            literal(column["type"]),
            literal(column.get("format", "")),
            literal(text),
            column.get("priority", 0),
            literal(column["expression"]),
        )

    def subresource(self, kind, sub):
        return "    {%s, %s, %s, %s, %s}," % (
            literal(sub["name"]),
            literal(sub.get("kind", kind["kind"])),
            literal(sub.get("group")),
            literal(sub.get("version")),
            self.strings(sub["verbs"]),
        )

    def merge_rule(self, _kind, rule):
        return f"    {{{literal(rule['path'])}, {boolean(rule.get('twins'))}, {MERGES[rule['as']]}}},"

    def table(self, kind, what, struct, row):
        items = kind.get(what)
        if not items:
            return "NULL"
        symbol = f"{what}_{self.messages[kind['message']].symbol}"
        rows = [row(kind, item) for item in items]
        self.out += [f"static const struct {struct} {symbol}[] = {{"] + rows + ["};"]
        return symbol

    def kind(self, kind):
        verbs = kind.get("verbs", VERBS)
        listed = self.messages.get(kind["message"] + "List")
        stored = self.stored(kind)
        members = {
            "stored": "NULL" if stored is None else f"&kinds[{stored}]",
            "group": literal(kind["group"]),
            "version": literal(kind["version"]),
            "kind": literal(kind["kind"]),
            "list_kind": literal(kind["kind"] + "List"),
            "plural": literal(kind["plural"]),
            "singular": literal(kind["singular"]),
            "short_names": self.strings(kind.get("shortNames")),
            "categories": self.strings(kind.get("categories")),
            "namespaced": boolean(kind["namespaced"]),
            "virtual_": boolean(kind.get("virtual")),
            "has_generation": boolean(kind.get("generation")),
            "opens_namespace": boolean(kind.get("opensNamespace")),
            "verbs": self.strings(verbs),
            "subresources": self.table(kind, "subresources", "schema_subresource", self.subresource),
            "subresource_count": len(kind.get("subresources", [])),
            "columns": self.table(kind, "columns", "schema_column", self.column),
            "column_count": len(kind.get("columns", [])),
            "field_selectors": self.strings(kind.get("fieldSelectors")),
            "immutable": self.strings(kind.get("immutable")),
            "deprecated": literal(kind.get("deprecated")),
            "conditional": boolean(kind.get("conditionalUpdate")),
            "update_creates": boolean(kind.get("createOnUpdate")),
            "field_aliases": self.strings([text for pair in kind.get("fieldAliases", {}).items() for text in pair]),
            "merge_rules": self.table(kind, "merge", "schema_merge_rule", self.merge_rule),
            "merge_rule_count": len(kind.get("merge", [])),
            "after_partition": AFTER[kind.get("afterPartition", "merge")],
            "pod_template": self.strings(kind.get("podTemplate", "").split(".") if "podTemplate" in kind else None),
            "status_keeps": self.strings(kind.get("statusKeeps")),
            "sealed": boolean(kind.get("sealed")),
            "delete_answers_object": boolean(kind.get("deleteAnswers") == "object"),
            "rules": self.rules.index(kind["rules"]),
            "message": "&" + self.messages[kind["message"]].symbol,
            "list_message": "&" + listed.symbol if listed else "NULL",
        }
        return "    {" + ", ".join(f".{name} = {value}" for name, value in members.items()) + "},"

    def emit(self):
        self.out += ["/* Made from api/ by cmake/compile_schemas.py. */", '#include "object/kind_set_internal.h"', ""]
        self.emit_messages()
        count = len(self.kinds)
        self.out.append(f"static const struct schema_kind kinds[{count}];")
        rows = [self.kind(kind) for kind in self.kinds]
        self.out += [f"static const struct schema_kind kinds[{count}] = {{"] + rows + ["};"]
        self.out.append("static const struct schema_kind *const all_kinds[] = {")
        self.out += [f"    &kinds[{i}]," for i in range(count)] + ["};"]
        digest = hashlib.sha256("\n".join(self.out).encode()).hexdigest()
        self.out.append(
            "struct kind_set kind_set__built_in = {\n"
            f"    .kinds = all_kinds, .kind_count = {count}, .messages = all_messages, "
            f".message_count = {len(self.messages)},\n"
            f'    .hash = "{digest[:32]}", .references = 1}};'
        )
        return "\n".join(self.out) + "\n"

    def emit_rules(self):
        """A kind has the number of its rules. They are linked to them by name, so what is missing stops the build."""
        out = ["/* Made from api/ by cmake/compile_schemas.py. */", '#include "kind/kind.h"', ""]
        out += [f"extern const struct kind_rules kind_rules_{name};" for name in self.rules]
        out += ["", "const struct kind_rules *const kind__rules[] = {"]
        out += [f"    &kind_rules_{name}," for name in self.rules]
        return "\n".join(out + ["};"]) + "\n"

    def emit_controllers(self):
        names = [name for kind in self.kinds for name in kind.get("controllers", [])]
        out = ["/* Made from api/ by cmake/compile_schemas.py. */", '#include "controller/manager_internal.h"', ""]
        out += [f"extern const struct controller_type {name}_controller;" for name in names]
        out += ["", "const struct controller_type *const controller__types[] = {"]
        out += [f"    &{name}_controller," for name in names]
        out += ["};", f"const size_t controller__type_count = {len(names)};"]
        return "\n".join(out) + "\n"


def main():
    if len(sys.argv) not in (3, 4):
        sys.exit(__doc__)
    tables = Tables(*sys.argv[1:-1])
    texts = {
        "schema_tables.c": tables.emit(),
        "kind_rules.c": tables.emit_rules(),
        "controller_types.c": tables.emit_controllers(),
    }
    for name, text in texts.items():
        with open(os.path.join(sys.argv[-1], name), "w", encoding="ascii") as out:
            out.write(text)


if __name__ == "__main__":
    main()
