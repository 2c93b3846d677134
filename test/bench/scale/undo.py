#!/usr/bin/env python3
"""undo.py: creates the namespace `shop` with 1,000 objects, 250 of each of four kinds."""
from api import call, create_all

CORE = "/api/v1/namespaces/shop"

call("POST", "/api/v1/namespaces", {"metadata": {"name": "shop"}})
for i in range(250):
    named, labels = {"metadata": {"name": f"app{i}"}}, {"app": f"app{i}"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "app", "image": "app"}]}}
    create_all([
        (f"{CORE}/configmaps", {**named, "data": {"text": "x" * 500}}),
        (f"{CORE}/secrets", {**named, "stringData": {"text": "x" * 500}}),
        (f"{CORE}/services", {**named, "spec": {"selector": labels, "ports": [{"port": 80}]}}),
        ("/apis/apps/v1/namespaces/shop/deployments", {**named, "spec": {"selector": {"matchLabels": labels}, "template": template}}),
    ])
