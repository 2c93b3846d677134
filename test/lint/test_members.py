"""hack/lib/members.py notices misspelled and misplaced member names, against the real schemas of api/."""

import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "hack/lib"))

from members import Code, Schemas, findings, parse_formats

SCHEMAS = Schemas(ROOT / "api")
JWT = '[JWT]\nfiles = "pkg/pki/*"\nnames = "kid"'


def function(body):
    return f"void f(json_t *pod)\n{{\n    {body}\n}}\n"


def check(files, formats=""):
    return list(findings(SCHEMAS, parse_formats(formats), [Code(name, text) for name, text in files.items()]))


class Members(unittest.TestCase):
    def assert_notices(self, body, right, wrong):
        """With the right name in place of NAME nothing is found, and with the wrong one just that."""
        self.assertEqual(check({"a.c": function(body.replace("NAME", f'"{right}"'))}), [])
        found = check({"a.c": function(body.replace("NAME", f'"{wrong}"'))})
        self.assertEqual(len(found), 1, found)
        self.assertIn(f'"{wrong}" is not a field', found[0])

    def test_typo(self):
        found = check({"pkg/a.c": function('json_str_or_empty(pod, "spec",\n "nodename");')})
        self.assertEqual(found, ['pkg/a.c:4: "nodename" is not a field in api/'])
        self.assert_notices("json_object_get(pod, NAME);", "metadata", "metdata")
        self.assert_notices('json_int_or(f(1, "x"), pod, "spec", NAME);', "priority", "priorty")

    def test_field_of_another_object(self):
        found = check({"a.c": function('json_str(pod, "metadata", "nodeName");')})
        self.assertEqual(found, ['a.c:3: "nodeName" is not a field of metadata'])
        self.assert_notices('json_at(json_object_get(pod, "metadata"), NAME);', "uid", "phase")
        self.assert_notices('const json_t *meta = json_at(pod, "metadata"); json_str(meta, NAME);', "uid", "phase")

    def test_lists(self):
        self.assert_notices('json_str(json_array_get(json_at(pod, "tolerations"), 0), NAME);', "effect", "image")
        self.assert_notices('json_array_foreach(json_at(pod, "tolerations"), i, t) json_str(t, NAME);', "effect", "image")
        self.assertEqual(len(check({"a.c": function('json_str(pod, "tolerations", "effect");')})), 1)

    def test_variable_that_is_assigned_again_has_no_path(self):
        self.assert_notices('json_t *at = json_at(pod, "metadata"); at = next(); json_str(at, NAME);', "phase", "phaze")

    def test_keys_of_maps_comments_and_strings_are_not_checked(self):
        body = 'json_str(pod, "metadata", "labels", "tier"); json_str(labels, "katena.io/x"); /* json_at(pod, "x") */'
        self.assertEqual(check({"a.c": function(body + r' puts("json_at(pod, \"x\")");')}), [])

    def test_wrappers(self):
        inner = "static bool has(const json_t *o, const char *name)\n{\n    return json_at(o, name);\n}\n"
        outer = "bool lacks(const char *why, const json_t *o, const char *name)\n{\n    return !has(o, name);\n}\n"
        user = function('lacks("reasons", pod, "spek"); has(pod, "ofAnotherFunction");')
        self.assertEqual(check({"a.c": inner + outer, "b.c": user}), ['b.c:3: "spek" is not a field in api/'])

    def test_format_applies_only_to_its_files(self):
        reader = function('json_str(header, "kid");')
        found = check({"pkg/pki/jwt.c": reader, "pkg/kind/pod.c": reader}, JWT)
        self.assertEqual(found, ['pkg/kind/pod.c:3: "kid" is not a field in api/'])

    def test_unused_entries(self):
        found = check({"pkg/pki/jwt.c": function('json_str(header, "name");')}, JWT)
        self.assertEqual(found, [f'hack/lib/members.toml: nothing needs "{entry}" in "JWT"' for entry in ("pkg/pki/*", "kid")])


if __name__ == "__main__":
    unittest.main()
